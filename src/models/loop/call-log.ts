/** Notes how each call of a write tool or a delegate has ended, for the warnings of its step. */
import type { ModelMessage, ToolResultPart } from 'ai';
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

/** The state of a task has these writes for each handoff. */
const WRITES_PER_HANDOFF = 10;

/** Returns a text that is the same for equal calls. */
export function identifyCall({ name, input }: EndedCall): string {
  return `${name} ${input}`;
}

export class CallLog {
  readonly calls: EndedCall[] = [];
  /** The facts about the calls of the open answer, by the provider's id. */
  private readonly facts = new Map<string, CallFacts>();

  note(toolCallId: string, facts: CallFacts): void {
    this.facts.set(toolCallId, { ...this.facts.get(toolCallId), ...facts });
  }

  /** Notes the end of a call that has run as a step: a delegate, or a tool with `compensate`. */
  noteStep(slot: ToolSlot | undefined, record: CallRecord | undefined): void {
    if (slot === undefined || record?.result === undefined) return;
    const { result, account, reports, noEffect, refused, warnings } = record;
    // A call has an account if anything in it has failed or was replaced.
    const leavesWork = account === undefined ? undefined : account.stays.length + account.unknown.length > 0;
    const hasNoWrite = reports?.listed[0]?.idle === true || noEffect === true || leavesWork === false;
    const isIdle = 'output' in result && hasNoWrite;
    this.note(slot.call.toolCallId, {
      hasRun: true,
      ...(refused && { outcome: 'refused' }),
      ...('failure' in result && leavesWork && { lasting: true }),
      ...(isIdle && { isIdle }),
      ...omitUndefined({ warnings }),
    });
  }

  /** Returns the latest completed calls that may have written, as {@link identifyCall} names them. */
  listLatestWrites(counts: (name: string) => boolean): string[] {
    const writes = this.calls.filter(
      ({ name, outcome, isIdle }) => name !== undefined && outcome === 'done' && !isIdle && counts(name),
    );
    return writes.slice(-WRITES_PER_HANDOFF).map(identifyCall);
  }

  /** Adds the results of an answer. `matters`: false for a tool that only reads. */
  add(
    messages: readonly ModelMessage[],
    results: readonly JudgedResult[],
    matters: (name: string) => boolean,
  ): void {
    const inputs = listInputs(messages);
    const answer = this.calls.length;
    const misspelled = this.calls.filter(({ name }) => name === undefined);
    for (const { result, name, outcome } of results) {
      const index = inputs.findIndex(({ toolCallId }) => toolCallId === result.toolCallId);
      // Some servers give several calls one id, so each input is used once.
      const [call] = index < 0 ? [] : inputs.splice(index, 1);
      const onlyReads = name !== undefined && !matters(name);
      // A read counts only if it corrects a misspelled name.
      if (onlyReads && (outcome !== 'done' || misspelled.length === 0)) continue;
      const input = hashInput(call?.input);
      if (onlyReads && !misspelled.some((one) => one.input === input)) continue;
      this.calls.push({
        ...omitUndefined({ name }),
        input,
        outcome,
        answer,
        ...this.facts.get(result.toolCallId),
      });
    }
    this.facts.clear();
  }
}

function listInputs(messages: readonly ModelMessage[]): { toolCallId: string; input: unknown }[] {
  return messages.flatMap(({ content }) =>
    typeof content === 'string' ? [] : content.filter((part) => part.type === 'tool-call'),
  );
}
