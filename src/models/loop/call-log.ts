/** Notes how each call of a write tool or a delegate has ended, for the warnings of its step. */
import type { ModelMessage, ToolResultPart } from 'ai';
import type { CallRecord } from '../../core/delegation/types';
import type { CallOutcome } from '../../core/delegation/work-report';
import { canonicalJson } from '../../core/values/json';
import { omitUndefined } from '../../core/values/omit-undefined';
import type { EndedCall } from '../../storage/transcript/entries';
import { digest } from '../../util/digest';
import type { ToolSlot } from './open-step';

/** The facts about a call that its result for the model does not show. */
export type CallFacts = Pick<EndedCall, 'hasRun' | 'lasting' | 'isIdle' | 'isReused' | 'warnings'>;

export interface JudgedResult {
  readonly result: ToolResultPart;
  /** Absent for an undeclared tool. */
  readonly name: string | undefined;
  readonly outcome: CallOutcome;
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
    const { result, account, reports, noEffect, warnings } = record;
    const remaining = 'failure' in result && account ? [...account.stays, ...account.unknown] : [];
    const isIdle = reports?.listed[0]?.idle === true || ('output' in result && noEffect === true);
    this.note(slot.call.toolCallId, {
      hasRun: true,
      ...(remaining.length > 0 && { lasting: true }),
      ...(isIdle && { isIdle }),
      ...omitUndefined({ warnings }),
    });
  }

  /** Adds the results of an answer. `matters`: false for a tool that only reads. */
  add(
    messages: readonly ModelMessage[],
    results: readonly JudgedResult[],
    matters: (name: string) => boolean,
  ): void {
    const inputs = listInputs(messages);
    for (const { result, name, outcome } of results) {
      const index = inputs.findIndex(({ toolCallId }) => toolCallId === result.toolCallId);
      // Some servers give several calls one id, so each input is used once.
      const [call] = index < 0 ? [] : inputs.splice(index, 1);
      const input = digest(canonicalJson(call?.input ?? null), 10);
      const correctsName = outcome === 'done' && this.calls.some((one) => !one.name && one.input === input);
      if (name !== undefined && !matters(name) && !correctsName) continue;
      this.calls.push({ ...omitUndefined({ name }), input, outcome, ...this.facts.get(result.toolCallId) });
    }
    this.facts.clear();
  }
}

function listInputs(messages: readonly ModelMessage[]): { toolCallId: string; input: unknown }[] {
  return messages.flatMap(({ content }) =>
    typeof content === 'string' ? [] : content.filter((part) => part.type === 'tool-call'),
  );
}
