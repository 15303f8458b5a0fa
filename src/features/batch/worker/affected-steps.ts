/** Finds the standing steps of a failed row that a corrected input would change. Runs no agent. */
import { outdatedSteps } from '../core/row-revisions';
import { restart } from '../core/row-snapshots';
import { RowState } from '../core/row-state';
import { callRecord } from '../../../core/delegation/call-results';
import { callStep, callersOf } from '../../../core/delegation/call-tree';
import { type Replay, passRequest } from '../../../core/delegation/pass';
import { foldTask } from '../../../core/event-log/fold';
import type { AgentStep } from '../../../core/task/plan';
import { type TaskState, stepState } from '../../../core/event-log/state';
import type { ArtifactStore } from '../../../storage/artifact-store';
import { settledOf } from '../../../activities/run/deliveries';
import { planFunction } from '../../../activities/run/function-plan';
import { replay } from '../../../activities/run/replay';
import { type Task, planOf } from '../../../activities/tasks/define-task';

/** Throws InputInvalid and PlanInvalid. */
export async function affectedSteps(
  task: Task,
  row: RowState,
  input: unknown,
  artifacts: ArtifactStore,
): Promise<string[]> {
  const { state } = row;
  const plan = await (task.run ? planFunction(task, input, artifacts) : planOf(task, input));
  const outdated = outdatedSteps(state, plan);
  if (task.run === undefined || outdated.length === 0) return outdated;
  const planned = foldTask([
    { type: 'taskStarted', root: state.root, goal: state.goal },
    { type: 'planned', plan, policies: {}, by: 'caller', term: 0 },
  ]);
  const next = new RowState();
  next.apply(restart(row, planned, true));
  const repeated = await repeatedCalls(task, next.state, artifacts);
  // A delegate is unaffected if the function repeats the call above it.
  return outdated.filter((id) => !repeated.has(callersOf(state, id).at(-2)?.id ?? id));
}

/** Runs the function as far as the recorded outputs reach, and returns the spare calls that it makes again. */
async function repeatedCalls(task: Task, state: TaskState, artifacts: ArtifactStore): Promise<Set<string>> {
  const now = Date.now();
  const { from } = passRequest(state, state.plan?.steps[0] as AgentStep, {
    now,
    token: undefined,
    reassigns: false,
  });
  const running = await replay(from as Replay, task, artifacts);
  const repeated = new Set<string>();
  // The loop also visits the calls that its deliveries add.
  for (const step of running.matcher.added) {
    if (callStep(state, step.id)?.call?.key !== step.call?.key) continue;
    repeated.add(step.id);
    if (stepState(state, step.id).kind !== 'completed' || running.end() !== undefined) continue;
    const record = callRecord(state, step, false);
    const settled = await settledOf(running, record, artifacts);
    if (!('problem' in settled)) await running.deliver(record, settled, now);
  }
  return repeated;
}
