import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { trackAttempts } from '../../bench/delegates/attempts';
import { fillPage, fillReadme } from '../../bench/delegates/page';
import { CPU_GUARD, tablesOf } from '../../bench/delegates/tables';
import { TOOL_NAMES } from '../../bench/delegates/team';
import { makeResult } from '../../bench/delegates/tools';
import { ExpectedTask } from '../../bench/delegates/world';

const read = (file: string): string => readFileSync(join(__dirname, '..', '..', file), 'utf8');

/** Runs a task with one delegate, and checks it. The defaults are those of a correct run. */
function check({ resultLength = 20_000, bookings = ['trip-0'], modelCalls = 6 }): void {
  const task = new ExpectedTask('trip', { delegates: 1, latency: 0 });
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

test('in the saved run, Cadre needs at most twice the CPU time of Temporal by hand', () => {
  const { cost } = tablesOf(JSON.parse(read('bench/results/delegates.json')).results);
  const row = cost?.find(([title]) => String(title).includes('Temporal by hand'));
  expect(Number(row?.[1])).toBeLessThanOrEqual(CPU_GUARD);
});

test("the goals of the model's bill compare Cadre's defaults with the cheapest peer", () => {
  const makeSystem = (name: string, cents: Record<string, number>): object => ({
    name,
    bills: Object.entries(cents).map(([setting, price]) => ({
      provider: 'anthropic',
      workload: 'rows',
      setting,
      cents: price,
    })),
  });
  const systems = [
    makeSystem('cadre', { default: 22, tuned: 1 }),
    makeSystem('dbos', { default: 100, tuned: 25 }),
    makeSystem('ai-sdk', { default: 110, tuned: 20 }),
  ];
  const { bill, billGoals } = tablesOf({ sizes: { rows: 200 }, systems });
  expect(bill).toContainEqual(['Claude, 200 rows', '22.0 / 1.0', '100.0 / 25.0', '110.0 / 20.0']);
  expect(billGoals).toContainEqual(['200 rows, default peers', '0.22', 0.5]);
  expect(billGoals).toContainEqual(['200 rows, tuned peers', '1.10', 1.05]);
});

test('a part that fails or hangs is listed, and the run continues', async () => {
  const { attempt, failures } = trackAttempts(1);
  await attempt('first', () => Promise.reject(new Error('Broken')));
  await attempt('second', () => new Promise(() => undefined));
  expect(await attempt('third', () => 3)).toBe(3);
  expect(failures.map(({ part }) => part)).toEqual(['first', 'second']);
});

test('a run whose parts have all failed has dashes in its tables', () => {
  const { results } = JSON.parse(read('bench/results/delegates.json'));
  const systems = results.systems.map(({ name, title, ...parts }: Record<string, unknown>) => ({
    name,
    title,
    ...Object.fromEntries([...Object.keys(parts), 'bills'].map((part) => [part, []])),
  }));
  const cells = Object.values(tablesOf({ ...results, systems })).flat(2);
  expect(cells.join()).not.toMatch(/NaN|Infinity|∞/);
  expect(cells).toContain('- / -');
});
