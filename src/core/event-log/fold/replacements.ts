/** Changes of a task's state when another agent takes a step over. `core/task/replacement.ts` has the rules. */
import { callerState, callsOf, subtreeOf } from '../../delegation/call-tree';
import { PERSON } from '../../naming/names';
import { omitUndefined } from '../../values/omit-undefined';
import type { Step } from '../../task/plan';
import { needsOwnKeys, restsOnUndoneWork, willBeUndone } from '../../task/replacement';
import { type Assignment, type TaskState, assignmentOf, isUndoable, planStep, stepState } from '../state';
import { type Put, withStep } from './changes';
import { withoutFailure } from './failures';

/** Returns the state in which the step waits for `agent` to start it. `fellBack`: see {@link Assignment}. */
export function assignedTo(
  state: TaskState,
  step: string,
  agent: string,
  fellBack: number,
  put: Put,
): TaskState {
  const planned = planStep(state, step)?.agent;
  const last = assignmentOf(state, step);
  const now = stepState(state, step);
  const hasCalls = 'replaceable' in now;
  const neverBegan = listNeverBegan(state, step, last?.agent ?? planned ?? '');
  const assignment: Assignment = {
    agent,
    before: last === undefined ? [planned ?? ''] : [...last.before, last.agent],
    ...(fellBack === 0 ? {} : { fellBack }),
    ...(neverBegan.length > 0 && { neverBegan }),
    ...omitUndefined({
      ownKeys: last?.ownKeys,
      stayingCalls: hasCalls ? findStayingCalls(state, step) : last?.stayingCalls,
    }),
  };
  const given: TaskState = {
    ...withoutFailure(hasCalls ? withSpareCalls(state, step, put) : state, step),
    assignments: put(state.assignments, step, assignment),
  };
  return withStep(withoutAttempt(given, step), step, { kind: 'waiting' }, put);
}

/** Returns {@link Assignment.neverBegan} after `previous` has given the step up. */
function listNeverBegan(state: TaskState, step: string, previous: string): string[] {
  const { before = [], neverBegan = [] } = assignmentOf(state, step) ?? {};
  if (state.attempted?.[step] === true) return neverBegan.filter((agent) => agent !== previous);
  // An agent that has had the step before keeps its entry.
  return before.includes(previous) ? [...neverBegan] : [...neverBegan, previous];
}

/** Gives a replacement that starts its own idempotency keys, if it needs them. */
export function withOwnKeys(state: TaskState, step: Step): TaskState {
  const assignment = assignmentOf(state, step.id);
  if (assignment === undefined || !needsOwnKeys(state, step)) return state;
  const ownKeys = [...(assignment.ownKeys ?? []), assignment.agent];
  // A copy, because `restoreStep` may need the earlier assignments.
  return { ...state, assignments: { ...state.assignments, [step.id]: { ...assignment, ownKeys } } };
}

/** `attempted` is about the current agent only. */
function withoutAttempt(state: TaskState, step: string): TaskState {
  const { attempted: { [step]: _begun, ...attempted } = {}, ...rest } = state;
  return Object.keys(attempted).length === 0 ? rest : { ...rest, attempted };
}

/** Returns the calls below `caller` that may have had an effect which no undo takes back: one step per agent. */
function findStayingCalls(state: TaskState, caller: string): Assignment['stayingCalls'] {
  const staying = subtreeOf(state, caller).filter((step) => {
    const hasAgent = !(step.run ?? step.wait ?? step.vote) && step.agent !== PERSON;
    const hasStarted = stepState(state, step.id).kind === 'completed' || state.attempted?.[step.id] === true;
    const staysItself = hasStarted && !willBeUndone(state, step);
    return hasAgent && (staysItself || hasStayingPredecessor(state, step));
  });
  return Object.fromEntries(staying.map(({ id, agent }) => [agent ?? '', id]));
}

/** Returns true if the step has had an earlier agent whose work cannot be undone. */
function hasStayingPredecessor(state: TaskState, { id }: Step): boolean {
  const { before = [] } = assignmentOf(state, id) ?? {};
  return before.some((agent) => !isUndoable(state, { step: id, agent }));
}

/** Takes the calls away from `caller`, so that its next agent starts without any. */
function withSpareCalls(state: TaskState, caller: string, put: Put): TaskState {
  const { plan, calls } = state;
  const progress = callerState(state, caller);
  if (plan === undefined || calls === undefined || progress === undefined) return state;
  const spare = new Map(callsOf(state, caller).map((step) => [step.id, makeSpare(state, step)]));
  return {
    ...state,
    plan: { ...plan, steps: plan.steps.map((step) => spare.get(step.id) ?? step) },
    calls: {
      ...calls,
      callers: put(calls.callers, caller, { since: progress.since, delivered: [] }),
      ended: calls.ended.filter((id) => !spare.has(id) && id !== caller),
    },
  };
}

function makeSpare(state: TaskState, step: Step): Step {
  if (step.call === undefined) return step;
  const isUndone = willBeUndone(state, step) || restsOnUndoneWork(state, step);
  const isReusable = stepState(state, step.id).kind === 'completed' && !isUndone;
  // No call has an empty key. So the same call of the replacement becomes a new step, with new idempotency keys.
  const key = isReusable ? step.call.key : '';
  return { ...step, call: { ...step.call, key, after: 0, spare: true } };
}
