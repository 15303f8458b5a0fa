/**
 * Asks a local model server for its context window, and keeps it from dropping messages that do not fit.
 *
 * 1. Only servers of a known kind are asked, never a hosted provider.
 * 2. No window is cached, because a server may load the model again with another one.
 * 3. A server that does not answer these requests has an unknown window. The call still works.
 */
import { Buffer } from 'node:buffer';
import type { LanguageModelV3, LanguageModelV3StreamPart, SharedV3ProviderMetadata } from '@ai-sdk/provider';
import { assertNever, isRecord, parseJson, valueAt } from '../../core/values/json';
import { generateWithDefaults } from './missing-fields';
import { providerFetch } from './provider-fetch';

const KINDS = ['ollama', 'llamacpp', 'vllm', 'lmstudio'] as const;
type Kind = (typeof KINDS)[number];

const OLLAMA_PORT = '11434';
/** Time limit in ms for a request that loads no model. */
const TIME_LIMIT = 10_000;
const CHARACTERS_PER_TOKEN = 4;

export interface ModelAddress {
  readonly provider: string;
  /** The model's name at its server. */
  readonly model: string;
  readonly baseURL: string;
  readonly apiKey: string | undefined;
}

interface Server extends ModelAddress {
  readonly kind: Kind;
  readonly signal: AbortSignal | undefined;
}

type ResponseHeaders = Readonly<Record<string, string>> | undefined;

export function isLlamaServer(headers: ResponseHeaders): boolean {
  return headers?.['server'] === 'llama.cpp';
}

/** Recognises a server by its provider, by the headers of its response, or by Ollama's port. */
export function findServerKind(
  { provider, baseURL }: ModelAddress,
  headers?: ResponseHeaders,
): Kind | undefined {
  if (isLlamaServer(headers)) return 'llamacpp';
  const named = KINDS.find((kind) => kind === provider);
  return named ?? (new URL(baseURL).port === OLLAMA_PORT ? 'ollama' : undefined);
}

/** Returns `model` with the server's window in each answer, as `cadre.serverWindow` of its metadata. */
export function withServerWindow(model: LanguageModelV3, address: ModelAddress): LanguageModelV3 {
  return {
    specificationVersion: 'v3',
    provider: model.provider,
    modelId: model.modelId,
    supportedUrls: model.supportedUrls,
    doGenerate: async (options) => {
      const answer = await generateWithDefaults(model, options);
      const kind = findServerKind(address, answer.response?.headers);
      return kind === undefined
        ? answer
        : addWindow(answer, { ...address, kind, signal: options.abortSignal });
    },
    doStream: async (options) => {
      const answer = await model.doStream(options);
      const kind = findServerKind(address, answer.response?.headers);
      if (kind === undefined) return answer;
      const server = { ...address, kind, signal: options.abortSignal };
      const parts = new TransformStream<LanguageModelV3StreamPart, LanguageModelV3StreamPart>({
        async transform(part, controller) {
          controller.enqueue(part.type === 'finish' ? await addWindow(part, server) : part);
        },
      });
      return { ...answer, stream: answer.stream.pipeThrough(parts) };
    },
  };
}

async function addWindow<Ending extends { readonly providerMetadata?: SharedV3ProviderMetadata }>(
  ending: Ending,
  server: Server,
): Promise<Ending> {
  const serverWindow = await fetchWindow(server);
  if (serverWindow === undefined) return ending;
  const cadre = { ...ending.providerMetadata?.['cadre'], serverWindow };
  return { ...ending, providerMetadata: { ...ending.providerMetadata, cadre } };
}

/** Returns the window with which the model is loaded. It is often far below the model's maximum. */
async function fetchWindow(server: Server): Promise<number | undefined> {
  const window = await fetchWindowField(server);
  return Number.isSafeInteger(window) && Number(window) > 0 ? Number(window) : undefined;
}

async function fetchWindowField(server: Server): Promise<unknown> {
  switch (server.kind) {
    case 'ollama':
      return (await fetchListed(server, '/api/ps'))?.['context_length'];
    case 'vllm':
      return (await fetchListed(server, '/v1/models'))?.['max_model_len'];
    case 'lmstudio':
      return (await fetchListed(server, '/api/v0/models'))?.['loaded_context_length'];
    case 'llamacpp': {
      const props = await fetchJson(server, `/props?model=${encodeURIComponent(server.model)}`);
      return valueAt(props, ['default_generation_settings', 'n_ctx']);
    }
  }
  return assertNever(server.kind);
}

