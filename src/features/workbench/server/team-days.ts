/** Computes cost, failures and latency per day from listed workflows, without further requests. */
import { type CadreUsage, type CostRun, toCostRun } from '../../../client/budget/cadre-cost';
import { executionStatus } from '../../../client/listing/execution-status';
import type { ListedExecution } from '../../../client/listing/list-executions';
import { labelsOfMemo } from '../../../client/listing/read-labels';
import { addCosts } from '../../../core/budget/cost';
import {
  BATCH_WORKFLOW,
  BUILT_IN_WORKFLOWS,
  UNDO_MEMO,
  originalId,
  resumeId,
} from '../../../core/naming/names';
import { parseRowId } from '../../../core/task/rows';
import { sumCost } from '../../../core/budget/usage';
import type { TeamDay } from '../list-api';

const DAYS = 30;
const DAY = 24 * 60 * 60 * 1000;

export interface TeamRun extends CostRun {
  readonly startedAt: number;
  /** False for batches, their rows, undos, and workflows that Cadre's client has not started. */
  readonly isTask: boolean;
}

export function toTeamRun(run: ListedExecution): TeamRun {
  const { type, workflowId, memo = {} } = run;
  const isOfBatch = type === BATCH_WORKFLOW || parseRowId(originalId(workflowId)) !== undefined;
  return {
    ...toCostRun(run),
    startedAt: labelsOfMemo(run).startedAt ?? run.startTime.getTime(),
    isTask: !isOfBatch && !memo[UNDO_MEMO] && (BUILT_IN_WORKFLOWS.includes(type) || Boolean(memo['goal'])),
  };
}

/** `from`: the time before which ended runs are missing. */
export function summarizeDays(runs: readonly TeamRun[], usage: CadreUsage, now: number, from = 0): TeamDay[] {
  const today = Math.floor(now / DAY);
  const ended = new Map(
    Array.from({ length: DAYS }, (_, index) => [today - DAYS + 1 + index, [] as TeamRun[]]),
  );
  for (const run of dropResumed(runs.filter(({ isTask }) => isTask)))
    if (run.closeTime) ended.get(Math.floor(run.closeTime.getTime() / DAY))?.push(run);
  const costs = addCosts(usage.tasks, 'day');
  return Array.from(ended, ([number, tasks]): TeamDay => {
    const day = new Date(number * DAY).toISOString().slice(0, 'yyyy-mm-dd'.length);
    const cost = costs.find(({ key }) => key === day);
    return {
      day,
      ...((cost !== undefined || tasks.length > 0) && sumCost(cost ? [cost] : [])),
      ...(cost?.unpriced && { unpriced: true }),
      ...(number * DAY < from && { partial: true }),
      ...summarizeTasks(tasks),
    };
  });
}

/** A resumed task counts once, as its last resume. An older resume belongs to an earlier task with the same id. */
function dropResumed(tasks: readonly TeamRun[]): TeamRun[] {
  const starts = new Map<string, number>();
  for (const { workflowId, startedAt } of tasks)
    starts.set(workflowId, Math.max(startedAt, starts.get(workflowId) ?? 0));
  return tasks.filter(({ workflowId, startedAt }) => (starts.get(resumeId(workflowId)) ?? 0) < startedAt);
}

function summarizeTasks(tasks: readonly TeamRun[]): Pick<TeamDay, 'ended' | 'failed' | 'latency'> {
  const cancelled = tasks.filter((run) => executionStatus(run) === 'cancelled');
  const times = tasks
    .filter((run) => executionStatus(run) === 'completed')
    .map(({ closeTime, startedAt }) => Number(closeTime) - startedAt)
    .sort((a, b) => a - b);
  const pick = (rank: number): number => times[Math.ceil(rank) - 1] ?? 0;
  const median = (pick(times.length / 2) + pick((times.length + 1) / 2)) / 2;
  return {
    ended: tasks.length,
    failed: tasks.length - times.length - cancelled.length,
    ...(times.length > 0 && { latency: { median, p95: pick((times.length * 95) / 100) } }),
  };
}
