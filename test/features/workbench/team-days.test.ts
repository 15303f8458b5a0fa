import type { ListedExecution } from '../../../src/client/listing/list-executions';
import type { TaskUsage } from '../../../src/core/budget/cost';
import { BATCH_WORKFLOW, TASK_WORKFLOW, UNDO_MEMO } from '../../../src/core/naming/names';
import { END_LABELS_MEMO } from '../../../src/core/task/labels';
import { type TeamRun, summarizeDays, toTeamRun } from '../../../src/features/workbench/server/team-days';

const DAY = 86_400_000;
const MIDNIGHT = Date.UTC(2026, 2, 2);

/** `end`: ms after the start of today. */
function makeRun(workflowId: string, name: string, end: number, took = 10, more = {}): TeamRun {
  const times = {
    startTime: new Date(MIDNIGHT + end - took),
    ...(name !== 'RUNNING' && { closeTime: new Date(MIDNIGHT + end) }),
  };
  return toTeamRun({
    workflowId,
    runId: workflowId,
    type: TASK_WORKFLOW,
    status: { name },
    ...times,
    ...more,
  } as ListedExecution);
}

const summarize = (runs: TeamRun[], tasks: TaskUsage[] = []) =>
  summarizeDays(runs, { tasks, unread: [] }, MIDNIGHT + DAY / 2);

test('a task counts on the day of its end in UTC, and a day without tasks has no figures', () => {
  const days = summarize([
    makeRun('old', 'FAILED', -30 * DAY),
    ...Array.from({ length: 100 }, (_, index) => makeRun(`t${index}`, 'COMPLETED', -3 * DAY, 100 - index)),
    ...['FAILED', 'TERMINATED', 'TIMED_OUT', 'CANCELLED'].map((status) => makeRun(status, status, -1)),
    makeRun('continued', 'COMPLETED', 0, 5, { memo: { [END_LABELS_MEMO]: { startedAt: MIDNIGHT - DAY } } }),
  ]);
  expect(days).toHaveLength(30);
  expect(days[0]).toEqual({ day: '2026-02-01', ended: 0, failed: 0 });
  expect(days.slice(-4)).toEqual([
    { day: '2026-02-27', microUsd: 0, ended: 100, failed: 0, latency: { median: 50.5, p95: 95 } },
    { day: '2026-02-28', ended: 0, failed: 0 },
    { day: '2026-03-01', microUsd: 0, ended: 4, failed: 3 },
    { day: '2026-03-02', microUsd: 0, ended: 1, failed: 0, latency: { median: DAY, p95: DAY } },
  ]);
});

test('resumes, undos, maps and rows do not count a task again', () => {
  const days = summarize([
    makeRun('a', 'FAILED', 100),
    makeRun('a.resume', 'COMPLETED', 200),
    makeRun('a.resume.resume', 'FAILED', 300, 10, { memo: { [UNDO_MEMO]: true } }),
    makeRun('map', 'FAILED', 100, 10, { type: BATCH_WORKFLOW }),
    makeRun('map.row-1', 'FAILED', 100),
    makeRun('b', 'FAILED', 100),
    makeRun('b.resume', 'RUNNING', 200),
  ]);
  expect(days.at(-1)).toMatchObject({ ended: 1, failed: 0 });
});

test('the cost of a day says if a model has no price', () => {
  const row = {
    model: 'm',
    calls: 1,
    tokens: 0,
    inputTokens: 0,
    cachedTokens: 0,
    outputTokens: 0,
    unseen: 0,
  };
  const usage = new Map([
    [
      'writer',
      [
        { ...row, microUsd: 7 },
        { ...row, model: 'local', microUsd: 0, unpriced: true as const },
      ],
    ],
  ]);
  expect(summarize([], [{ task: 'a', day: '2026-03-01', usage }]).at(-2)).toMatchObject({
    microUsd: 7,
    unpriced: true,
  });
});
