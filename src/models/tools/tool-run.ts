/**
 * Runs the tools in one conversation with a model, and records their results.
 *
 * 1. Whether a tool may run depends only on the model's answer and on the prompt before it. So a retry
 *    decides the same.
 * 2. A tool that may write does not run after the model has read untrusted text, unless the tool's rights
 *    allow it. A person decides if the tool has `approval`, or if that text came only from the caller or from
 *    delegates.
 * 3. The result or error of a tool is recorded with its decisions, so a retry does not run the tool again. A
 *    call is identified by the tool, its input, and a sequence number among equal calls. Its position is not
 *    used, since it may change if the next attempt sends another prompt.
 * 4. The model never sees an error that must end the attempt. Such an error ends the conversation before the
 *    next model call.
 * 5. A question ends the attempt. So a call asks for approval only when the calls that do not ask have ended.
 */
import { setImmediate } from 'node:timers/promises';
import type { LanguageModelV3ToolCall } from '@ai-sdk/provider';
import { TemporalFailure } from '@temporalio/common';
import type { ToolSet } from 'ai';
import type { AgentContext } from '../../activities/agent-context';
import type { Ask } from '../../activities/ask';
import { partWriterOf } from '../../activities/part-writer';
import type { StreamMark } from '../../core/streams/entry';
import { omitUndefined } from '../../core/omit-undefined';
import { isQuestionFailure } from '../../core/task/questions';
import type { Decision } from '../../core/decision';
import { isCadreError } from '../../core/failures';
import { failureInfo } from '../../core/failure-info';
import { assertNever, canonicalJson } from '../../core/json';
import { WORKFLOW_CODE } from '../../core/task/step-inputs';
import { RESULT_BYTES, truncateBytes } from '../cut-bytes';
import { withQuestions } from './tool-questions';
import { untrusted } from './untrusted';
import { type ToolApproval, approveCall, approveWrite, needsApproval } from './tool-approval';
import { toolTrace } from './tool-trace';
import type { SourceField } from '../../core/source/error-source';
import { logThrown } from '../../activities/find-source';
import { digest } from '../../util/digest';

/** Rights of a tool and limits for its results. All fields are optional. */
export interface ToolRights<Input = unknown> {
  /**
   * Asks a person before a call runs: before each call, or if the function returns true for the call's input.
   * After untrusted text, a write tool with `approval` asks before each call instead of being refused.
   * Default false.
   */
  readonly approval?: ToolApproval<Input>;
  /**
   * `read`: the tool changes nothing. `write`: the tool may change something. It is refused after the model
   * has read untrusted text, such as tool results and outputs of other steps. Default `write`.
   */
  readonly effect?: 'read' | 'write';
  /**
   * Allows a tool with the effect `write` after the model has read untrusted text. Set it only if the tool is
   * harmless whoever asks for it. Default false.
   */
  readonly allowWritesAfterUntrusted?: boolean;
  /** True if results never contain untrusted text, such as a sum or a receipt. Default false. */
  readonly trusted?: boolean;
  /**
   * Maximum size in bytes of each text in a result or error that the model sees. Longer text is truncated
   * with a note. The record keeps all of it. Default 262,144; 1,024 to 16,777,216, or `Infinity`.
   */
  readonly maxResultBytes?: number;
}

/**
 * Context of a running tool. Each call has its own `idempotencyKey` and its own names for `once` and `ask`.
 * The tool's result is recorded as a whole, so there is no `calls`.
 */
export type ToolContext = Omit<
  AgentContext,
  'call' | 'calls' | 'knowledge' | 'checkpoint' | 'lastCheckpoint'
> & {
  /**
   * Versions of the files that the conversation has read and written, by path. They are restored in a retry.
   */
  readonly files?: Map<string, string>;
};

/** A tool call that is about to run. */
export interface ToolCall {
  readonly toolCallId: string;
  readonly name: string;
  readonly rights: ToolRights;
  readonly input: unknown;
  /** `needsApproval` of an AI SDK tool. It applies in addition to the rights. */
  readonly approval?: ToolApproval;
  readonly run: (context: ToolContext) => unknown;
}

