import { rounds } from '../support/size';
import { runSchedules, runSimulation } from './run-simulation';
import { BLOCK_SCENARIOS } from './scenario';

const SCHEDULES = rounds(200, 100_000);
const BLOCK_SCHEDULES = rounds(40, 5000);
const WRITES = [
  'journal',
  'results',
  'ledger.begin',
  'ledger.settle',
  'ledger.tombstone',
  'call.begin',
  'call.record',
];

test(
  `the guarantees hold in ${SCHEDULES} schedules with faults`,
  async () => {
    const report = await runSchedules(0, SCHEDULES);
    expect(report.violations).toEqual([]);
    expect(report.schedules).toBeGreaterThanOrEqual(SCHEDULES);
    const points = WRITES.flatMap((write) => [`${write}:before`, `${write}:after`]);
    expect(Object.keys(report.crashes)).toEqual(expect.arrayContaining(points));
  },
  Math.max(240_000, SCHEDULES * 600),
);

test(
  `budget blocks cover each call and are settled in ${BLOCK_SCHEDULES} schedules with faults`,
  async () => {
    const report = await runSchedules(BLOCK_SCENARIOS + 1, BLOCK_SCHEDULES);
    expect(report.violations).toEqual([]);
    expect(report.withBlocks).toBeGreaterThan(report.schedules / 3);
  },
  Math.max(240_000, BLOCK_SCHEDULES * 3000),
);

test('a seed reproduces its schedule', async () => {
  const seed = '41,stall@9,crash@20';
  const trace = await runSimulation('--seed', seed);
  expect(trace).toMatch(/ stall\n[^]* crash\n[^]*result/);
  expect(await runSimulation('--seed', seed)).toBe(trace);
});

test.each(['1000106,stall@5', '1000105,crash@19,stall@27'])(
  'the task of a row reuses a result that a replaced worker receives after the hand-over (%s)',
  async (seed) => {
    const trace = await runSimulation('--seed', seed);
    expect(trace).toMatch(/ stall\n[^]*start task /);
    expect(trace).not.toContain('VIOLATION');
  },
);
