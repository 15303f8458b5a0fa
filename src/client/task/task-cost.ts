/** The cost of the model calls of one task, and of the tasks that resumed it. */
import { type Cost, addCosts, addRows, totalCost, subtractUsage, usageByAgent } from '../../core/budget/cost';
import { isCadreError } from '../../core/errors/failures';
import { resumeId } from '../../core/naming/names';
import { type TaskState, isOpen } from '../../core/event-log/state';
import {
  type UsageRecords,
  readKey,
  recordsOf,
  unreportedUsage,
  usageRows,
  withoutMappedUsage,
} from '../../core/task/usage';
import { type ModelUsage, totalOf } from '../../core/budget/usage';
import type { ArtifactStore } from '../../storage/artifact-store';
import { CallJournal } from '../../storage/calls/call-journal';
import { mapConcurrently } from '../../util/map-concurrently';
import { isUnreadable } from '../../core/errors/key-failure';
import { omitUndefined } from '../../core/values/omit-undefined';

const READ_AT_ONCE = 8;
const RESUMED = resumeId('');

/** Cost of one task's model calls. Calls count when their step has ended. */
export interface TaskCost {
  readonly id: string;
  /** True if the task runs. The calls of its current steps are not counted yet. */
  readonly running: boolean;
  /**
   * Costs by step, in the order in which the steps ended. The leader's work on the whole task has the steps
   * `plan` and `aggregate`.
   */
  readonly steps: readonly StepCost[];
  readonly agents: readonly Cost[];
  readonly models: readonly Cost[];
  /** Total cost. It includes the tasks that this task resumes, because it starts with their usage. */
  readonly total: Cost;
  /** Costs of all tasks in the chain. Absent if no task was resumed. */
  readonly chain?: CostChain;
  /**
   * Interrupted steps whose calls may be missing, because the artifact store has no reliable records of them.
   */
  readonly unread: readonly string[];
}

/** Costs of a chain of tasks. Each task resumes the one before, and the original task comes first. */
export interface CostChain {
  /**
   * Costs that each task has added. `key` is the id of the task. A recorded call counts for the task that
   * paid for it.
   */
  readonly tasks: readonly Cost[];
  readonly total: Cost;
}

/** One task of a chain. */
export interface ChainLink {
  readonly id: string;
  readonly state: TaskState;
  /** Id of the task that resumed it. */
  readonly resumedAs?: string;
}

/** Cost of the calls of one agent in one step to one model. `key` is the name of the model. */
export interface StepCost extends Cost {
  readonly step: string;
  readonly agent: string;
}

/** Known usage of a task. */
export interface KnownUsage {
  /** State of the task, with the usage that the artifact store has recorded. */
  readonly state: TaskState;
  readonly unread: TaskCost['unread'];
}

/**
 * Adds the usage of work that was interrupted by a time limit, a cancellation or a termination. The events do
 * not contain all calls of such work, but the artifact store has a record of each call. `artifacts` must be
 * the workers' store. Never rejects.
 */
export async function knownUsage(
  { state, resumedAs }: Omit<ChainLink, 'id'>,
  artifacts: ArtifactStore,
): Promise<KnownUsage> {
  // The tasks of a chain share these records, so they only count in the last task.
  if (resumedAs !== undefined) return { state, unread: [] };
  const { usage: told = {} } = state;
  const read = async (key: string): Promise<RecordedUsage> => {
    const records = recordsOf(state, key);
    const { action, agent } = records;
    const usage = await new CallJournal(artifacts, action, agent)
      .usage()
      .catch((error: unknown) => (isUnreadable(error) ? Promise.reject(error) : undefined));
    return { key, ...records, ...omitUndefined({ usage }) };
  };
  // No aggregator runs if the plan names the step of its result.
  const mayHaveCalls = (key: string): boolean =>
    state.plan?.result === undefined || readKey(key).kind !== 'aggregate';
  const all = await mapConcurrently(unreportedUsage(state).filter(mayHaveCalls), READ_AT_ONCE, read);
  const has = (one: RecordedUsage): boolean =>
    calls(one.usage) > 0 && calls(one.usage) >= calls(told[one.key]);
  const found = all.filter(has);
  // If the store also lacks calls that the events contain, it is not the workers' store.
  const [known] = Object.keys(withoutMappedUsage(state).usage ?? {});
  const hasSteps = all.some((one) => one.of === 'step');
  const other = found.length === 0 && known !== undefined && hasSteps && !has(await read(known));
  const unread = all.filter(
    (one) => one.of === 'step' && !has(one) && (other || one.usage === undefined || calls(told[one.key]) > 0),
  );
  const usage = { ...told, ...Object.fromEntries(found.map((one) => [one.key, one.usage ?? []])) };
  return {
    state: found.length === 0 ? state : { ...state, usage },
    unread: [...new Set(unread.map(({ step }) => step))],
  };
}

/** The recorded calls of one piece of work. `usage` is absent if the artifact store could not be read. */
interface RecordedUsage extends UsageRecords {
  readonly key: string;
  readonly usage?: readonly ModelUsage[];
}

function calls(usage: readonly ModelUsage[] = []): number {
  return totalOf(usage).calls;
}

/** Returns the cost of a task's model calls. */
export function costOfTask(id: string, { state, unread }: KnownUsage): TaskCost {
  const rows = usageRows(state);
  const models = addRows(rows, (_row, model) => model);
  return {
    id,
    running: isOpen(state.phase),
    steps: rows.flatMap((row) =>
      addRows([row], (_row, model) => model).map((cost) => ({ step: row.step, agent: row.agent, ...cost })),
    ),
    agents: addRows(rows, ({ agent }) => agent),
    models,
    total: totalCost(models),
    unread,
  };
}

/**
 * Returns the costs of all tasks in the chain of `one`, or undefined if it is the only task. `look` throws
 * TaskNotFound.
 */
export async function chainCost(
  one: ChainLink,
  look: (id: string) => Promise<ChainLink>,
): Promise<CostChain | undefined> {
  const linkOf = async (id: string): Promise<ChainLink[]> => {
    const found = await look(id).catch((error: unknown) => {
      // The task is past its retention.
      if (isCadreError(error) && error.type === 'TaskNotFound') return undefined;
      throw error;
    });
    // If the roots differ, the id was reused by another task.
    return found?.state.root === one.state.root ? [found] : [];
  };
  const chain = [one];
  for (let link: ChainLink | undefined = one; link !== undefined;) {
    [link] = link.id.endsWith(RESUMED) ? await linkOf(link.id.slice(0, -RESUMED.length)) : [];
    if (link !== undefined) chain.unshift(link);
  }
  for (let link = chain.at(-1); link?.resumedAs !== undefined;) {
    [link] = await linkOf(link.resumedAs);
    if (link !== undefined) chain.push(link);
  }
  if (chain.length === 1) return undefined;
  const tasks = chain.map(({ id, state }, index) => {
    const before = chain[index - 1];
    const usage = subtractUsage(
      usageByAgent(state),
      before === undefined ? new Map() : usageByAgent(before.state),
    );
    return { ...totalCost(addCosts([{ task: id, day: '', usage }], 'model')), key: id };
  });
  return { tasks, total: totalCost(tasks) };
}
