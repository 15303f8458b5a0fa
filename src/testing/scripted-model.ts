/**
 * A local model provider for tests, whose replies come from a script. The files in `scripted-model/`
 * implement the formats of the providers.
 *
 * 1. API keys are checked but never stored. Scripts do not see them.
 * 2. A call is added to `calls` before its script runs, in order of arrival. An imitated model only counts its calls.
 * 3. A recovery check and its controls do not reach the script, and change no number of a call.
 */
import type { IncomingHttpHeaders, IncomingMessage, Server, ServerResponse } from 'node:http';
import { setTimeout as wait } from 'node:timers/promises';
import { buffer } from 'node:stream/consumers';
import type { LanguageModelV3 } from '@ai-sdk/provider';
import type { PortableModel } from '../activities/portable-model';
import { inputInvalid } from '../core/errors/failures';
import { assertNever, isRecord } from '../core/values/json';
import { type RecoveryControl, findControl } from '../models/rules/recovery-controls';
import { isRecoveryCheck } from '../models/rules/recovery-question';
import { digest } from '../util/digest';
import { addressOf, listen, writePiece } from './loopback';
import { ContextWindow } from './scripted-model/context-window';
import { imitateModel } from './scripted-model/imitate';
import { PromptCache, checkBreakpoints } from './scripted-model/prompt-cache';
import {
  type Cut,
  type Script,
  type ScriptedAnswer,
  type ScriptedReply,
  type WholeAnswer,
  wholeAnswer,
} from './scripted-model/reply';
import { BadRequest, type ScriptedRequest, checkToolResults } from './scripted-model/request';
import type { BoundThinking } from './scripted-model/strict/bound-thinking';
import { checkStrictly } from './scripted-model/strict/check-strictly';
import { checkItems } from './scripted-model/strict/history-rules';
import { type Wire, findWire } from './scripted-model/wires';
import { withoutBreakpoints } from './without-breakpoints';

export type {
  Cut,
  Script,
  ScriptedAnswer,
  ScriptedReply,
  ScriptedUsage,
} from './scripted-model/reply';
export type {
  ScriptedFile,
  ScriptedMessage,
  ScriptedRequest,
  ScriptedToolCall,
  WireFormat,
} from './scripted-model/request';

export interface ScriptedModelOptions {
  /**
   * The only accepted API key. Requests with another key get status 401. Default: all requests are accepted,
   * with or without a key.
   */
  readonly key?: string;
  /** Port on 127.0.0.1. Default: a free port. */
  readonly port?: number;
  /**
   * Also refuses what the provider of the requested model refuses, with its status and error body: a retired
   * model, an unsupported effort, tool choice, tool schema or input type, half of an emoji, and earlier answers whose
   * reasoning or tool call ids the provider does not accept. Default false.
   */
  readonly strict?: boolean;
  /**
   * Context window in tokens of about 4 characters. As llama.cpp does, the server refuses a longer prompt, and cuts
   * off an answer at the end of the window. It counts the input tokens itself. Default: no limit.
   */
  readonly contextWindow?: number;
  /**
   * Drops the oldest messages that do not fit into `contextWindow` without an error, as Ollama does. The script
   * gets the others. Default false.
   */
  readonly dropsMessages?: boolean;
  /**
   * Answers the recovery check, in which Cadre asks whether later calls have replaced the failed writes of an agent.
   * The main script does not get that request. Default: answers yes.
   *
   * @example
   * recovery: () => 'no'
   */
  readonly recovery?: Script;
  /**
   * Answers the controls that follow a recovery check: fixed situations that test the model's judgement. After a wrong
   * answer, a person decides. Default: answers each one correctly.
   *
   * @example
   * controls: () => 'yes' // a model that agrees to everything
   */
  readonly controls?: Script;
}

