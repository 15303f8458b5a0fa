/** The question about completed calls that may have lost a race. It is an ordinary step of `person`. */
import { someOf } from '../../core/delegation/call-format';
import type { CallRecord } from '../../core/delegation/types';
import { displayStep } from '../../core/naming/display-names';
import { valueAt } from '../../core/values/json';

/** The id of the step, and its identity among the recorded calls. */
export const RACE_QUESTION = 'race-losers';

const UNDO = 'undo';

/** Returns the input of `person`. */
export function makeRaceQuestion(task: string, calls: readonly Pick<CallRecord, 'id' | 'agent'>[]): object {
  const steps = someOf(calls.map(({ id }) => displayStep(id)));
  return {
    question: `The task "${task}" has finished, but this completed work is part of a contestant that lost a race: ${steps}. An async function or a \`then\` received its result, so Cadre cannot tell whether the task needs it. Keep it or undo it?`,
    options: ['keep', UNDO],
    about: { calls: calls.map(({ id, agent }) => ({ step: id, agent })) },
  };
}

/** `output`: that of `person`, or null if the step was skipped. */
export function choosesUndo(output: unknown): boolean {
  return valueAt(output, ['answer']) === UNDO;
}
