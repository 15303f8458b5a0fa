// Scorers, statistics and comparisons of evaluations, without a server.
import { sourceOf, formatOf } from '../../../../src/features/batch/client/given-rows';
import {
  type BuiltInScorer,
  builtInScorer,
  findUnknownField,
} from '../../../../src/features/evaluation/client/built-in-scorers';
import {
  type Case,
  keyOf,
  requireExpected,
  withoutExpected,
} from '../../../../src/features/evaluation/client/cases';
import { compareEvaluations } from '../../../../src/features/evaluation/client/compare-evaluations';
import {
  type EvaluationOptions,
  batchOptionsOf,
} from '../../../../src/features/evaluation/client/evaluation-options';
import type { Evaluation, ScoredRow } from '../../../../src/features/evaluation/client/read-evaluation';
import { scoreOf } from '../../../../src/features/evaluation/client/score-of';
import { summarize } from '../../../../src/features/evaluation/client/summarize';
import { NO_STORE } from '../../../../src/storage/store-file';
import { TemporaryFolder } from '../../../support/temporary-folder';

const folder = new TemporaryFolder();
afterAll(() => folder.remove());

/** `given`: the text of a CSV file, or JSON rows. */
async function read(given: string | unknown[], column?: string) {
  const cases: Case[] = [];
  const rows = typeof given === 'string' ? folder.write('cases.csv', given) : given;
  const source = withoutExpected(await sourceOf({ rows }, NO_STORE), cases, column);
  const inputs: unknown[] = [];
  for await (const row of source.rows) inputs.push(row);
  return { cases, inputs, format: formatOf(source) };
}

async function scoreFirst(scorer: BuiltInScorer, given: string | unknown[], output: unknown) {
  const { cases, format } = await read(given);
  const score = builtInScorer(scorer, cases[0] as Case, format, 'line 2');
  return scoreOf(() => score(output));
}

const scored = (score: number, more: Partial<ScoredRow> = {}): ScoredRow => ({
  row: 1,
  key: 'a',
  kind: 'scored',
  score,
  preview: { input: '' },
  milliseconds: 0,
  ...more,
});

test.each(['expected', 'EXPECTED', ' Expected ', 'Expected.team'])(
  'the column %j is no input',
  async (name) => {
    const { inputs, cases } = await read(`\uFEFFtext;${name};expected date\r\na;b;c\r\n`);
    expect(inputs).toEqual([{ text: 'a', 'expected date': 'c' }]);
    expect(cases[0]?.expected).toEqual(name.includes('.') ? { team: 'b' } : 'b');
  },
);

test.each([
  ['best answer', 'Best Answer', 'b'],
  ['v1.0', 'v1.0', 'b'],
  ['gold', 'gold.team', { team: 'b' }],
])('the name %j selects the column %j', async (name, column, expected) => {
  const { inputs, cases } = await read(`text,${column},expected\na,b,c\n`, name);
  expect([inputs, cases[0]?.expected]).toEqual([[{ text: 'a', expected: 'c' }], expected]);
});

test('a missing column of right answers is refused with the names of all columns', async () => {
  const { cases } = await read('text,gold\na,b\n', 'glod');
  expect(() => requireExpected(cases, 'glod', ['text', 'gold'])).toThrow(/"glod".*: text, gold.*--expected/);
});

test.each(['expected,Expected', 'expected.a,expected'])(
  'the columns %s are refused together',
  async (names) => {
    await expect(read(`text,${names}\na,b,c`)).rejects.toThrow('give the expected value in line 2');
  },
);

test.each<[string, unknown, number]>([
  [' billing ', 'billing', 1],
  ['Billing', 'billing', 0],
  ['007', '7', 0],
  ['1.234,50', 1234.5, 1],
  ['(3)', -3, 1],
  ['', 0, 0],
  ['', false, 0],
  ['', null, 1],
  ['', [], 0],
  ['x', null, 0],
  ['WAHR', true, 1],
  ['no', true, 0],
  ['22.11.2026', '2026-11-22', 1],
  ['{"b": 1, "a": [2]}', { a: [2], b: 1 }, 1],
  ['{"a": 1}', { a: 1, b: 2 }, 0],
])('the cell %j and the output %j score %d', async (cell, output, score) => {
  const csv = `text,expected\na,"${cell.replaceAll('"', '""')}"`;
  expect(await scoreFirst('exact', csv, output)).toMatchObject({ kind: 'scored', score });
});

test('the column decides a number with two meanings, and otherwise the row is unscored', async () => {
  expect(await scoreFirst('exact', 'text;expected\na;1.234\nb;2,5', 1234)).toMatchObject({ score: 1 });
  expect(await scoreFirst('exact', 'text;expected\na;1.234\nb;2,5', 1.234)).toMatchObject({ score: 0 });
  expect(await scoreFirst('exact', 'text;expected\na;1.234', 1234)).toMatchObject({ kind: 'unscored' });
});

