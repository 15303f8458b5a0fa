/** The context window of a local server: as llama-server applies it, or as Ollama does. */
import { CHARACTERS_A_TOKEN, type WholeAnswer } from './reply';
import { BadRequest, type ScriptedRequest } from './request';

const TOKENS_PER_FILE = 1000;

export class ContextWindow {
  /** Names of the requested models. Ollama lists a model only after a request has loaded it. */
  private readonly loaded = new Set<string>();

  constructor(
    private readonly tokens: number,
    private readonly dropsMessages: boolean,
  ) {}

  /** Returns the response of the endpoint at `path` that reports the window, or undefined if it has none. */
  describe(path: string): object | undefined {
    const { tokens, dropsMessages, loaded } = this;
    if (!dropsMessages)
      return path === '/props' ? { default_generation_settings: { n_ctx: tokens } } : undefined;
    if (path !== '/api/ps') return undefined;
    return { models: [...loaded].map((name) => ({ name, context_length: tokens })) };
  }

  /** Returns the part of the request that the model reads. Throws BadRequest if it does not fit. */
  fit(request: ScriptedRequest): ScriptedRequest {
    this.loaded.add(request.model);
    let kept = request;
    while (this.dropsMessages && countTokens(kept) > this.tokens && kept.messages.length > 1)
      kept = { ...kept, messages: kept.messages.slice(1) };
    if (this.dropsMessages || countTokens(kept) < this.tokens) return kept;
    const message = `request (${countTokens(kept)} tokens) exceeds the available context size (${this.tokens} tokens), try increasing it`;
    throw new BadRequest(message, {
      body: { error: { code: 400, message, type: 'exceed_context_size_error' } },
    });
  }

  /** Returns Ollama's response to a request that asks only for its prompt, or undefined for other requests. */
  render(request: ScriptedRequest): object | undefined {
    if (!this.dropsMessages || request.body['_debug_render_only'] !== true) return undefined;
    return { _debug_info: { rendered_template: renderPrompt(request) } };
  }

  /** Ends an answer at the end of the window, unless the server drops older text instead. */
  limit(answer: WholeAnswer, request: ScriptedRequest): WholeAnswer {
    const inputTokens = Math.min(countTokens(request), this.tokens);
    const usage = { ...answer.usage, inputTokens };
    const room = this.tokens - inputTokens;
    if (this.dropsMessages || usage.outputTokens <= room) return { ...answer, usage };
    const text = answer.text.slice(0, room * CHARACTERS_A_TOKEN);
    return { ...answer, text, toolCalls: [], finish: 'length', usage: { ...usage, outputTokens: room } };
  }
}

function renderPrompt({ system, tools, messages }: ScriptedRequest): string {
  return JSON.stringify([
    system,
    tools,
    messages.map(({ role, text, toolCalls }) => [role, text, toolCalls]),
  ]);
}

function countTokens(request: ScriptedRequest): number {
  const ofFiles = request.messages.flatMap(({ files = [] }) => files).length * TOKENS_PER_FILE;
  return Math.ceil(renderPrompt(request).length / CHARACTERS_A_TOKEN) + ofFiles;
}
