/** Decides from a task's state whether the next attempt of a step can write. The calls of a step are separate steps. */
import { type TaskState, agentOf, isUndoable, policyOf, stepState } from '../event-log/state';
import { PERSON } from '../naming/names';
import { type Step, stepAgents } from './plan';

/** Returns true unless the attempt certainly changes nothing outside its task. */
export function mayWrite(state: TaskState, step: Step): boolean {
  if (step.run !== undefined || step.wait !== undefined) return false;
  if (isWriteAsWhole(state, step)) return true;
  const current = agentOf(state, step);
  const agents = current === undefined ? stepAgents(step) : [current];
  return agents.some((agent) => agent !== PERSON && policyOf(state, agent)?.writes !== 'none');
}

/** Returns true if the attempt can run until its first write, and hand its step back there. See `ActRequest.writesWait`. */
export function mayRunUntilWrite(state: TaskState, step: Step): boolean {
  const policy = policyOf(state, agentOf(state, step) ?? '');
  if (policy?.writes !== 'gated' || policy.local || isWriteAsWhole(state, step)) return false;
  const now = stepState(state, step.id);
  // A step that was handed back may stand at its write already. A replacement has the same state.
  const mayBeAtWrite = now.kind === 'waiting' && !now.handedBack && state.attempted?.[step.id] === true;
  return !mayBeAtWrite;
}

function isWriteAsWhole(state: TaskState, step: Step): boolean {
  const agent = agentOf(state, step);
  if (step.map !== undefined || step.kind === 'pivot') return true;
  return agent !== undefined && isUndoable(state, { step: step.id, agent });
}