/** Record of a tool call. */
interface Ran extends SourceField {
  readonly output?: unknown;
  /** Message of the error that the tool threw. */
  readonly error?: string;
  /** Message for the model if a person refused the call. */
  readonly refusal?: string;
  readonly decisions?: readonly Decision[];
  /** Versions of the files that the tool changed in {@link ToolContext}. */
  readonly files?: Readonly<Record<string, string>>;
  readonly streamed?: StreamMark;
}

/** Asks a person if necessary. Returns the message for the model if the person refuses. */
type Approve = (context: ToolContext) => Promise<string | undefined>;

export class ToolRun {
  private calls = 0;
  private readonly files = new Map<string, string>();
  /** Number of calls so far with the same tool and input, by their hash. */
  private readonly alike = new Map<string, number>();
  /** Unparsed inputs of the calls in the model's latest answer, by the provider's id. */
  private sentInputs = new Map<string, string>();
  /** Position of the first call with the same tool and input, by their hash. */
  private readonly firstPlaces = new Map<string, number>();
  /** One promise per call. It resolves when the call has ended or is about to ask a person. */
  private readonly working: Promise<void>[] = [];
  private ended: { readonly by: unknown } | undefined;
  /** First untrusted text in the next prompt: its origin, and the position of the call that read it. */
  private read: { readonly place: number; readonly origin: string } | undefined;
  /** Origin of the first untrusted text that the model had read when it gave the latest answer. */
  private known: string | undefined;
  /** True if the next prompt, or the one of the latest answer, has untrusted text from the caller or a delegate. */
  private readonly fromAgents = { next: false, latest: false };

  constructor(
    private readonly context: AgentContext,
    private readonly agent = '',
  ) {
    const [step] = context.inputFrom;
    if (step !== undefined && context.caller !== undefined) this.readsAgent();
    else if (step !== undefined) {
      this.reads(step === WORKFLOW_CODE ? 'an input that workflow code made' : `the output of step ${step}`);
    }
  }

  /** Must run before each model call. Throws the error with which a tool ended the attempt. */
  beforeCall(): void {
    this.throwIfEnded();
    this.known = this.read?.origin;
    this.fromAgents.latest = this.fromAgents.next;
  }

  /** True if the model had read untrusted text when it gave the latest answer. */
  get hasReadUntrusted(): boolean {
    return this.known !== undefined || this.fromAgents.latest;
  }

  /** Records that the next prompts contain untrusted text from the caller or a delegate. */
  readsAgent(): void {
    this.fromAgents.next = true;
  }

  /** Ends the conversation with `error` before the next model call. */
  end(error: unknown): void {
    this.ended ??= { by: error };
  }

  /** Must run after each model call, with the tool calls in its answer. */
  expectCalls(calls: readonly LanguageModelV3ToolCall[]): void {
    this.sentInputs = new Map(calls.map(({ toolCallId, input }) => [toolCallId, input]));
    // Some servers give several calls the same id. A person must not see the input of another call.
    for (const { toolCallId, input } of calls)
      if (this.sentInputs.get(toolCallId) !== input) this.sentInputs.delete(toolCallId);
  }

  throwIfEnded(): void {
    if (this.ended !== undefined) throw this.ended.by;
  }

  /**
   * Records that the next prompts contain untrusted text. For concurrent calls, the first one in order
   * counts, whichever ends first. The model sees the origin, so a retry must find the same one.
   */
  reads(origin: string, place = 0): void {
    if (this.read === undefined || place < this.read.place) this.read = { place, origin };
  }

  /**
   * Records untrusted text in the prompt of the current model call, or in its answer. It already restricts
   * the tools that this answer calls.
   */
  holds(origin: string): void {
    if (this.read === undefined) this.reads(origin);
    this.known ??= origin;
  }

