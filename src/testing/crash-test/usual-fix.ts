/** Chooses the advice for a schedule that failed, or that waits for a person. */
import type { FailureInfo } from '../../core/errors/failures';
import { stepState } from '../../core/event-log/state';
import type { Place } from './schedule';
import type { Happening, ScheduleRun } from './schedule-run';
import { actorOf } from './tell-story';

/** The reason why a task does not continue. `isMistake`: it fails the test. */
export interface Wait {
  readonly ending: string;
  readonly advice: string;
  readonly isMistake: boolean;
  /** True if a change to the team or the test can avoid the wait. */
  readonly isAvoidable: boolean;
}

export const FIX_FIRST_RUN = 'Make the task and `check` pass without faults first.';
export const FIX_RESET =
  'The run without faults passed the first time only. Make `reset` clear everything that the agents change.';
export const FIX_ENDLESS =
  'Limit the attempts, end the work when `signal` aborts, and release locks in `reset`. For a slow task, raise `timeLimit`.';
export const FIX_PATH =
  'Each run must have the same steps. Use no clock or random number in the id of a step, and make `reset` clear everything that the agents change.';
const FIX_CLOCK =
  '`run` and agents that call others must repeat their calls after a restart. In `run`, use `now()` and `random()` from its context instead of `Date` and `Math.random()`, or get the value from an agent.';
const FIX_REPLAY = '`run` starts again from its first line after a crash. Move its effects into agents.';
const FIX_TIMEOUT =
  'Correct the code that runs after the timeout, or accept its result in `check`. A call that loses a race keeps its effect if it has no compensation, or if code uses its result.';
const ADD_RECONCILE =
  'Add `reconcile` to this call of `once`, so that the next attempt can find out whether the effect happened.';

/** Explains why a blocked task waits. `error`: the error with which `callTask` would reject. */
export function explainWait(run: ScheduleRun, error: Error): Wait {
  const waits = parkedWork(run).map(({ place, failure }) => waitAfter(place, failure, run));
  const advice = error.message;
  const unanswered = { ending: 'the task waits for an answer', advice, isMistake: false, isAvoidable: true };
  return waits.find(({ isMistake }) => isMistake) ?? waits[0] ?? unanswered;
}

function parkedWork({
  log: { state },
  undoErrors,
}: ScheduleRun): { readonly place: Place; readonly failure: FailureInfo }[] {
  const steps = (state.plan?.steps ?? []).flatMap(({ id }) => {
    const now = stepState(state, id);
    return now.kind === 'parked' ? [{ place: { step: id }, failure: now.failure }] : [];
  });
  const compensations = (state.compensations ?? []).flatMap((one) => {
    if (one.kind !== 'failed') return [];
    // An effect that throws inside `once` makes the next attempt fail with OutcomeUnknown.
    const cause = one.failure.type === 'OutcomeUnknown' ? undoErrors.get(one.step) : undefined;
    return [{ place: { step: one.step, undoes: '' }, failure: cause ?? one.failure }];
  });
  return [...steps, ...compensations];
}

function waitAfter(place: Place, { type, message }: FailureInfo, run: ScheduleRun): Wait {
  const { story } = run;
  const actor = actorOf(place);
  if (type === 'CodeChanged')
    return {
      ending: `the replay took another path: ${message}`,
      advice: FIX_CLOCK,
      isMistake: true,
      isAvoidable: true,
    };
  if (type === 'OutcomeUnknown') {
    const ending = `${actor} waits for a person, because the outcome of its effect is unknown`;
    // An MCP tool has no `reconcile`.
    const isAvoidable = !message.includes('the MCP tool');
    return { ending, advice: isAvoidable ? ADD_RECONCILE : message, isMistake: false, isAvoidable };
  }
  if (place.undoes === undefined && run.mustRecover)
    return {
      ending: `${actor} failed: ${message}`,
      advice: recoveryFix(run),
      isMistake: true,
      isAvoidable: true,
    };
  if (place.undoes === undefined || type === 'WorkerLost') {
    const advice = 'A step that cannot be undone waits for a person after its last attempt.';
    return { ending: `${actor} waits for a person`, advice, isMistake: false, isAvoidable: false };
  }
  const own = story.filter((one) => 'place' in one && one.place.step === place.step && one.place.undoes);
  const advice = repeatFix(own, undefined) ?? undoFix(own, place.step);
  return { ending: `${actor} failed: ${message}`, advice, isMistake: true, isAvoidable: true };
}

/** Returns the usual fix if `check` has failed. Shorter schedules have passed, so the last fault is the cause. */
export function usualFix({ story }: ScheduleRun): string {
  const position = story.findLastIndex((one) => 'point' in one);
  const fault = story[position];
  if (fault === undefined || !('point' in fault)) return FIX_FIRST_RUN;
  const { point } = fault;
  if (story.length === 1 && fault.kind === 'crash') return FIX_REPLAY;
  if (fault.kind === 'timeout') return FIX_TIMEOUT;
  return repeatFix(story.slice(position), point) ?? undoFix(story, point.step);
}

/** Returns the usual fix if a crash alone has made a step fail. */
export function recoveryFix({ story }: ScheduleRun): string {
  const [crash] = story;
  return repeatFix(story, crash && 'point' in crash ? crash.point : undefined) ?? FIX_CLOCK;
}

function repeatFix(
  story: readonly Happening[],
  crash: (Place & { name: string }) | undefined,
): string | undefined {
  const places = story.flatMap((one) => (one.kind === 'repeat' ? [one.place] : []));
  const [place] = places;
  if (place === undefined) return undefined;
  const actors = places.map(actorOf).join(' and ');
  const once = '`context.once`, or pass `context.idempotencyKey` to the service';
  if (crash?.name === 'call.record:before')
    return `A call without a recorded result runs again. Wrap the effect of ${crash.subject} in ${once}.`;
  if (crash?.name === 'ledger.settle:before' || crash?.name === 'ledger.begin:after')
    return `Make \`reconcile\` of ${crash.subject} report whether it happened. Wrap other effects of ${actors} in ${once}.`;
  return place.undoes === undefined
    ? `An agent can run more than once. Wrap each effect of ${actors} in ${once}.`
    : `A compensation can run more than once. Make ${actors} succeed without a change if the step is already undone.`;
}

function undoFix(story: readonly Happening[], step: string): string {
  const undone = story.flatMap((one) => (one.kind === 'undo' ? [one.place] : []));
  const unknown = undone.filter(({ undoes }) => undoes === 'unknown');
  if (unknown.length > 0)
    return `Handle \`outcome: 'unknown'\` in ${unknown.map(actorOf).join(' and ')}. There is no \`output\` then. Look the effect up by \`action\`, undo it if it happened, and otherwise return.`;
  return undone.some((place) => place.step === step)
    ? `Make the compensation of \`${step}\` undo all effects of the step.`
    : `Add \`compensate\` to the agent of \`${step}\`. If its effect cannot be undone, give the step \`kind: 'pivot'\`.`;
}
