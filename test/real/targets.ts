/** The models that `npm run test:real` tests: the one in `CADRE_MODEL`, or a small one on two local servers. */
import { PROVIDERS, chosenModel, providerAccess } from '../../src/models/providers/providers';
import { type LocalServer, MODEL, startLlamaCpp, startOllama } from './local-servers';
import type { ModelRequest } from './model-proxy';

/** Number of output tokens that the small model writes in a few seconds. */
const LOW_LIMIT = 64;

export interface Target {
  readonly name: string;
  /** `provider/model`. */
  readonly model: string;
  /** True if the tests start the server, which then has a small context window and costs nothing. */
  readonly isLocal: boolean;
  readonly start: () => Promise<LocalServer>;
  /** Returns the request that the server gets instead of Cadre's. */
  readonly rewrite?: (request: ModelRequest) => object;
}

const LOCAL_TARGETS: readonly Target[] = [
  {
    name: 'Ollama',
    model: `ollama/${MODEL}`,
    isLocal: true,
    start: startOllama,
    rewrite: (request) => (request.tool_choice === 'required' ? forceBySchema(request) : keepShort(request)),
  },
  {
    name: 'llama.cpp',
    model: `llamacpp/${MODEL}`,
    isLocal: true,
    start: startLlamaCpp,
    rewrite: (request) => (request.tool_choice === 'required' ? forceByPrefill(request) : keepShort(request)),
  },
];

export function listTargets(): readonly Target[] {
  const model = chosenModel();
  if (model === undefined) return LOCAL_TARGETS;
  const { url } = providerAccess(parseProvider(model));
  return [{ name: model, model, isLocal: false, start: async () => ({ url, stop: async () => undefined }) }];
}

/** Returns the variables of a worker that calls `model` at `url`. */
export function configureWorker(model: string, url: string): Record<string, string> {
  const { urlFrom, keyFrom }: { urlFrom: string; keyFrom?: string } = PROVIDERS[parseProvider(model)];
  const key = keyFrom === undefined ? {} : { [keyFrom]: process.env[keyFrom] ?? '' };
  return { CADRE_MODEL: model, [urlFrom]: url, ...key };
}

function parseProvider(model: string): keyof typeof PROVIDERS {
  return model.slice(0, model.indexOf('/')) as keyof typeof PROVIDERS;
}

/**
 * The small model can write for many minutes. Its text ends after one sentence, unless the agent has set a low limit.
 * A summary does not get the agent's temperature, and must not be random either.
 */
function keepShort(request: ModelRequest): object {
  const { max_tokens: limit = Infinity, response_format: format } = request;
  return limit <= LOW_LIMIT || format !== undefined ? request : { ...request, stop: ['.'], temperature: 0 };
}

/** Ollama ignores `tool_choice`. With this schema the model has to write a call, which Ollama then parses. */
function forceBySchema(request: ModelRequest): object {
  const tool = request.tools?.[0]?.function;
  if (tool === undefined) return request;
  const properties = { name: { const: tool.name }, arguments: tool.parameters };
  const schema = { type: 'object', properties, required: ['name', 'arguments'] };
  return { ...request, response_format: { type: 'json_schema', json_schema: { schema } } };
}

/** llama.cpp allows text before a required call, and this model never gets to the call. So its answer starts there. */
function forceByPrefill(request: ModelRequest): object {
  const messages = [...(request.messages ?? []), { role: 'assistant', content: '<tool_call>\n' }];
  return { ...request, messages, parallel_tool_calls: false };
}
