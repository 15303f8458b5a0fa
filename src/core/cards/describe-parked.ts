/** Describes a step, an undo or a save that waits for a decision. */
import { REUSED_ANSWER } from '../delegation/changed-call';
import { formatWork } from '../delegation/call-format';
import { isTaskFull } from '../delegation/full-task';
import { type FailureInfo, type FailureType, fixFor } from '../errors/failures';
import { actorOf, pivotPassed, planStep, policyOf, resolutionsOf, stepState } from '../event-log/state';
import { PERSON } from '../naming/names';
import { oneLine } from '../text/one-line';
import { displayMessage, displayStep } from '../naming/display-names';
import type { Resolution } from '../saga/compensation-stack';
import { mayBeOutage } from '../saga/failed-undos';
import { UNDO_IS_LATE } from '../saga/late-undos';
import { isCodeChanged } from '../task/details';
import type { CardDetail } from './card';
import type { CardText, WaitFacts } from './wait-facts';

type Facts = WaitFacts<'parked'>;

interface Situation extends Omit<CardText, 'answers'> {
  /** The effects of the answers that this situation may offer. */
  readonly effects: Partial<Record<Resolution, string>>;
  /** The labels that differ from {@link LABELS}. */
  readonly labels?: Partial<Record<Resolution, string>>;
}

const LABELS: Readonly<Record<Resolution, string>> = {
  retry: 'Try again',
  skip: 'Skip',
  fail: 'Fail',
  release: 'Release',
  accept: 'Accept',
};

const CAUSE_LENGTH = 300;
const UNCERTAIN: readonly string[] = ['OutcomeUnknown', 'RecordsMissing'] satisfies FailureType[];
const UNDOES = 'undoes its earlier calls if it can';
const TRIES_LATER =
  'The undo may be tried again automatically for three days. So skip it before you undo the call by hand.';
const RELEASE = 'The waiting calls start now. The undo continues, and may overwrite their work.';

export function describeParked(facts: Facts): CardText {
  const { task, wait, unreadable } = facts;
  const { effects, labels, advice = [], ...text } = describeSituation(facts);
  const fix = fixFor(wait.failure.type, { task, step: wait.step });
  // The person must have seen the changed calls.
  const offered = wait.answers.filter((how) => how !== 'accept' || unreadable === undefined);
  const answers = offered.map((answer) => ({
    answer,
    label: labels?.[answer] ?? LABELS[answer],
    effect: effects[answer] ?? '',
    ...(needsNote(answer) && { needsNote: true as const }),
  }));
  return { ...text, answers, advice: fix === undefined ? advice : [...advice, fix] };
}

/** Returns true if a person must say why. Only another try changes nothing about the recorded work. */
export function needsNote(how: Resolution): boolean {
  return how !== 'retry';
}

/** Returns true if the failed work may have had its effect, so that a retry could repeat it. */
export function isUncertain({ type }: FailureInfo): boolean {
  return UNCERTAIN.includes(type);
}

function describeSituation(facts: Facts): Situation {
  const { isSave, undoing, failure } = facts.wait;
  if (isSave) return describeSave(facts);
  if (undoing)
    return failure.type === UNDO_IS_LATE.type ? describeLateUndo(facts) : describeFailedUndo(facts);
  if (isTaskFull(failure)) return describeFullTask(facts);
  if (isCodeChanged(failure)) return describeChangedCode(facts);
  return isUncertain(failure) ? describeUncertain(facts) : describeFailedStep(facts);
}

function describeSave(facts: Facts): Situation {
  const { undoing } = facts.wait;
  return {
    title: `The task cannot ${undoing ? 'take back' : 'save'} its knowledge`,
    reasons: ['Only the memory of the agents is affected. No call runs again, whatever you choose.'],
    details: [describeError(facts)],
    effects: {
      retry: `The task tries to ${undoing ? 'take it back' : 'save it'} again.`,
      skip: undoing
        ? 'The task ends, and the agents keep what they have learnt from it.'
        : 'The task ends, and the agents forget what could not be saved.',
    },
  };
}

function describeLateUndo(facts: Facts): Situation {
  return {
    title: `${nameWork(facts)} is not undone yet`,
    reasons: [
      'This call has failed, and its undo has run for more than 30 s. New calls of the task wait for it.',
      'If you do nothing, the task continues when the undo ends.',
    ],
    details: describeCall(facts),
    effects: { release: RELEASE },
  };
}

function describeFailedUndo(facts: Facts): Situation {
  const { wait } = facts;
  const isUnknown = isUncertain(wait.failure);
  const reason = isUnknown
    ? 'It is unknown whether the undo has worked. Look in the system that this call changes.'
    : 'The task tried to undo this call, and that has failed. So its effect may still be there.';
  return {
    title: `${nameWork(facts)} cannot be undone`,
    warnings: mayBeOutage(wait.failure) ? [reason, TRIES_LATER] : [reason],
    reasons: describeCause(facts),
    details: [...describeCall(facts), describeError(facts, 'Error of the undo')],
    effects: {
      retry: isUnknown
        ? 'The undo runs again. Choose this only if the effect is still there.'
        : 'The undo runs again. Choose this if the cause of the error is fixed.',
      skip: 'The task gives up this undo, and continues. The effect stays unless you undo it by hand.',
      release: RELEASE,
    },
  };
}

/** Names the failure that has made the task undo its work. */
function describeCause({ state, task }: Facts): string[] {
  const step = state.failures?.at(-1)?.step ?? '';
  const now = stepState(state, step);
  if (now.kind !== 'failed') return [];
  return [
    `The undo began after this failure: ${oneLine(displayMessage(now.failure.message, task), CAUSE_LENGTH)}`,
  ];
}

