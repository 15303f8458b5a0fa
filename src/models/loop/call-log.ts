/** Notes how each call of a write tool or a delegate has ended. The gate, the final check and the warnings read this log. */
import type { ModelMessage, ToolCallPart, ToolResultPart } from 'ai';
import type { CallOutcome } from '../../core/delegation/classify-call';
import { formatHandedCall } from '../../core/delegation/handed-calls';
import type { CallRecord } from '../../core/delegation/types';
import { omitUndefined } from '../../core/values/omit-undefined';
import type { EndedCall } from '../../storage/transcript/entries';
import { hashInput } from '../gate/writes';
import type { RequestedCall } from './open-step';

/** The facts about a call that its result for the model does not show. */
export type CallFacts = Partial<Omit<EndedCall, 'name' | 'input' | 'answer'>>;

type JudgedFacts = CallFacts & Pick<EndedCall, 'outcome'>;

export interface JudgedResult {
  readonly result: ToolResultPart;
  /** Absent for an undeclared tool. */
  readonly name: string | undefined;
  readonly facts: JudgedFacts;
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

/** The state of a task has these calls for each handoff. */
const CALLS_PER_HANDOFF = 25;

export class CallLog {
  readonly calls: EndedCall[] = [];
  /** The calls that {@link add} has added last. */
  latest: LoggedCall[] = [];
  /** The facts about the calls of the open answer, by the provider's id. */
  private readonly facts = new Map<string, CallFacts>();
  /** The calls of the open answer that have ended. Some servers give several calls one id, so each has a copy of its facts. */
  private readonly closed: { toolCallId: string; toolName: string; facts: JudgedFacts }[] = [];

  note(toolCallId: string, facts: CallFacts): void {
    this.facts.set(toolCallId, { ...this.facts.get(toolCallId), ...facts });
  }

  /** Adds facts to one of the {@link latest} calls. */
  amend(call: EndedCall, facts: CallFacts): void {
    this.calls[this.calls.lastIndexOf(call)] = { ...call, ...facts };
  }

  /** Notes the end of a call that has run as a step: a delegate, or a tool with `compensate`. */
  noteStep(requested: RequestedCall | undefined, record: CallRecord | undefined): void {
    if (requested === undefined || record?.result === undefined) return;
    const { result, account, reports, noEffect, refused, warnings, hasOpenWork } = record;
    // A call has an account if anything in it has failed or was replaced.
    const leavesWork = account === undefined ? undefined : account.stays.length + account.unknown.length > 0;
    const hasNoWrite = reports?.listed[0]?.idle === true || noEffect === true || leavesWork === false;
    const isIdle = 'output' in result && hasNoWrite;
    this.note(requested.call.toolCallId, {
      hasRun: true,
      ...(refused && { outcome: 'refused', isDenied: true }),
      ...('failure' in result && leavesWork && { lasting: true }),
      ...(isIdle && { isIdle }),
      ...omitUndefined({ warnings, hasOpenWork }),
    });
  }

  /** Notes the outcome of a call that has not run as a step. */
  noteOutcome(toolCallId: string, outcome: CallOutcome): void {
    if (outcome.kind === 'threw') this.note(toolCallId, { lasting: true });
    if (outcome.kind !== 'refused') return;
    this.note(toolCallId, {
      outcome: 'refused',
      ...(outcome.by === 'person' && { isDenied: true }),
      ...(outcome.by === 'time' && { isExpired: true }),
    });
  }

  /** Must run before and after a call that runs alone, so that it shares no facts with another call that has its id. */
  forget(toolCallId: string): void {
    this.facts.delete(toolCallId);
  }

  /** Notes that a call of the open answer has ended, and returns its facts. */
  close(toolCallId: string, toolName: string, isDone: boolean): JudgedFacts {
    const facts = this.readFacts(toolCallId, isDone);
    this.closed.push({ toolCallId, toolName, facts });
    return facts;
  }

  /** Returns the facts about the call that has this result. Call it once for each result. */
  judge({ toolCallId, toolName, output }: ToolResultPart): JudgedFacts {
    if (output.type === 'execution-denied') return { outcome: 'refused' };
    const isDone = output.type !== 'error-text' && output.type !== 'error-json';
    const index = this.closed.findIndex(
      (call) =>
        call.toolCallId === toolCallId &&
        call.toolName === toolName &&
        isDone === (call.facts.outcome === 'done'),
    );
    const [call] = index < 0 ? [] : this.closed.splice(index, 1);
    return call?.facts ?? this.readFacts(toolCallId, isDone);
  }

  private readFacts(toolCallId: string, isDone: boolean): JudgedFacts {
    const { isDenied, isSkipped, ...facts } = this.facts.get(toolCallId) ?? {};
    // A parallel call may have the same id.
    if (isDone) return { ...facts, outcome: 'done' };
    return { outcome: 'failed', ...facts, ...omitUndefined({ isDenied, isSkipped }) };
  }

  /** Returns the latest calls that have written, or that a person has refused, for a handoff. */
  listForHandoff(isWrite: (name: string) => boolean): string[] {
    const handed = this.calls.flatMap((call) => {
      const { name, input, outcome, isIdle, isRepeat, isDenied, isSkipped, isUnanswered } = call;
      const isRefused = isDenied === true && !isSkipped;
      const hasWritten = name !== undefined && isWrite(name) && outcome === 'done' && !isIdle && !isRepeat;
      return name !== undefined && (isRefused || hasWritten || isUnanswered)
        ? [formatHandedCall({ name, input, isRefused, isUnanswered })]
        : [];
    });
    return handed.slice(-CALLS_PER_HANDOFF);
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
    for (const { result, name, facts } of results) {
      const { outcome } = facts;
      const index = inputs.findIndex(({ toolCallId }) => toolCallId === result.toolCallId);
      // Some servers give several calls one id, so each input is used once.
      const [call] = index < 0 ? [] : inputs.splice(index, 1);
      const onlyReads = name !== undefined && !matters(name);
      if (onlyReads && facts.isDenied) {
        this.calls.push({
          name,
          input: hashInput(call?.input),
          outcome,
          answer,
          isDenied: true,
          isRead: true,
        });
        continue;
      }
      // Any other read counts only if it corrects a misspelled name.
      if (onlyReads && (outcome !== 'done' || misspelled.length === 0)) continue;
      const input = hashInput(call?.input);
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
      this.latest.push({ call: ended, toolName, input: call?.input, output, isOfProvider });
    }
    this.facts.clear();
    this.closed.length = 0;
  }
}

function listInputs(messages: readonly ModelMessage[]): ToolCallPart[] {
  return messages.flatMap(({ content }) =>
    typeof content === 'string' ? [] : content.filter((part) => part.type === 'tool-call'),
  );
}
