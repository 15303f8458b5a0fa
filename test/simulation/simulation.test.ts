import { rounds } from '../support/long';
import { runSimulation } from './run-simulation';
import type { Report } from './simulate';

const SCHEDULES = rounds(1000, 100_000);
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
    const report = JSON.parse(await runSimulation('--schedules', `${SCHEDULES}`)) as Report;
    expect(report.violations).toEqual([]);
    expect(report.schedules).toBe(SCHEDULES);
    const points = WRITES.flatMap((write) => [`${write}:before`, `${write}:after`]);
    expect(Object.keys(report.crashes)).toEqual(expect.arrayContaining(points));
  },
  SCHEDULES * 600,
);

test('a seed reproduces its schedule', async () => {
  const seed = '41,stall@9,crash@20';
  const trace = await runSimulation('--seed', seed);
  expect(trace).toMatch(/ stall\n[^]* crash\n[^]*result/);
  expect(await runSimulation('--seed', seed)).toBe(trace);
});
