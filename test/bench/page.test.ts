import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fillPage } from '../../bench/real-work/page';

const PAGE = readFileSync(join(__dirname, '..', '..', 'docs', 'performance.md'), 'utf8');

const lists = ['instant', 'slow'].flatMap((model) =>
  [
    { system: 'alone', way: 'loop', seconds: 1 },
    { system: 'cadre', way: 'budget', seconds: 1, files: 2 },
    { system: 'cadre', way: 'budget', seconds: 3, files: 2 },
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
  results: { versions: ['Node 22'], lists, tasks, actions: [{ variant: '', count: 21 }] },
};

test.each([
  '| Cadre with a budget | 500 | 1,000 / 333 | 0.50 | 2.0 | 300 |',
  '| Restate, lanes | 250 | 250 | 0.25 | 2.0 | 300 |',
  '| the same, relative to Restate | 2.00 | over 1 | yes |',
  '| the same, relative to DBOS | - | over 1 | not measured |',
  '| the same in a bucket: writes per row | 0.20 | at most 0.2 | **no** |',
  'files per row | 0.002 | under 0.01 | yes |',
  'Temporal by hand | 1.10 | at most 1.2 | yes |',
  'billed actions | 21 | at most 20 | **no** |',
])('a saved run fills the performance page with %s', (row) => {
  expect(fillPage(PAGE, SAVED)).toContain(row);
});

test('a second run replaces the tables of the first', () => {
  const earlier = { ...SAVED, results: { ...SAVED.results, actions: [] } };
  expect(fillPage(fillPage(PAGE, earlier), SAVED)).toBe(fillPage(PAGE, SAVED));
});

test('a page without the marker of a table is refused', () => {
  expect(() => fillPage(PAGE.replace('real-work:tasks', ''), SAVED)).toThrow('real-work:tasks');
});
