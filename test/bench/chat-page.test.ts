import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fillPage } from '../../bench/chat/page';
import { tablesOf } from '../../bench/chat/tables';
import { markdownTable } from '../../bench/measure';

const PAGE = readFileSync(join(__dirname, '..', '..', 'docs', 'performance.md'), 'utf8');
const TURN = { firstText: 100, delay: 50, end: 20 };

function makeSample(turns: number, cpu: Record<string, number>): object {
  const result = Array.from({ length: turns }, () => TURN);
  return { result, cpu, used: { statements: 200, 'lasting.diskBytes': 60_000 } };
}

const cadre = {
  name: 'cadre',
  title: 'Cadre',
  one: [100, 300, 2000].map((worker) => makeSample(1, { web: 200, worker })),
  many: [makeSample(2, { web: 200, worker: 400 })],
  firstTexts: [100],
  trips: { before: 17.8, after: 9.14 },
  historyBytes: 18_000,
  reads: { sidebar: { statements: 7, calls: 0 }, chat: { statements: 12, calls: 1 } },
};
const dbos = {
  name: 'dbos',
  title: 'DBOS',
  one: [makeSample(1, { web: 1000 })],
  many: [makeSample(2, { web: 400 })],
  firstTexts: [80],
  trips: { before: 42, after: 23 },
};
const SAVED = {
  machine: { at: '2026-01-02T03:04', cores: 2, model: 'a core', load: 0.1 },
  results: { sizes: { chats: 2, sidebar: 100 }, versions: ['Node 24'], systems: [cadre, dbos] },
};

test.each([
  '| CPU ms, worker | 300 | - |',
  '| round trips in sequence after the last piece | 9.1 | 23 |',
  '| a sidebar page of 100 chats | 7 | 0 |',
])('the tables of the chat benchmark have the row %s', (row) => {
  const tables = Object.values(tablesOf(SAVED.results)).map((rows) => markdownTable(rows));
  expect(tables.join('\n')).toContain(row);
});

test.each([
  '| CPU per turn, one chat | 0.50 |',
  '| CPU per turn, 2 at once | 1.50 |',
  '| tables and indexes without live output, KB | 30 | 30 |',
  "| Temporal's history, KB | 9.0 | - |",
])('a saved run of the chat benchmark fills the performance page with %s', (row) => {
  expect(fillPage(PAGE, SAVED)).toContain(row);
});