/** Returns the model's entry in the list at `path`. */
async function fetchListed(server: Server, path: string): Promise<Record<string, unknown> | undefined> {
  const body = await fetchJson(server, path);
  const list = valueAt(body, ['data']) ?? valueAt(body, ['models']);
  const names = [server.model, `${server.model}:latest`].map((name) => name.toLowerCase());
  const entries = Array.isArray(list) ? list.filter(isRecord) : [];
  return entries.find(({ id, name }) => names.includes(String(id ?? name).toLowerCase()));
}

/** Returns undefined if the request fails. A request with a `body` may have to wait until the model is loaded. */
async function fetchJson({ baseURL, apiKey, signal }: Server, path: string, body?: object): Promise<unknown> {
  const limits = [signal, body === undefined ? AbortSignal.timeout(TIME_LIMIT) : undefined];
  try {
    const response = await providerFetch(`${baseURL.replace(/(?:\/v1)?\/*$/, '')}${path}`, {
      headers: { 'content-type': 'application/json', ...(apiKey && { authorization: `Bearer ${apiKey}` }) },
      signal: AbortSignal.any(limits.filter((limit) => limit !== undefined)),
      ...(body && { method: 'POST', body: JSON.stringify(body) }),
    });
    const text = await response.text();
    return response.ok ? parseJson(text) : undefined;
  } catch {
    return undefined;
  }
}

interface ChatRequest {
  readonly messages: readonly { readonly role: string; readonly content?: unknown }[];
}

/**
 * Returns the `fetch` for Chat Completions at `address`. Ollama and LM Studio drop older messages without an
 * error. Such a request is not sent, and gets the refusal that other servers send.
 */
export function createChatFetch(address: ModelAddress): typeof fetch {
  const kind = findServerKind(address);
  if (kind !== 'ollama' && kind !== 'lmstudio') return providerFetch;
  return async (url, init) => {
    const server = { ...address, kind, signal: init?.signal ?? undefined };
    const window = await findExceededWindow(server, init?.body as string);
    if (window === undefined) return providerFetch(url, init);
    const message = `The prompt exceeds the server's context window of ${window} tokens, so the server would drop messages`;
    return Response.json({ error: { message, code: 'context_length_exceeded' } }, { status: 400 });
  };
}

async function findExceededWindow(server: Server, json: string): Promise<number | undefined> {
  const request = JSON.parse(json) as ChatRequest;
  // A server always keeps the instructions and the last message.
  const [oldest, ...newer] = request.messages.filter(({ role }) => role !== 'system');
  if (newer.length === 0) return undefined;
  const window = (await fetchWindow(server)) ?? (await loadModel(server, request));
  // A token has at least one byte.
  if (window === undefined || Buffer.byteLength(json) <= window) return undefined;
  const whole = await renderPrompt(server, request);
  if (whole === undefined) return estimateTokens(request) > window ? window : undefined;
  const messages = request.messages.filter((message) => message !== oldest);
  return whole === (await renderPrompt(server, { ...request, messages })) ? window : undefined;
}

/** Loads a model that Ollama has unloaded, and returns its window. Ollama's cloud models are left alone. */
async function loadModel(server: Server, request: ChatRequest): Promise<number | undefined> {
  const installed = server.kind === 'ollama' ? await fetchListed(server, '/api/tags') : undefined;
  if (installed === undefined || installed['remote_host']) return undefined;
  await renderPrompt(server, request);
  return fetchWindow(server);
}

/** Returns the prompt that Ollama would give the model, after it has dropped messages. The model does not run. */
async function renderPrompt(server: Server, request: ChatRequest): Promise<string | undefined> {
  if (server.kind !== 'ollama') return undefined;
  // A version without this option writes one token.
  const options = { _debug_render_only: true, max_tokens: 1, stream: false, stream_options: undefined };
  const body = await fetchJson(server, '/v1/chat/completions', { ...request, ...options });
  const prompt = valueAt(body, ['_debug_info', 'rendered_template']);
  return typeof prompt === 'string' && prompt !== '' ? prompt : undefined;
}

function estimateTokens(request: ChatRequest): number {
  const withoutFiles = JSON.stringify(request).replaceAll(/;base64,[^"]*/g, '');
  return Buffer.byteLength(withoutFiles) / CHARACTERS_PER_TOKEN;
}