function describeFullTask(facts: Facts): Situation {
  return {
    title: 'The task has no room for more steps',
    labels: { skip: 'Keep the work' },
    reasons: [
      'It has reached the limit of one task before it was finished. Its completed calls are not at fault.',
    ],
    effects: {
      retry: 'The task tries its next step again, and stops here again unless its code has changed.',
      skip: 'The unfinished work ends without a result. All completed calls stay.',
      fail: `The task fails, and ${UNDOES}.`,
    },
    advice: [formatFailure(facts)],
  };
}

function describeChangedCode(facts: Facts): Situation {
  const { wait, changedCalls = [] } = facts;
  const step = displayStep(wait.step);
  return {
    title: wait.failure.changes
      ? `${step} has changed its calls`
      : `${step} waits for a rollback of its code`,
    reasons: [
      'The application was updated while this task ran. The new code asks for other calls than the task has made.',
      'If the developers restore the earlier code, the task continues automatically.',
    ],
    warnings: changedCalls.some(({ agent }) => agent === PERSON) ? [REUSED_ANSWER] : [],
    details: changedCalls.flatMap(describeChange),
    effects: {
      retry: 'The code is checked again, and stops here again unless it was restored. No call is repeated.',
      accept:
        'Choose this only if the recorded and the new calls mean the same. The task takes the recorded results for those of the new calls, and the new code continues, also with calls that pay or send.',
      skip: 'The task continues without the rest of this step.',
      fail: `The task fails, and ${UNDOES}.`,
    },
    advice: [formatFailure(facts)],
  };
}

function describeChange({
  step,
  agent,
  before,
  now,
  result,
}: NonNullable<Facts['changedCalls']>[number]): CardDetail[] {
  const showsInstruction = before.instruction !== now.instruction;
  return [
    {
      label: `Recorded call ${displayStep(step)} (${agent})`,
      value: showsInstruction ? before : before.input,
    },
    ...(result === undefined
      ? []
      : [{ label: agent === PERSON ? 'Recorded answer' : 'Recorded result', value: result }]),
    { label: 'The code now asks for', value: showsInstruction ? now : now.input },
  ];
}

function describeUncertain(facts: Facts): Situation {
  const { state, wait } = facts;
  const retries = resolutionsOf(state, wait.step);
  // The message of a lost MCP call ends with advice about an option.
  const [problem = ''] = formatFailure(facts, false).split(/\. (?=If [^`]+`)/);
  return {
    title: `Check whether ${nameWork(facts)} has had its effect`,
    warnings: [
      wait.failure.type === 'RecordsMissing'
        ? 'The records of this step are lost, so it is unknown what it has done.'
        : 'The step was interrupted at a moment when its effect may or may not have happened.',
      'Look in the system that it changes before you decide.',
      ...(retries === 0
        ? []
        : [`A person has already chosen to run it again, so look for up to ${retries + 1} such effects.`]),
    ],
    labels: { retry: 'Run it again', skip: 'It has happened' },
    details: [...describeCall(facts), { label: 'Recorded problem', value: problem }],
    effects: {
      retry: 'Choose this only if the effect has not happened. It runs again, so it could happen twice.',
      skip: `Choose this if the effect has happened. ${describeSkip(facts)}`,
      fail: `Choose this only if the effect has not happened, and is no longer wanted. The task fails, and ${UNDOES}.`,
    },
    advice: [formatFailure(facts)],
  };
}

function describeFailedStep(facts: Facts): Situation {
  const reason = pivotPassed(facts.state)
    ? 'The task has passed its point of no return, so it cannot be undone.'
    : 'The task can neither continue this step nor safely give it up.';
  return {
    title: `${nameWork(facts)} has run out of attempts`,
    reasons: [reason],
    details: [...describeCall(facts), describeError(facts)],
    effects: {
      retry:
        'The step runs again. Choose this if the cause of the error is fixed. Effects of earlier attempts stay.',
      skip: `${describeSkip(facts)} The task may then complete without this work, so arrange that in another way.`,
      fail: `Choose this only if the step has had no effect. The task fails, and ${UNDOES}.`,
    },
  };
}

/** The author of a plan names its steps. The id of a call is made up, so its tool or agent says more. */
function nameWork({ state, wait, call }: Facts): string {
  const isCall = planStep(state, wait.step)?.call !== undefined;
  return isCall && wait.replaced === undefined ? call.name : formatWork(wait.step, wait.replaced);
}

function describeSkip({ state, wait, call }: Facts): string {
  const step = planStep(state, wait.step);
  const isModel = step !== undefined && policyOf(state, actorOf(state, step))?.perCall !== undefined;
  const rest = isModel
    ? `The agent ${call.name} does none of its remaining work`
    : 'The step does not run again';
  return `${rest}, and the task continues without its result.`;
}

function describeCall({ call: { name, input, result } }: Facts): CardDetail[] {
  return [
    ...(input === undefined ? [] : [{ label: `Input of ${name}`, value: input }]),
    ...(result === undefined || result === null ? [] : [{ label: `Result of ${name}`, value: result }]),
  ];
}

function describeError(facts: Facts, label = 'Error'): CardDetail {
  return { label, value: formatFailure(facts) };
}

function formatFailure({ task, wait: { failure } }: Facts, withType = true): string {
  const message = displayMessage(failure.message, task);
  return withType && failure.type !== 'Error' ? `${failure.type}: ${message}` : message;
}
