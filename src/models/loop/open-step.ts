/** The tool calls of one answer, with their places and with what earlier attempts have begun there. */
import type { LanguageModelV3ToolCall } from '@ai-sdk/provider';
import type { StepResult, ToolSet } from 'ai';
import type { Call } from '../../activities/calls/call';
import type { OpenedCalls, PlacedCall } from '../../activities/calls/placed-call';
import { canonicalJson, parseJson, valueAt } from '../../core/values/json';
import { withoutMarks } from '../../util/untrusted';
import { readOutcome } from '../../storage/calls/read-writes';
import type { BegunTool, FinishedDelegate, FinishedStep, ToolNames } from '../../storage/transcript/entries';

/** A tool call in an imported answer. See `earlier-conversations/conversation-import.ts`. */
export interface ImportedCall {
  /** The key under which it was begun. */
  readonly key: string | undefined;
  /** The result for the model if the call has no record, and must not run any more. */
  readonly refusal: string | undefined;
}

/** The recorded result of the agent's `repairToolCall`. It is empty if the hook has left the call alone. */
export interface Repair {
  readonly call?: Pick<LanguageModelV3ToolCall, 'toolName' | 'input'>;
  readonly error?: string;
}

/** One call in the model's answer, with the records that earlier attempts have for it. */
export class RequestedCall {
  repair: Repair | undefined;
  /** Present if an earlier attempt has begun the call, unless it is imported. */
  readonly begun: BegunTool | undefined;
  /** Set when the call runs. */
  names: ToolNames | undefined;
  /** Set when the call has run as a step. */
  delegate: FinishedDelegate | undefined;
  readonly refusal: string | undefined;
  readonly keys: string[] = [];
  private readonly key: string | undefined;

  constructor(
    readonly place: string,
    /** The call in the model's answer. */
    readonly original: LanguageModelV3ToolCall,
    private readonly calls: OpenedCalls,
    imported: ImportedCall | undefined,
  ) {
    const entry = calls.journal.entryAt(place);
    this.begun = entry?.use;
    this.key = entry?.call ?? imported?.key;
    this.refusal = imported?.refusal;
    for (const key of [this.key, this.approvalKey]) if (key !== undefined) calls.keys.take(key, 'tool');
  }

  /** The call after its repair. */
  get call(): LanguageModelV3ToolCall {
    return { ...this.original, ...this.repair?.call };
  }

  /** Without the record of a repair, the entry of a begun call still has its repaired name. */
  async readRepair(): Promise<void> {
    const { journal } = this.calls;
    const key = journal.entryAt(`${this.place}/repair`)?.call;
    const toolName = journal.entryAt(this.place)?.name ?? this.original.toolName;
    if (key !== undefined) this.repair = (await journal.recall(key))?.result as Repair | undefined;
    else if (toolName !== this.original.toolName)
      this.repair = { call: { toolName, input: this.original.input } };
  }

  placeRepair(call: Call<Repair>): PlacedCall<Repair> {
    return { ...call, placed: { place: `${this.place}/repair`, key: this.calls.keys.next(call) } };
  }

  get hasBegun(): boolean {
    return this.key !== undefined;
  }

  /** Returns the result that an earlier attempt has recorded, if there is one. */
  async readResult(): Promise<unknown> {
    return this.key === undefined ? undefined : (await this.calls.journal.recall(this.key))?.result;
  }

  /** Returns the terms of the call's last try, if that has begun and has no result. */
  async readInterruptedTry(): Promise<BegunTool | undefined> {
    const { journal } = this.calls;
    const last =
      this.key === undefined ? undefined : journal.findEntry(this.key, journal.countTries(this.key));
    if (last === undefined) return undefined;
    return (await readOutcome(journal, last)).kind === 'interrupted' ? last.use : undefined;
  }

  /** The input as the model sent it, or as a hook has repaired it. */
  get sent(): unknown {
    const { input } = this.call;
    return input.trim() === '' ? {} : parseJson(input, input);
  }

