/** Describes the approval of a step's input. */
import { planStep, stepState } from '../event-log/state';
import { displayStep } from '../naming/display-names';
import type { Step } from '../task/plan';
import type { CardText, WaitFacts } from './wait-facts';

export const MODEL_CONTINUES = 'The agent reads your refusal and your note, and continues without this call.';
export const ORIGINAL_IS_OPEN =
  'The original task was still running when it was forked, so it may make this call too.';

export const EXPIRY = 'Without an answer in time, the call is refused.';

const TASK_FAILS = 'this task fails, and undoes its own earlier calls if it can.';

export function describeApproval({ state, wait, call, original }: WaitFacts<'approval'>): CardText {
  const step = planStep(state, wait.step);
  const { name, input } = call;
  const now = stepState(state, wait.step);
  const expiry = 'until' in now ? [EXPIRY] : [];
  const warnings = [
    ...(wait.mayRepeat === undefined ? [] : [describePossibleRepeat(wait.mayRepeat, original)]),
    ...(wait.isOriginalOpen ? [ORIGINAL_IS_OPEN] : []),
    ...(step?.kind === 'pivot' ? ['After this step, nothing in the task can be undone.'] : []),
  ];
  return {
    title: `May ${name} run with this input?`,
    proposed: call,
    warnings,
    reasons: [`The step ${displayStep(wait.step)} needs an approval before it starts.`, ...expiry],
    details: [
      ...(step?.instruction ? [{ label: 'Instruction', value: step.instruction }] : []),
      { label: `Input of ${name}`, value: input ?? null },
    ],
    answers: [
      { answer: 'yes', label: 'Approve', effect: `${name} runs now with this input.` },
      { answer: 'no', label: 'Refuse', effect: `${name} does not run. ${describeRefusal(step)}` },
    ],
  };
}

function describePossibleRepeat(earlier: string, original: string | undefined): string {
  const author = original === undefined ? 'an agent that has failed' : 'the original task';
  return `It may repeat the call ${displayStep(earlier)} of ${author}. Compare it with the earlier calls.`;
}

function describeRefusal(step: Step | undefined): string {
  if (step?.call === undefined) return `Then ${TASK_FAILS}`;
  if (step.call.place !== undefined) return 'The agent that has called it reads your refusal and your note.';
  return `Unless the task has another way to continue, ${TASK_FAILS}`;
}
