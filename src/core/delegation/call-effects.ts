/** Reads from a task's state what a call has achieved, and what it may have changed. An unknown effect counts as one. */
import { type TaskState, actorOf, assignmentOf, stepState } from '../event-log/state';
import { PERSON } from '../naming/names';
import type { Step } from '../task/plan';
import { willBeUndone } from '../task/replacement';
import { omitUndefined } from '../values/omit-undefined';
import type { CallTally, RemainingCall } from './call-tally';
import { callersOf, callsOf, isHandoff, subtreeOf } from './call-tree';
import { addAgent } from './handed-calls';
import type { CallRecord } from './types';

const HANDED_WRITES_MAXIMUM = 50;

/** Returns the facts by which the option `calls` of the caller counts a call. */
export function describeEffects(
  state: TaskState,
  step: Step,
): Pick<CallRecord, 'cutOff' | 'noEffect' | 'remains' | 'onlyReads'> {
  if (step.call?.spare) return omitUndefined({ remains: findRemainingWork(state, step) });
  if (hasNeverBegun(state, step)) return { noEffect: true };
  if (!wasCutOff(state, step)) return hasOnlyRead(state, step) ? { onlyReads: true } : {};
  const mayHaveEffect = [step, ...subtreeOf(state, step.id)].some((one) => mayHaveWritten(state, one));
  return mayHaveEffect ? { cutOff: true } : { cutOff: true, noEffect: true };
}

/** Returns true if the step's model could write, but neither it nor anything below it has begun a write. */
export function wasIdle(state: TaskState, step: Step): boolean {
  const tree = [step, ...subtreeOf(state, step.id)];
  const couldWrite = tree.some(({ id }) => {
    const now = stepState(state, id);
    return now.kind === 'completed' && now.noWrites === 'idle';
  });
  return couldWrite && !tree.some((one) => mayHaveWritten(state, one));
}

/** Returns true if the step has completed, and neither its model nor one below it had anything that writes. Waits write nothing. */
function hasOnlyRead(state: TaskState, step: Step): boolean {
  const tree = [step, ...subtreeOf(state, step.id)];
  const hasWaited = tree.some(({ wait }) => wait !== undefined);
  return tree.every(({ id, run, wait }) => {
    const now = stepState(state, id);
    if (now.kind !== 'completed') return false;
    // The second call of a task that only waits must wait again.
    if (run !== undefined || wait !== undefined) return hasWaited;
    return now.noWrites === 'readOnly' && assignmentOf(state, id) === undefined;
  });
}

/** Returns the counts with which the step's agent last handed this conversation over. */
export function findHandedTallies(state: TaskState, step: Step): readonly CallTally[] | undefined {
  const names = [step.agent, actorOf(state, step)];
  let handoff = step;
  for (const caller of callersOf(state, step.id)) {
    if (handoff.conversation === undefined) return undefined;
    if (names.includes(caller.agent) || names.includes(actorOf(state, caller))) return handoff.call?.tallies;
    handoff = caller;
  }
  return undefined;
}

/** Returns the writes and refusals of the agents that have handed this conversation on, in their order. See `CallOrigin.writes`. */
export function findHandedWrites(state: TaskState, step: Step): readonly string[] | undefined {
  const path = [step, ...callersOf(state, step.id)];
  const start = path.findIndex((one) => !isHandoff(one));
  const writes = path
    .slice(0, start)
    .map(({ call }, index) =>
      (call?.writes ?? []).map((write) => addAgent(write, actorOf(state, path[index + 1] as Step))),
    )
    .toReversed()
    .flat();
  return writes.length === 0 ? undefined : writes.slice(-HANDED_WRITES_MAXIMUM);
}

function hasNeverBegun(state: TaskState, { id }: Step): boolean {
  if (stepState(state, id).kind !== 'failed' || state.attempted?.[id] === true) return false;
  // `attempted` is only about the step's last agent.
  return assignmentOf(state, id) === undefined && callsOf(state, id).length === 0;
}

/** Returns true if the step's output rests on a model that had to answer without tools. */
function wasCutOff(state: TaskState, { id }: Step): boolean {
  const now = stepState(state, id);
  if (now.kind !== 'completed') return false;
  // A model reads the reports of its delegates. A handoff and code only pass their outputs on.
  const sources = callsOf(state, id).filter(
    ({ conversation, call }) => conversation ?? call?.place === undefined,
  );
  return now.report?.cutOff !== undefined || sources.some((one) => !one.call?.spare && wasCutOff(state, one));
}

/** Judges the step itself, without its calls. */
function mayHaveWritten(state: TaskState, step: Step): boolean {
  if (step.run !== undefined || step.wait !== undefined || step.agent === PERSON) return false;
  const now = stepState(state, step.id);
  if (now.kind !== 'completed') return !hasNeverBegun(state, step);
  return now.noWrites === undefined || assignmentOf(state, step.id) !== undefined;
}

/** Returns undefined if nothing of a discarded call stays after the task has undone it. */
export function findRemainingWork(state: TaskState, step: Step): RemainingCall | undefined {
  const tree = [step, ...subtreeOf(state, step.id)];
  if (!tree.some((one) => mayHaveWritten(state, one) && !willBeUndone(state, one))) return undefined;
  const isFinished = stepState(state, step.id).kind === 'completed' && !wasCutOff(state, step);
  const staysWhole = isFinished && !tree.some((one) => losesWork(state, one));
  return { name: step.agent ?? '', work: staysWhole ? 'completed' : 'started' };
}

/** Returns true if the task undoes a discarded step, or drops its files or its knowledge. */
function losesWork(state: TaskState, step: Step): boolean {
  const now = stepState(state, step.id);
  const hasKnowledge = now.kind === 'completed' && now.knowledge !== undefined;
  return hasKnowledge || step.workspace !== undefined || willBeUndone(state, step);
}