/** A call that reached the server. Times are in ms since 1970. */
export interface ScriptedCall {
  readonly request: ScriptedRequest;
  /** True if the request had an API key. The key itself is not stored. */
  readonly hadKey: boolean;
  /** Value of the header `idempotency-key`. */
  readonly idempotencyKey?: string;
  readonly at: number;
  /** Reply of the script. Absent until the script has returned. */
  reply?: ScriptedReply;
  /** True if the whole reply was sent. */
  answered: boolean;
  /** Time when the reply was complete or the client disconnected. Absent while the call is in progress. */
  endedAt?: number;
}

/** A request that passed all checks. */
interface Accepted {
  readonly request: ScriptedRequest;
  readonly thinking: BoundThinking;
}

/**
 * A model whose replies come from a script. It supports the APIs of OpenAI (Responses, Chat Completions) and
 * Anthropic. Close it at the end of the test.
 */
export class ScriptedModel {
  /** Calls in order of arrival. Requests that were refused before the script ran are not included. */
  readonly calls: ScriptedCall[] = [];
  /** The calls that the option `recovery` has answered. They are not in `calls`. */
  readonly recoveryChecks: ScriptedCall[] = [];
  /** The controls that have followed those checks. They are not in `calls` either. */
  readonly controlCalls: ScriptedCall[] = [];
  private readonly cache = new PromptCache();
  /** Hashes of the API keys, by the number of the call. */
  private readonly accounts = new Map<number, string>();
  /** False for an imitated model. It lives as long as its process, and no caller can read its calls. */
  private keepsCalls = true;
  /** Number of calls that are not in `calls` for that reason. */
  private droppedCalls = 0;

  private constructor(
    private readonly server: Server,
    private script: Script,
    private readonly recovery: Script,
    private readonly controls: Script,
    private readonly key: string | undefined,
    private readonly strict: boolean,
    private readonly window: ContextWindow | undefined,
  ) {
    // After a long pause of the process, an idle connection would be closed just as a client reuses it.
    server.keepAliveTimeout = 0;
    server.on('request', (request, response) => {
      void buffer(request)
        .then((sent) => this.receive(request, sent, response))
        .catch((error: unknown) => fail(response, error));
    });
  }

  static async start(
    script: Script,
    {
      key,
      port,
      strict = false,
      contextWindow,
      dropsMessages = false,
      recovery = () => 'yes',
      controls = (request) => (readControl(request)?.isRecovered ? 'yes' : 'no'),
    }: ScriptedModelOptions = {},
  ): Promise<ScriptedModel> {
    const hasWindow = contextWindow !== undefined || dropsMessages;
    if (hasWindow && !(Number.isInteger(contextWindow) && Number(contextWindow) > 0))
      throw inputInvalid('`contextWindow`', 'a number of tokens', contextWindow);
    const window = contextWindow === undefined ? undefined : new ContextWindow(contextWindow, dropsMessages);
    return new ScriptedModel(await listen(port), script, recovery, controls, key, strict, window);
  }

  /**
   * Returns a model object that has the name and the prices of `model` (`provider/model`), and replies from a script. Use
   * it to run a team without an API key. It is strict, and need not be closed. Throws ModelUnknown.
   *
   * @example
   * modelAgent({ ...options, model: ScriptedModel.imitate('openai/gpt-6-luna', () => 'Hello') });
   */
  static imitate(
    model: string,
    script: Script,
    options: Pick<ScriptedModelOptions, 'recovery' | 'controls'> = {},
  ): PortableModel<LanguageModelV3> {
    return imitateModel(model, async () => {
      const started = await ScriptedModel.start(script, { ...options, strict: true });
      started.keepsCalls = false;
      started.server.unref().on('connection', (socket) => socket.unref());
      return started.url;
    }) as PortableModel<LanguageModelV3>;
  }

  /** Base URL for all APIs. It ends with `/v1`. */
  get url(): string {
    return `${addressOf(this.server)}/v1`;
  }

  /** Number of calls in progress. */
  get inFlight(): number {
    const calls = [...this.calls, ...this.recoveryChecks, ...this.controlCalls];
    return calls.filter(({ endedAt }) => endedAt === undefined).length;
  }