  /**
   * Runs a tool and returns its result. Throws errors that the model can read. Concurrent calls are numbered
   * in the order in which they start.
   */
  execute({ toolCallId, name, rights, input, approval = false, run }: ToolCall): Promise<unknown> {
    const place = (this.calls += 1);
    const { effect = 'write', allowWritesAfterUntrusted = false, trusted = false } = rights;
    const { maxResultBytes = RESULT_BYTES } = rights;
    const rules = [rights.approval ?? false, approval].filter((rule) => rule !== false);
    const hasApproval = rules.length > 0;
    const restricted = effect === 'write' && !allowWritesAfterUntrusted && this.hasReadUntrusted;
    if (restricted && !hasApproval && this.known !== undefined) return this.refuse(name, this.known);
    const parts = partWriterOf(this.context);
    const { id, firstPlace } = this.identify(name, input, place);
    const asking = {
      agent: this.agent,
      tool: name,
      input: this.sentInputs.get(toolCallId) ?? input,
      place: firstPlace,
      exclusive: effect === 'write' || hasApproval,
    };
    const request = { tool: name, toolCallId, input };
    const afterUntrusted = this.hasReadUntrusted;
    // Starts before the call itself, so that the records of equal calls keep their order.
    const needed = needsApproval(this.context, request, restricted ? [true] : rules);
    const stopWorking = this.startWorking();
    const approve: Approve = async (context) => {
      if (!(await needed)) return undefined;
      stopWorking();
      await this.othersStopped();
      if (hasApproval) return approveCall(context, request, afterUntrusted);
      await approveWrite(context, name, asking.input);
      return undefined;
    };
    const ran = withQuestions(this.context, asking, (ask) =>
      this.context.calls.run<Ran>({
        kind: 'tool',
        name,
        request: { input },
        trace: toolTrace(toolCallId, input),
        run: async () => {
          // An error of an approval function ends the attempt, and is not the result of the tool.
          await needed;
          const streamed = parts?.markOf(toolCallId);
          const result = await this.runOnce(
            id,
            name,
            (question) => (stopWorking(), ask(question)),
            run,
            approve,
          );
          return { ...result, ...omitUndefined({ streamed }) };
        },
        unpaid: (error) => !this.context.signal.aborted || (isCadreError(error) && isQuestionFailure(error)),
      }),
    ).finally(stopWorking);
    return Promise.all([ran, needed]).then(
      ([{ output, error, refusal, decisions = [], files = {} }]) => {
        for (const [path, version] of Object.entries(files)) this.files.set(path, version);
        for (const decision of decisions) this.context.decide(decision);
        parts?.toolResult(toolCallId, omitUndefined({ output, error: refusal ?? error }));
        if (refusal !== undefined) throw new Error(refusal);
        if (!trusted) this.reads(`the result of the tool ${name}`, place);
        if (error !== undefined) {
          const told = truncateBytes(error, maxResultBytes);
          throw new Error(trusted ? told : untrusted(`tool ${name}`, told));
        }
        return output;
      },
      (error: unknown) => {
        this.end(error);
        throw error;
      },
    );
  }

  /** Makes approvals wait until the returned function is called. */
  private startWorking(): () => void {
    let stop = (): void => undefined;
    this.working.push(
      new Promise((resolve) => {
        stop = resolve;
      }),
    );
    return stop;
  }

  private async othersStopped(): Promise<void> {
    // Lets the AI SDK start all calls of the answer.
    await setImmediate();
    await Promise.all(this.working);
  }

  /** Returns an id that stays the same in each attempt that makes the same call. */
  private identify(
    name: string,
    input: unknown,
    place: number,
  ): { readonly id: string; readonly firstPlace: number } {
    const hash = digest(canonicalJson({ name, input }), 16);
    const nth = (this.alike.get(hash) ?? 0) + 1;
    this.alike.set(hash, nth);
    const firstPlace = this.firstPlaces.get(hash) ?? place;
    this.firstPlaces.set(hash, firstPlace);
    return { id: `${hash}-${nth}`, firstPlace };
  }

  private refuse(name: string, because: string): Promise<never> {
    this.context.decide({
      type: 'toolRefused',
      rationale: `The tool ${name} was not run: it may write, and the model had read ${because}`,
    });
    return Promise.reject(
      new Error(
        `The tool ${name} is not available any more, since ${because} was read. Go on without it, and say so.`,
      ),
    );
  }