  /** True if an earlier attempt has recorded whether the call asks. */
  get hasApproval(): boolean {
    return this.approvalKey !== undefined;
  }

  private get approvalKey(): string | undefined {
    return this.calls.journal.entryAt(`${this.place}/approval`)?.call;
  }

  placeCall<Result>(call: Call<Result>, use: BegunTool): PlacedCall<Result> {
    return {
      ...call,
      placed: { place: this.place, key: this.choose(call, this.key), fields: () => ({ use }) },
    };
  }

  placeApproval<Result>(call: Call<Result>): PlacedCall<Result> {
    return { ...call, placed: { place: `${this.place}/approval`, key: this.choose(call, this.approvalKey) } };
  }

  /** A new key follows from the request. So a row that is retried with another input still finds the result. */
  private choose<Result>(call: Call<Result>, known: string | undefined): string {
    const key = known ?? this.calls.keys.next(call);
    this.keys.push(key);
    return key;
  }
}

export class OpenStep {
  readonly requestedCalls: readonly RequestedCall[];
  private readonly free: Set<RequestedCall>;

  constructor(
    readonly place: string,
    private readonly answer: string,
    toolCalls: readonly LanguageModelV3ToolCall[],
    calls: OpenedCalls,
    /** Present while an import runs. Empty if the transcript already has this answer. */
    private readonly imported?: readonly ImportedCall[],
  ) {
    this.requestedCalls = toolCalls.map(
      (call, index) => new RequestedCall(`${place}/${index}`, call, calls, imported?.[index]),
    );
    this.free = new Set(this.requestedCalls);
  }

  /** True if the steps after this one may be imported too. Each of those is a separate run of the loop. */
  get isImported(): boolean {
    return this.imported !== undefined;
  }

  /** Returns the requested call that starts. Some servers give several calls one id, and a hook may repair a name. */
  take(toolCallId: string, name: string): RequestedCall | undefined {
    const withId = [...this.free].filter(({ call }) => call.toolCallId === toolCallId);
    const requested = withId.find(({ call }) => call.toolName === name) ?? withId[0];
    if (requested !== undefined) this.free.delete(requested);
    return requested;
  }

  async readRepairs(): Promise<void> {
    await Promise.all(this.requestedCalls.map((requested) => requested.readRepair()));
  }

  /** `at`: index of the step's first message. `forHooks`: the step, if hooks may read it in later attempts. */
  finish(at: number, forHooks?: StepResult<ToolSet>): FinishedStep {
    const tools = this.requestedCalls.flatMap(({ names, call: { toolCallId }, keys, delegate }) =>
      names === undefined
        ? []
        : [{ ...names, toolCallId, keys, ...(delegate && forHooks && keepOutput(forHooks, toolCallId)) }],
    );
    const delegates = this.requestedCalls.flatMap(({ delegate }) => delegate ?? []);
    return {
      answer: this.answer,
      at,
      ...(tools.length === 0 ? {} : { tools }),
      ...(delegates.length === 0 ? {} : { delegates }),
      ...(forHooks && { model: forHooks.model }),
    };
  }
}

/** The task records a tool with `compensate`, but later attempts do not get its result. */
function keepOutput(
  { toolResults, response }: StepResult<ToolSet>,
  toolCallId: string,
): { readonly output?: unknown } {
  const output: unknown = toolResults.find((result) => result.toolCallId === toolCallId)?.output;
  const parts: unknown[] = [response.messages.at(-1)?.content].flat();
  const shown = valueAt(
    parts.find((part) => valueAt(part, ['toolCallId']) === toolCallId),
    ['output', 'value'],
  );
  return output === undefined || canonicalJson(output) === canonicalJson(parseShown(shown) ?? null)
    ? {}
    : { output };
}

/** Returns the output of a tool, as far as the text that the model has read shows it. */
export function parseShown(shown: unknown): unknown {
  return typeof shown === 'string' ? parseJson(withoutMarks(shown), withoutMarks(shown)) : shown;
}
