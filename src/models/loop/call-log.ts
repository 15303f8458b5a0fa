/** Notes how each call of a write tool or a delegate has ended, for the warnings of its step. */
import type { ModelMessage, ToolCallPart, ToolResultPart } from 'ai';
import type { CallOutcome as RecordedOutcome } from '../../core/delegation/classify-call';
import { formatHandedCall } from '../../core/delegation/handed-calls';
import type { CallRecord } from '../../core/delegation/types';
import type { CallOutcome } from '../../core/delegation/work-report';
import { omitUndefined } from '../../core/values/omit-undefined';
import type { EndedCall } from '../../storage/transcript/entries';
import { hashInput } from '../gate/writes';
import type { ToolSlot } from './open-step';

/** The facts about a call that its result for the model does not show. */
export type CallFacts = Partial<Omit<EndedCall, 'name' | 'input' | 'answer'>>;

export interface JudgedResult {
  readonly result: ToolResultPart;
  /** Absent for an undeclared tool. */
  readonly name: string | undefined;
  readonly outcome: CallOutcome;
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

  note(toolCallId: string, facts: CallFacts): void {
    this.facts.set(toolCallId, { ...this.facts.get(toolCallId), ...facts });
  }

  /** Adds facts to one of the {@link latest} calls. */
  amend(call: EndedCall, facts: CallFacts): void {
    this.calls[this.calls.lastIndexOf(call)] = { ...call, ...facts };
  }

  /** Notes the end of a call that has run as a step: a delegate, or a tool with `compensate`. */
  noteStep(slot: ToolSlot | undefined, record: CallRecord | undefined): void {
    if (slot === undefined || record?.result === undefined) return;
    const { result, account, reports, noEffect, refused, warnings, hasOpenWork } = record;
    // A call has an account if anything in it has failed or was replaced.
    const leavesWork = account === undefined ? undefined : account.stays.length + account.unknown.length > 0;
    const hasNoWrite = reports?.listed[0]?.idle === true || noEffect === true || leavesWork === false;
    const isIdle = 'output' in result && hasNoWrite;
    this.note(slot.call.toolCallId, {
      hasRun: true,
      ...(refused && { outcome: 'refused', isDenied: true }),
      ...('failure' in result && leavesWork && { lasting: true }),
      ...(isIdle && { isIdle }),
      ...omitUndefined({ warnings, hasOpenWork }),
    });
  }

  /** Notes the outcome of a call that has not run as a step. */
  noteOutcome(toolCallId: string, outcome: RecordedOutcome): void {
    if (outcome.kind === 'threw') this.note(toolCallId, { lasting: true });
    if (outcome.kind !== 'refused') return;
    this.note(toolCallId, {
      outcome: 'refused',
      ...(outcome.by === 'person' && { isDenied: true }),
      ...(outcome.by === 'time' && { isExpired: true }),
    });
  }

  /** Returns the facts about a call of the open answer. */
  readFacts(toolCallId: string, outcome: CallOutcome): CallFacts & { readonly outcome: CallOutcome } {
    const { isDenied, isSkipped, ...facts } = this.facts.get(toolCallId) ?? {};
    // Some servers give several calls one id, so the facts may be those of another call.
    if (outcome === 'done') return { ...facts, outcome };
    return { outcome, ...facts, ...omitUndefined({ isDenied, isSkipped }) };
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
    for (const { result, name, outcome } of results) {
      const index = inputs.findIndex(({ toolCallId }) => toolCallId === result.toolCallId);
      // Some servers give several calls one id, so each input is used once.
      const [call] = index < 0 ? [] : inputs.splice(index, 1);
      const onlyReads = name !== undefined && !matters(name);
      const facts = this.readFacts(result.toolCallId, outcome);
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
  }
}

function listInputs(messages: readonly ModelMessage[]): ToolCallPart[] {
  return messages.flatMap(({ content }) =>
    typeof content === 'string' ? [] : content.filter((part) => part.type === 'tool-call'),
  );
}
