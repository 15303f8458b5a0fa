import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fillPage, fillReadme } from '../../bench/delegates/page';
import { tablesOf } from '../../bench/delegates/tables';
import { TOOL_NAMES } from '../../bench/delegates/team';
import { makeResult } from '../../bench/delegates/tools';
import { ExpectedTask } from '../../bench/delegates/world';

const read = (file: string): string => readFileSync(join(__dirname, '..', '..', file), 'utf8');

/** Runs a task with one delegate, and checks it. The defaults are those of a correct run. */
function check({ resultLength = 20_000, bookings = ['trip-0'], modelCalls = 6 }): void {
  const task = new ExpectedTask('trip', { delegates: 1, latency: 0, onReporting: undefined });
  const results = TOOL_NAMES.map((tool) => makeResult(tool, 'trip-0').slice(0, resultLength));
  const report = task.delegate('trip-0', results).content;
  Object.assign(task, { bookings, modelCalls });
  task.check(task.supervise([report]).content);
}

test('the delegates benchmark accepts a correct task', () => {
  expect(() => check({})).not.toThrow();
});

test.each([
  { resultLength: 19_999 },
  { bookings: [] },
  { bookings: ['trip-0', 'trip-0'] },
  { modelCalls: 7 },
])('the delegates benchmark refuses a task with %j', (fault) => {
  expect(() => check(fault)).toThrow('Expected');
});

test('the performance page shows the saved run of the delegates benchmark', () => {
  const page = read('docs/performance.md');
  expect(fillPage(page, JSON.parse(read('bench/results/delegates.json')))).toBe(page);
});

test('the README shows the saved run of the delegates benchmark', () => {
  const readme = read('README.md');
  expect(fillReadme(readme, JSON.parse(read('bench/results/delegates.json')))).toBe(readme);
});

test('the table of the 10 s model distinguishes no new connections from no database', () => {
  const systems = [{ connections: 0 }, {}].map((used) => ({ long: [{ times: [60_000], used }] }));
  expect(tablesOf({ sizes: {}, systems }).long).toContainEqual(['new PostgreSQL connections', '0', '-']);
});