  private async runOnce(
    id: string,
    name: string,
    ask: Ask,
    run: ToolCall['run'],
    approve: Approve,
  ): Promise<Ran> {
    const decisions: Decision[] = [];
    const files = new Map(this.files);
    const kept = (): Pick<Ran, 'decisions' | 'files'> => {
      const changed = [...files].filter(([path, version]) => this.files.get(path) !== version);
      return {
        ...(decisions.length === 0 ? {} : { decisions }),
        ...(changed.length === 0 ? {} : { files: Object.fromEntries(changed) }),
      };
    };
    const decide = (decision: Decision): void => void decisions.push(decision);
    const context = { ...toolContext(this.context, id), ask, decide, files };
    try {
      const refusal = await approve(context);
      if (refusal !== undefined) return { refusal, ...kept() };
      const output = (await run(context)) ?? null;
      return { output, ...kept() };
    } catch (error) {
      if (this.endsAttempt(error)) throw error;
      return {
        error: failureInfo(error).message,
        ...logThrown(this.context.log, 'A tool threw', error, { tool: name }),
        ...kept(),
      };
    }
  }

  /** Returns true for errors that Cadre or Temporal must handle. The model gets all others. */
  private endsAttempt(error: unknown): boolean {
    return this.context.signal.aborted || isCadreError(error) || error instanceof TemporalFailure;
  }
}

function toolContext(context: AgentContext, id: string): ToolContext {
  const {
    call: _call,
    calls: _calls,
    knowledge: _knowledge,
    checkpoint: _set,
    lastCheckpoint: _last,
    ...rest
  } = context;
  return {
    ...rest,
    idempotencyKey: `${context.idempotencyKey}/tool-${id}`,
    once: (name, run, options) => context.once(`${id}.${name}`, run, options),
  };
}

export type AiTool = ToolSet[string];

/** Options that Cadre adds to those of an AI SDK tool. */
export interface ToolOptions {
  readonly cadre: ToolContext;
}

type ToModelOutput = NonNullable<AiTool['toModelOutput']>;
type ModelOutput = Awaited<ReturnType<ToModelOutput>>;

/**
 * Returns `tool` with its calls run and recorded by `tools`. Returns it unchanged if it has no `execute`
 * function.
 */
export function recordedTool(name: string, tool: AiTool, rights: ToolRights, tools: ToolRun): AiTool {
  const { execute, needsApproval: approval, toModelOutput = plainOutput } = tool;
  if (execute === undefined) return tool;
  return {
    ...tool,
    // The AI SDK would end its loop at a call that needs approval.
    needsApproval: false,
    execute: (input: unknown, options: Parameters<typeof execute>[1]) =>
      tools.execute({
        toolCallId: options.toolCallId,
        name,
        rights,
        input,
        approval:
          typeof approval === 'function' ? () => approval.call(tool, input, options) : (approval ?? false),
        run: (context) => lastOf(execute.call(tool, input, { ...options, cadre: context })),
      }),
    toModelOutput: async (options: Parameters<ToModelOutput>[0]) => {
      const { trusted = false, maxResultBytes = RESULT_BYTES } = rights;
      const origin = `tool ${name}`;
      return withTexts(await toModelOutput(options), (text) => {
        const shown = truncateBytes(text, maxResultBytes);
        return trusted ? shown : untrusted(origin, shown);
      });
    },
  };
}

/** Returns the result of a tool. For a tool that reports progress, this is the last value. */
async function lastOf(result: unknown): Promise<unknown> {
  if (!isAsyncIterable(result)) return result;
  let last: unknown;
  for await (const one of result) last = one;
  return last;
}

function isAsyncIterable(value: unknown): value is AsyncIterable<unknown> {
  return typeof value === 'object' && value !== null && Symbol.asyncIterator in value;
}

function plainOutput({ output }: { readonly output: unknown }): ModelOutput {
  return { type: 'text', value: typeof output === 'string' ? output : JSON.stringify(output ?? null) };
}

/** Applies `shown` to all texts of an output. JSON is converted to text. */
function withTexts(output: ModelOutput, shown: (text: string) => string): ModelOutput {
  switch (output.type) {
    case 'text':
    case 'error-text':
      return { ...output, value: shown(output.value) };
    case 'json':
      return { ...output, type: 'text', value: shown(JSON.stringify(output.value)) };
    case 'error-json':
      return { ...output, type: 'error-text', value: shown(JSON.stringify(output.value)) };
    case 'content':
      return {
        ...output,
        value: output.value.map((part) =>
          part.type === 'text' ? { ...part, text: shown(part.text) } : part,
        ),
      };
    case 'execution-denied':
      return output;
  }
  return assertNever(output);
}
