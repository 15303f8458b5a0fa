/** Notes how each call of a write tool or a delegate has ended. The gate, the final check and the warnings read this log. */
import type { ModelMessage, ToolCallPart, ToolResultPart } from 'ai';
import type { CallOutcome } from '../../core/delegation/classify-call';
import type { CallRecord } from '../../core/delegation/types';
import { omitUndefined } from '../../core/values/omit-undefined';
import type { EndedCall } from '../../storage/transcript/entries';
import { hashInput } from '../gate/writes';

/** The facts about a call that its result for the model does not show. */
export type CallFacts = Partial<Omit<EndedCall, 'name' | 'input' | 'answer'>>;

type JudgedFacts = CallFacts & Pick<EndedCall, 'outcome'>;

/** A call of the open answer. Some servers give several calls one id, so the object of its input identifies it too. */
export interface NotedCall {
  readonly toolCallId: string;
  readonly input: unknown;
}

interface StartedCall extends NotedCall {
  readonly name: string;
  /** Hash of the input before the call, because a tool may change that object. */
  readonly hash: string;
  facts: CallFacts;
}

export interface JudgedResult {
  readonly result: ToolResultPart;
  /** Absent for an undeclared tool. */
  readonly name: string | undefined;
  readonly facts: JudgedFacts;
  /** Absent if the call is invalid, or if the provider has run it. */
  readonly started: StartedCall | undefined;
}

/** A call of the latest answer, with the values that its entry does not keep. */
export interface LoggedCall {
  readonly call: EndedCall;
  /** The name that the model has used, even if no active tool has it. */
  readonly toolName: string;
  readonly input: unknown;
  readonly output: ToolResultPart['output'];
  /** True if the provider has run the tool. */
  readonly isOfProvider: boolean;
}

export class CallLog {
  readonly calls: EndedCall[] = [];
  /** The calls that {@link add} has added last. */
  latest: LoggedCall[] = [];
  /** The valid calls of the open answer, in their order. */
  private started: StartedCall[] = [];

  begin({ toolCallId, input }: NotedCall, name: string): void {
    this.started.push({ toolCallId, name, input, hash: hashInput(input), facts: {} });
  }

  note(call: NotedCall, facts: CallFacts): void {
    const started = this.findStarted(call);
    if (started !== undefined) started.facts = { ...started.facts, ...facts };
  }

  /** Adds facts to one of the {@link latest} calls. */
  amend(call: EndedCall, facts: CallFacts): void {
    this.calls[this.calls.lastIndexOf(call)] = { ...call, ...facts };
  }

  /** Notes the end of a call that has run as a step: a delegate, or a tool with `compensate`. */
  noteStep(call: NotedCall, record: CallRecord | undefined): void {
    if (record?.result === undefined) return;
    const { result, account, reports, noEffect, refused, warnings, hasOpenWork } = record;
    // A call has an account if anything in it has failed or was replaced.
    const leavesWork = account === undefined ? undefined : account.stays.length + account.unknown.length > 0;
    const hasNoWrite = reports?.listed[0]?.idle === true || noEffect === true || leavesWork === false;
    const isIdle = 'output' in result && hasNoWrite;
    this.note(call, {
      hasRun: true,
      ...(refused && { outcome: 'refused', isDenied: true }),
      ...('failure' in result && leavesWork && { lasting: true }),
      ...(isIdle && { isIdle }),
      ...omitUndefined({ warnings, hasOpenWork }),
    });
  }

  /** Notes the outcome of a call that has not run as a step. */
  noteOutcome(call: NotedCall, outcome: CallOutcome): void {
    if (outcome.kind === 'threw') this.note(call, { lasting: true });
    if (outcome.kind !== 'refused') return;
    this.note(call, {
      outcome: 'refused',
      ...(outcome.by === 'person' && { isDenied: true }),
      ...(outcome.by === 'time' && { isExpired: true }),
    });
  }

  /** Returns the facts about a call of the open answer that has ended, and the hash of its input. */
  readEnding(call: NotedCall, isDone: boolean): JudgedFacts & Pick<EndedCall, 'input'> {
    const started = this.findStarted(call);
    return { input: started?.hash ?? hashInput(call.input), ...addOutcome(started?.facts, isDone) };
  }

  /** Returns the call that has this result, and its facts. Call it once for each result. `later`: the results after it. */
  judge(
    { toolCallId, toolName, output }: ToolResultPart,
    later: readonly ToolResultPart[],
  ): Pick<JudgedResult, 'facts' | 'started'> {
    if (output.type === 'execution-denied') return { facts: { outcome: 'refused' }, started: undefined };
    const valid = this.started.filter((call) => call.toolCallId === toolCallId && call.name === toolName);
    const alike = later.filter((result) => result.toolCallId === toolCallId && result.toolName === toolName);
    // Among the results with one id, those of invalid calls come first.
    const started = valid.length > alike.length ? valid[0] : undefined;
    this.started = this.started.filter((call) => call !== started);
    const isDone = output.type !== 'error-text' && output.type !== 'error-json';
    return { facts: addOutcome(started?.facts, isDone), started };
  }

  private findStarted({ toolCallId, input }: NotedCall): StartedCall | undefined {
    const withId = this.started.filter((call) => call.toolCallId === toolCallId);
    return withId.findLast((call) => call.input === input) ?? withId.at(-1);
  }

  /** Adds the results of an answer. `matters`: false for a tool that only reads. */
  add(
    messages: readonly ModelMessage[],
    results: readonly JudgedResult[],
    matters: (name: string) => boolean,
  ): void {
    const inputs = listInputs(messages);
    const answer = this.calls.length;
    this.latest = [];
    const misspelled = this.calls.filter(({ name }) => name === undefined);
    for (const { result, name, facts, started } of results) {
      const { outcome } = facts;
      // The messages of the AI SDK show all calls with one id as the first of them.
      const call = inputs.find(({ toolCallId }) => toolCallId === result.toolCallId);
      const input = started?.hash ?? hashInput(call?.input);
      const onlyReads = name !== undefined && !matters(name);
      if (onlyReads && facts.isDenied) {
        this.calls.push({
          name,
          input,
          outcome,
          answer,
          isDenied: true,
          isRead: true,
        });
        continue;
      }
      // Any other read counts only if it corrects a misspelled name.
      if (onlyReads && (outcome !== 'done' || misspelled.length === 0)) continue;
      if (onlyReads && !misspelled.some((one) => one.input === input)) continue;
      const ended: EndedCall = {
        ...omitUndefined({ name }),
        input,
        answer,
        isGated: true,
        ...facts,
      };
      this.calls.push(ended);
      const isOfProvider = call?.providerExecuted === true;
      const { toolName, output } = result;
      this.latest.push({ call: ended, toolName, input: (started ?? call)?.input, output, isOfProvider });
    }
    this.started = [];
  }
}

function addOutcome(noted: CallFacts | undefined, isDone: boolean): JudgedFacts {
  const { isDenied, isSkipped, ...facts } = noted ?? {};
  if (isDone) return { ...facts, outcome: 'done' };
  return { outcome: 'failed', ...facts, ...omitUndefined({ isDenied, isSkipped }) };
}

function listInputs(messages: readonly ModelMessage[]): ToolCallPart[] {
  return messages.flatMap(({ content }) =>
    typeof content === 'string' ? [] : content.filter((part) => part.type === 'tool-call'),
  );
}
