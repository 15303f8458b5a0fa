import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fillPage } from '../../bench/real-work/page';
import { tablesOf } from '../../bench/real-work/tables';
import { markdownTable } from '../../bench/measure';

const PAGE = readFileSync(join(__dirname, '..', '..', 'docs', 'performance.md'), 'utf8');

const lists = ['instant', 'slow'].flatMap((model) =>
  [
    { system: 'alone', way: 'loop', seconds: 1 },
    { system: 'cadre', way: 'budget', seconds: 1 },
    { system: 'cadre', way: 'budget', seconds: 2 },
    { system: 'cadre', way: 'budget', seconds: 10 },
    { system: 'restate', way: 'lanes', seconds: 4 },
    { system: 'bucket', way: 'budget', seconds: 5, writes: 201 },
  ].map((turn) => ({ model, count: 1000, atOnce: 100, cpu: 2000, memory: 300, ...turn })),
);
const tasks = [
  { system: 'cadre', times: [11] },
  { system: 'temporal', times: [10] },
].map((turn) => ({ task: 'one', count: 1, atOnce: 1, ...turn }));
/** A run without DBOS. */
const SAVED = {
  machine: { at: '2026-01-02T03:04', cores: 2, model: 'a core', load: 0.1 },
  results: { versions: ['Node 22'], lists, tasks, actions: [{ work: 'a turn', count: 21 }] },
};

test.each([
  '| instant model | 0.20 |',
  '| Cadre with a budget | 500 | 1,000 / 500 / 100 | 0.50 | 2.0 | 300 |',
  '| Restate, lanes | 250 | 250 | 0.25 | 2.0 | 300 |',
])('the tables of the real-work benchmark have the row %s', (row) => {
  const tables = Object.values(tablesOf(SAVED.results)).map((rows) => markdownTable(rows));
  expect(tables.join('\n')).toContain(row);
});

test('a saved run fills the performance page with the billed actions', () => {
  expect(fillPage(PAGE, SAVED)).toContain('| a turn | 21 |');
});

test('a second run replaces the tables of the first', () => {
  const earlier = { ...SAVED, results: { ...SAVED.results, actions: [] } };
  expect(fillPage(fillPage(PAGE, earlier), SAVED)).toBe(fillPage(PAGE, SAVED));
});

test('a page without the marker of a table is refused', () => {
  expect(() => fillPage(PAGE.replace('real-work:actions', ''), SAVED)).toThrow('real-work:actions');
});