  /** Replaces the script. Calls in progress keep the old one. */
  becomes(script: Script): void {
    this.script = script;
  }

  /** Closes all connections and frees the port. */
  async close(): Promise<void> {
    const closed = new Promise((resolve) => this.server.close(resolve));
    this.server.closeAllConnections();
    await closed;
  }

  private async receive(
    { url = '', headers }: IncomingMessage,
    sent: Buffer,
    response: ServerResponse,
  ): Promise<void> {
    const path = url.split('?')[0] ?? '';
    const description = this.window?.describe(path);
    if (description !== undefined) return sendJson(response, 200, JSON.stringify(description));
    const wire = findWire(path);
    if (wire === undefined) return sendJson(response, 404, '{"error":{"message":"Not found"}}');
    const accepted = this.read(wire, headers, sent);
    if (accepted instanceof BadRequest) {
      const { status = 400, body } = accepted.response;
      const error = body === undefined ? wire.error(status, accepted.message) : JSON.stringify(body);
      return sendJson(response, status, error);
    }
    const { request, thinking } = accepted;
    const rendered = this.window?.render(request);
    if (rendered !== undefined) return sendJson(response, 200, JSON.stringify(rendered));
    const call = this.remember(request, headers, response);
    const reply = await this.ask(call);
    call.reply = reply;
    await send(response, reply, request, wire, (answer) => {
      const whole = wholeAnswer(answer, request, this.cache, thinking);
      return this.window?.limit(whole, request) ?? whole;
    });
  }

  private read({ format, parse }: Wire, headers: IncomingHttpHeaders, sent: Buffer): Accepted | BadRequest {
    if (this.key !== undefined && keyOf(headers) !== this.key) {
      return new BadRequest('Incorrect API key provided', { status: 401 });
    }
    if (format === 'anthropic' && headers['anthropic-version'] === undefined) {
      return new BadRequest('anthropic-version: header is required');
    }
    try {
      const json = sent.toString();
      const body: unknown = JSON.parse(json);
      if (!isRecord(body)) return new BadRequest('Expected a JSON object');
      const parsed = parse(withoutBreakpoints(body));
      checkBreakpoints(body);
      const turn = parsed.messages.filter(({ role }) => role === 'assistant').length + 1;
      const call = this.calls.length + this.droppedCalls + 1;
      const request = { call, turn, format, ...parsed, bytes: sent.length, body };
      if (this.strict) checkItems(body, (id) => this.isOfOtherAccount(id, headers));
      else checkToolResults(request.messages);
      const thinking = this.strict ? checkStrictly(request, json, headers) : {};
      return { request: this.window?.fit(request) ?? request, thinking };
    } catch (error) {
      if (error instanceof BadRequest) return error;
      if (error instanceof SyntaxError) return new BadRequest(error.message);
      throw error;
    }
  }

  private isOfOtherAccount(item: string, headers: IncomingHttpHeaders): boolean {
    const [, call] = /_scripted_(\d+)/.exec(item) ?? [];
    const account = this.accounts.get(Number(call));
    return account !== undefined && account !== accountOf(headers);
  }

  private remember(
    request: ScriptedRequest,
    headers: IncomingHttpHeaders,
    response: ServerResponse,
  ): ScriptedCall {
    const idempotencyKey = headers['idempotency-key'];
    const call: ScriptedCall = {
      request,
      hadKey: keyOf(headers) !== undefined,
      ...(typeof idempotencyKey === 'string' ? { idempotencyKey } : {}),
      at: Date.now(),
      answered: false,
    };
    const isCheck = isRecoveryCheck(request.system);
    if (!this.keepsCalls) {
      if (!isCheck) this.droppedCalls += 1;
      return call;
    }
    const checks = readControl(request) ? this.controlCalls : this.recoveryChecks;
    (isCheck ? checks : this.calls).push(call);
    this.accounts.set(request.call, accountOf(headers));
    response.once('finish', () => (call.answered = true));
    response.once('close', () => (call.endedAt = Date.now()));
    return call;
  }