test('JSON is compared without conversion', async () => {
  expect(await scoreFirst('exact', [{ expected: '1' }], 1)).toMatchObject({ score: 0 });
  expect(await scoreFirst('exact', [{ Expected: null }], null)).toMatchObject({ score: 1 });
});

test('fields score their share, and the reason names the wrong ones', async () => {
  const output = { team: 'a', dueDays: 3, address: { city: 'Oslo' } };
  const csv = 'text,expected.Team,expected.Due Days,expected.address.city,expected.tax\nx,a,3,Oslo,1';
  expect(await scoreFirst('fields', csv, output)).toEqual({
    kind: 'scored',
    score: 0.75,
    reason: 'wrong: tax',
  });
  expect(await scoreFirst('exact', csv, output)).toMatchObject({ score: 0 });
  expect(await scoreFirst({ fields: ['team', 'tax'] }, csv, output)).toMatchObject({ score: 0.5 });
  expect(await scoreFirst({ fields: ['team'] }, 'text,expected\nx,a', output)).toMatchObject({ score: 1 });
  expect((await scoreFirst('exact', 'text,expected\nx,a', output)).reason).toContain('--field');
});

test('a field is unknown only if no result has it', () => {
  const outputs = [{ team: 'a' }, { team: 'b', address: { city: null } }];
  expect(findUnknownField(['Team', 'address.city'], outputs)).toBeUndefined();
  expect(findUnknownField(['team', 'address.town'], outputs)).toBe(
    'No result has the field "address.town". Choose from: team, address',
  );
  expect(findUnknownField(['team'], ['billing'])).toContain('The results have no fields');
});

test.each<[BuiltInScorer, object, string]>([
  ['exact', { text: 'a' }, 'no right answer'],
  ['fields', { expected: {} }, 'has no fields'],
  ['fields', { expected: 'a' }, 'must be a JSON object'],
  [{ fields: ['taem'] }, { expected: { team: 'a' } }, 'no field "taem"'],
])('the scorer %j refuses the row %j', async (scorer, row, message) => {
  await expect(scoreFirst(scorer, [row], {})).rejects.toThrow(message);
});

test.each([undefined, null, 'true', '1', 1.1, -1, Number.NaN, {}, { score: '1' }, [1]])(
  'the verdict %j leaves the row unscored',
  async (verdict) => {
    expect(await scoreOf(() => verdict)).toMatchObject({ kind: 'unscored', score: 0 });
  },
);

test.each([
  { min: 90 },
  { min: Number.NaN },
  { scorer: 'fuzzy' },
  { scorer: { fields: [] } },
  { scorer: null },
])('the options %j are refused', (options) => {
  expect(() => batchOptionsOf({ task: 'a', rows: [], ...options } as EvaluationOptions)).toThrow('Expected');
});

test("the interval is Wilson's, and the latency leaves out failed rows", () => {
  const rows = Array.from({ length: 9 }, (_, index) => scored(1, { milliseconds: 9 - index }));
  expect(summarize([...rows, scored(0, { kind: 'failed', milliseconds: 99 })], 0.9)).toMatchObject({
    score: 0.9,
    passed: true,
    interval: [expect.closeTo(0.5958, 3), expect.closeTo(0.9821, 3)],
    latency: { median: 5, p95: 9, max: 9 },
  });
});

test('an unscored row never passes, and a failed row passes only with a minimum', () => {
  expect(summarize([scored(1), scored(0, { kind: 'unscored' })], 0).passed).toBe(false);
  expect(summarize([scored(1), scored(0, { kind: 'failed' })], undefined).passed).toBe(false);
  expect(summarize([scored(1), scored(0)], 0.51).passed).toBe(false);
  expect(
    summarize(
      Array.from({ length: 10 }, () => scored(0.1)),
      0.1,
    ).passed,
  ).toBe(true);
});

test('a row keeps its key if the file changes its format or its columns move', () => {
  expect(keyOf({ 'column 1': '0', 'Due Days': '3', text: 'a' })).toBe(keyOf({ text: 'a', dueDays: 3 }));
  expect(keyOf({ text: 'a' })).not.toBe(keyOf({ text: 'A' }));
});

test('repeated rows that only change places are the same', () => {
  const earlier = {
    rows: [scored(1), scored(0), scored(0), scored(1, { key: 'gone' })],
  } as unknown as Evaluation;
  const rows = [scored(0), scored(1), scored(1, { row: 3 }), scored(0, { key: 'new' })];
  expect(compareEvaluations(earlier, rows)).toMatchObject({
    better: [{ after: { row: 3 } }],
    worse: [],
    same: 2,
    added: 1,
    removed: 1,
  });
});
