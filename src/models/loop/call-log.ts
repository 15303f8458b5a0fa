/** Notes how each call of a write tool or a delegate has ended. The gate, the final check and the warnings read this log. */
import type { ModelMessage, ToolCallPart, ToolResultPart } from 'ai';
import { type CallOutcome, countAs, followsNo } from '../../core/delegation/call-outcome';
import { omitUndefined } from '../../core/values/omit-undefined';
import type { EndedCall } from '../../storage/transcript/ended-call';
import { hashInput } from '../gate/writes';
import { type CallRights, UNKNOWN_RIGHTS } from '../tools/call-rights';

/** The facts about a call that its result for the model does not show. */
export type CallEnding = Pick<EndedCall, 'outcome' | 'hasRun' | 'hasOnlyRead' | 'warnings' | 'followsYes'>;

export interface LoggedCall extends EndedCall {
  readonly rights: CallRights;
}

/** A call of the open answer that has ended. */
export type SettledCall = Omit<LoggedCall, 'answer'>;

/** A call of the open answer. Some servers give several calls one id, so the object of its input identifies it too. */
export interface NotedCall {
  readonly toolCallId: string;
  readonly input: unknown;
}

interface StartedCall extends NotedCall {
  readonly name: string;
  /** Hash of the input before the call, because a tool may change that object. */
  readonly hash: string;
  rights?: CallRights;
  workspace?: string;
  ending?: CallEnding;
}

export interface JudgedResult {
  readonly result: ToolResultPart;
  /** Absent for an undeclared tool. */
  readonly name: string | undefined;
  readonly ending: CallEnding;
  /** Absent if the call is invalid, or if the provider has run it. */
  readonly started: StartedCall | undefined;
}

/** A call of the latest answer, with the values that its entry does not keep. */
export interface LatestCall {
  readonly call: LoggedCall;
  /** The name that the model has used, even if no active tool has it. */
  readonly toolName: string;
  /** The rights that belong to `toolName`. They differ from those of `call` if that has no name. */
  readonly rights: CallRights;
  readonly input: unknown;
  readonly output: ToolResultPart['output'];
  /** True if the provider has run the tool. */
  readonly isOfProvider: boolean;
}

export class CallLog {
  readonly calls: LoggedCall[] = [];
  /** The calls that {@link add} has added last. */
  latest: LatestCall[] = [];
  /** The valid calls of the open answer, in their order. */
  private started: StartedCall[] = [];

  /** `resolveTool`: returns the rights of a call that has not passed the gate in this attempt. */
  constructor(private readonly resolveTool: (name: string) => CallRights) {}

  /** Continues after the calls of a transcript. */
  restore(calls: readonly EndedCall[]): void {
    for (const call of calls) {
      const rights = call.name === undefined ? UNKNOWN_RIGHTS : this.resolveTool(call.name);
      this.calls.push({ ...call, rights });
    }
  }

  begin({ toolCallId, input }: NotedCall, name: string): void {
    this.started.push({ toolCallId, name, input, hash: hashInput(input) });
  }

  /** Notes the facts with which a call enters the gate. */
  admit(call: NotedCall, facts: Pick<StartedCall, 'rights' | 'workspace'>): void {
    Object.assign(this.findStarted(call) ?? {}, facts);
  }

  /** Only `endCall` calls this. */
  end(call: NotedCall, ending: CallEnding): void {
    Object.assign(this.findStarted(call) ?? {}, { ending });
  }

  /** Adds the marks of the final check to one of the {@link latest} calls. */
  amend(call: LoggedCall, marks: Pick<EndedCall, 'isOpen' | 'excerpt'>): void {
    this.calls[this.calls.lastIndexOf(call)] = { ...call, ...marks };
  }

  /** Returns a call of the open answer that has ended. `hasResult`: false if the model gets an error. */
  readSettled(call: NotedCall, name: string, hasResult: boolean): SettledCall {
    const started = this.findStarted(call);
    return {
      name,
      input: started?.hash ?? hashInput(call.input),
      // An invalid call may share its id with a call of another tool.
      rights: (started?.name === name ? started.rights : undefined) ?? this.resolveTool(name),
      ...omitUndefined({ workspace: started?.workspace }),
      ...settle(started?.ending, hasResult),
    };
  }

