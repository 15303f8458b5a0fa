/** Collects the roots, actions and artifacts that histories and journals mention. */
import { AGGREGATE_STEP, PLAN_STEP } from '../../../core/naming/names';
import type { TaskEvent } from '../../../core/event-log/event';
import { TaskFold } from '../../../core/event-log/fold';
import { type TaskState, agentOf, stepState } from '../../../core/event-log/state';
import { ballotStep } from '../../../core/task/vote';
import { recordsOf, undoKey, unreportedUsage, usageKey } from '../../../core/task/usage';
import { ownerOfRoot } from '../../../storage/owner-folder';
import { callStep } from '../../../core/delegation/call-tree';

/** The data of one execution of a task, or of a batch with all its rows. */
export interface RootData {
  readonly id: string;
  readonly run: string;
  /** The agents of each action, by its idempotency key. */
  readonly actions: Map<string, Set<string>>;
  /** The root in the task's state for each action of a step. It differs per row. */
  readonly stepRoots: Map<string, string>;
  /** Actions that were undone, and so have a tombstone. */
  readonly undone: Set<string>;
  readonly roots: Set<string>;
}

export class Footprint {
  /** The keys are `ID/RUN`. */
  readonly owners = new Map<string, RootData>();
  readonly artifacts = new Set<string>();

  addRoot(root: string): RootData {
    const { id, run } = ownerOfRoot(root) ?? { id: root, run: '' };
    const data = this.owners.get(`${id}/${run}`) ?? {
      id,
      run,
      actions: new Map(),
      stepRoots: new Map(),
      undone: new Set(),
      roots: new Set(),
    };
    this.owners.set(`${id}/${run}`, data);
    if (!/^\/\d/.test(root.slice(`${id}/${run}`.length))) data.roots.add(root);
    return data;
  }

  /** Adds an action whose agents are unknown. */
  addAction({ actions }: RootData, action: string): void {
    if (!actions.has(action)) actions.set(action, new Set());
  }

  addArtifacts(value: unknown): void {
    const json = JSON.stringify(value, (_key, one: unknown) => (typeof one === 'bigint' ? undefined : one));
    for (const [hash] of json.matchAll(/(?<="artifact":")sha256:[0-9a-f]{64}/g)) this.artifacts.add(hash);
  }

  /** Adds the events of one run or row, and returns its last state. */
  addEvents(events: Iterable<TaskEvent>): TaskState {
    const fold = new TaskFold();
    for (const event of events) {
      fold.next(event);
      const state = fold.passing;
      for (const key of keysOf(event, state)) {
        const { action, agent, step } = recordsOf(state, key);
        // The rows of a map have their own roots.
        if (callStep(state, step)?.map !== undefined) continue;
        const data = this.addRoot(state.root);
        data.actions.set(action, (data.actions.get(action) ?? new Set<string>()).add(agent));
        if (action.endsWith('/act')) data.stepRoots.set(action, state.root);
        if (action.endsWith('/undo')) data.undone.add(action.replace(/undo$/, 'act'));
      }
    }
    return fold.state;
  }

  add(other: Footprint): void {
    for (const hash of other.artifacts) this.artifacts.add(hash);
    for (const [key, data] of other.owners) {
      const own = this.owners.getOrInsert(key, data);
      for (const [action, agents] of data.actions)
        own.actions.set(action, new Set([...(own.actions.get(action) ?? []), ...agents]));
      for (const [action, root] of data.stepRoots) own.stepRoots.set(action, root);
      for (const action of data.undone) own.undone.add(action);
      for (const root of data.roots) own.roots.add(root);
    }
  }
}

/** Returns the usage keys of the work that `event` starts. A snapshot also has the work of expired runs. */
function keysOf(event: TaskEvent, state: TaskState): string[] {
  if (event.type === 'stepScheduled') return [usageKey('act', event.agent, event.step)];
  if (event.type === 'ballotRequested')
    return [usageKey('act', event.agent, ballotStep(event.step, event.voter))];
  if (event.type === 'compensationScheduled') return [undoKey(state, event)];
  if (event.type === 'planRequested') return [usageKey('plan', 'planner', PLAN_STEP)];
  if (event.type === 'assignRequested') return [usageKey('assign', 'assigner', event.step)];
  if (event.type === 'arbitrationRequested') return [usageKey('arbitrate', 'arbiter', event.step)];
  if (event.type === 'aggregateRequested') return [usageKey('aggregate', 'aggregator', AGGREGATE_STEP)];
  if (event.type !== 'taskResumed') return [];
  const started = (state.plan?.steps ?? []).flatMap((step) => {
    const agent = agentOf(state, step);
    return agent && stepState(state, step.id).kind !== 'waiting' ? usageKey('act', agent, step.id) : [];
  });
  return [...started, ...Object.keys(state.usage ?? {}), ...unreportedUsage(state)];
}