  /** Runs the script. If it throws, returns an error reply with status 400. */
  private async ask({ request }: ScriptedCall): Promise<ScriptedReply> {
    try {
      const check = readControl(request) ? this.controls : this.recovery;
      return await (isRecoveryCheck(request.system) ? check : this.script)(request);
    } catch (error) {
      return {
        kind: 'error',
        status: 400,
        message: `The script of call ${request.call} threw: ${String(error)}`,
      };
    }
  }
}

function readControl({ messages }: ScriptedRequest): RecoveryControl | undefined {
  return findControl(messages[0]?.text ?? '');
}

/**
 * Returns the API key of a request. OpenAI clients send it as a bearer token, Anthropic clients in
 * `x-api-key`.
 */
function keyOf({ authorization, 'x-api-key': key }: IncomingHttpHeaders): string | undefined {
  return typeof key === 'string' ? key : authorization?.replace(/^Bearer /, '');
}

function accountOf(headers: IncomingHttpHeaders): string {
  return digest(keyOf(headers) ?? '');
}

async function send(
  response: ServerResponse,
  reply: ScriptedReply,
  request: ScriptedRequest,
  wire: Wire,
  complete: (answer: ScriptedAnswer) => WholeAnswer,
): Promise<void> {
  if (typeof reply === 'string')
    return sendAnswer(response, { kind: 'answer', text: reply }, request, wire, complete);
  switch (reply.kind) {
    case 'answer':
      return sendAnswer(response, reply, request, wire, complete);
    case 'error': {
      const { status, message = `The script says ${status}`, retryAfter } = reply;
      if (retryAfter !== undefined) response.setHeader('retry-after', String(retryAfter));
      return sendJson(response, status, wire.error(status, message));
    }
    case 'raw': {
      const { body, status = 200, contentType = 'application/json' } = reply;
      response.writeHead(status, { 'content-type': contentType }).end(body);
      return;
    }
    case 'hang':
      return;
    case 'reset':
      response.socket?.resetAndDestroy();
      return;
    default:
      return assertNever(reply);
  }
}

async function sendAnswer(
  response: ServerResponse,
  answer: ScriptedAnswer,
  request: ScriptedRequest,
  wire: Wire,
  complete: (answer: ScriptedAnswer) => WholeAnswer,
): Promise<void> {
  const { latency = 0, pace = 0, cut } = answer;
  if (latency > 0) await wait(latency);
  const whole = complete(answer);
  const pieces = request.stream ? wire.events(whole, request.body) : [wire.body(whole, request.body)];
  response.writeHead(200, { 'content-type': request.stream ? 'text/event-stream' : 'application/json' });
  let left = cut?.after ?? Number.POSITIVE_INFINITY;
  for (const [index, piece] of pieces.entries()) {
    if (pace > 0 && index > 0) await wait(pace);
    const bytes = Buffer.from(piece);
    await writePiece(response, bytes.subarray(0, left));
    left -= bytes.length;
    if (left < 0) return breakOff(response, cut?.how);
  }
  response.end();
}

function breakOff(response: ServerResponse, how: Cut['how'] = 'reset'): void {
  switch (how) {
    case 'reset':
      response.socket?.resetAndDestroy();
      return;
    case 'end':
      response.end();
      return;
    case 'hang':
      return;
    default:
      assertNever(how);
  }
}

/** Handles an error while sending a reply. Sends status 500 if possible. */
function fail(response: ServerResponse, error: unknown): void {
  if (response.headersSent) response.destroy();
  else sendJson(response, 500, JSON.stringify({ error: { message: String(error) } }));
}

function sendJson(response: ServerResponse, status: number, body: string): void {
  response.writeHead(status, { 'content-type': 'application/json' }).end(body);
}