  /** Returns the call that has this result, and its ending. Call it once for each result. `later`: the results after it. */
  judge(
    { toolCallId, toolName, output }: ToolResultPart,
    later: readonly ToolResultPart[],
  ): Pick<JudgedResult, 'ending' | 'started'> {
    if (output.type === 'execution-denied')
      return { ending: { outcome: { kind: 'refused', effect: 'none' } }, started: undefined };
    const valid = this.started.filter((call) => call.toolCallId === toolCallId && call.name === toolName);
    const alike = later.filter((result) => result.toolCallId === toolCallId && result.toolName === toolName);
    // Among the results with one id, those of invalid calls come first.
    const started = valid.length > alike.length ? valid[0] : undefined;
    this.started = this.started.filter((call) => call !== started);
    const hasResult = output.type !== 'error-text' && output.type !== 'error-json';
    return { ending: settle(started?.ending, hasResult), started };
  }

  private findStarted({ toolCallId, input }: NotedCall): StartedCall | undefined {
    const withId = this.started.filter((call) => call.toolCallId === toolCallId);
    return withId.findLast((call) => call.input === input) ?? withId.at(-1);
  }

  /** Adds the results of an answer. */
  add(messages: readonly ModelMessage[], results: readonly JudgedResult[]): void {
    const inputs = listInputs(messages);
    const answer = this.calls.length;
    this.latest = [];
    const misspelled = this.calls.filter(({ name }) => name === undefined);
    for (const { result, name, ending, started } of results) {
      const { toolName, output } = result;
      // The messages of the AI SDK show all calls with one id as the first of them.
      const call = inputs.find(({ toolCallId }) => toolCallId === result.toolCallId);
      const input = started?.hash ?? hashInput(call?.input);
      const rights = started?.rights ?? this.resolveTool(toolName);
      if (name !== undefined && !rights.isLogged) {
        if (followsNo(ending.outcome)) {
          const outcome = { kind: 'denied', effect: 'none' } as const;
          this.calls.push({ name, input, answer, outcome, isRead: true, rights });
        }
        // Any other read counts only if it corrects a misspelled name.
        if (countAs(ending.outcome) !== 'done' || !misspelled.some((one) => one.input === input)) continue;
      }
      const logged: LoggedCall = {
        ...omitUndefined({ name, workspace: started?.workspace }),
        input,
        answer,
        ...ending,
        rights: name === undefined ? UNKNOWN_RIGHTS : rights,
      };
      this.calls.push(logged);
      const isOfProvider = call?.providerExecuted === true;
      this.latest.push({
        call: logged,
        toolName,
        rights,
        input: (started ?? call)?.input,
        output,
        isOfProvider,
      });
    }
    this.started = [];
  }
}

/** Reconciles the ending of a call with its result. A handoff, an invalid call and a provider's tool have only the result. */
function settle(ending: CallEnding | undefined, hasResult: boolean): CallEnding {
  if (ending === undefined) return { outcome: { kind: hasResult ? 'completed' : 'invalid' } };
  const { outcome } = ending;
  // The tool has returned, but its record marks the result as a failure.
  if (outcome.kind === 'failed') return ending;
  if (hasResult === (countAs(outcome) === 'done')) return ending;
  return { ...ending, outcome: hasResult ? { kind: 'completed' } : toShownError(outcome) };
}

/** The tool has returned, but its `toModelOutput` gives the model an error. */
function toShownError(outcome: CallOutcome): CallOutcome {
  const isKept = outcome.kind === 'idle' || outcome.kind === 'reused';
  return { kind: 'failed', effect: 'none', ...(isKept && { returned: outcome }) };
}

function listInputs(messages: readonly ModelMessage[]): ToolCallPart[] {
  return messages.flatMap(({ content }) =>
    typeof content === 'string' ? [] : content.filter((part) => part.type === 'tool-call'),
  );
}
