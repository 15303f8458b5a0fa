// `client.evaluate` on a real server.
import { setTimeout as delay } from 'node:timers/promises';
import { ApplicationFailure } from '@temporalio/common';
import { z } from 'zod';
import type { AgentContext } from '../../../src/activities/agent-context';
import { defineTask } from '../../../src/activities/tasks/define-task';
import { step } from '../../../src/activities/tasks/step';
import { failureInfo } from '../../../src/core/errors/failure-info';
import { errorOfRun } from '../../../src/features/batch/client/batch-workflow';
import { retryBatch } from '../../../src/features/batch/client/retry-batch';
import { runEvaluation } from '../../../src/features/evaluation/client/evaluate';
import type { EvaluationOptions } from '../../../src/features/evaluation/client/evaluation-options';
import type { ScorerInput } from '../../../src/features/evaluation/core/judge-task';
import { agent } from '../../support/agents';
import { until } from '../../support/cli';
import { type ServerCadre, startServerCadre } from '../../support/server-cadre';
import { ONE_CALL } from '../../support/usage';

let cadre: ServerCadre;
let paid: string[] = [];
let seen: unknown[] = [];
let wrong = '';

function pay(name: string, { calls }: AgentContext): Promise<unknown> {
  return calls.run({
    kind: 'model',
    name: 'p/m',
    request: name,
    reserves: { tokens: 12, microUsd: 3, calls: 1 },
    run: async () => paid.push(name),
    usageOf: () => ONE_CALL,
  });
}

const upper = agent('upper', async (row, context) => {
  const { text } = row as { text: string };
  seen.push([row, context.goal]);
  await pay(text, context);
  if (text === 'slow') await delay(1000);
  if (text === 'fail') throw ApplicationFailure.nonRetryable('declined', 'Declined');
  return text === wrong ? '?' : text.toUpperCase();
});
const grader = agent('grader', async (given, context) => {
  const { output, expected } = given as ScorerInput;
  await pay(`judge ${String(output)}`, context);
  if (output === 'CRASH') throw ApplicationFailure.nonRetryable('no verdict', 'Declined');
  return output === 'WORDS' ? 'good' : { score: output === expected, reason: JSON.stringify(expected) };
});
const asker = agent(
  'asker',
  async (_given, { ask }) => (await ask({ name: 'good', question: 'Is it good?' })).answer === 'yes',
);
const task = defineTask({
  name: 'upper',
  description: 'Upper case',
  input: z.unknown(),
  plan: (row) => step(upper, row),
});
const lookup = agent('lookup', (row) => (seen.push(row), 'A'), { effect: 'read' });
const common = { description: 'For tests', input: z.unknown() };
const reading = defineTask({ ...common, name: 'reading', plan: (row) => step(lookup, row) });
const coded = defineTask({ ...common, name: 'coded', run: (row, { call }) => call(upper, row) });

beforeAll(async () => {
  cadre = await startServerCadre([upper, grader, asker, lookup], { tasks: [task, reading, coded] });
});
afterAll(() => cadre.close());
beforeEach(() => void ([paid, seen, wrong] = [[], [], '']));

const rowsOf = (texts: string) => texts.split(' ').map((text) => ({ text, Expected: text.toUpperCase() }));
const optionsOf = (texts: string, more: Partial<EvaluationOptions>) => ({
  task: 'upper',
  rows: rowsOf(texts),
  allowWrites: true,
  ...more,
});
const evaluate = (texts: string, more: Partial<EvaluationOptions> = {}) =>
  cadre.client.evaluate(optionsOf(texts, more));
const evaluateAs = (team: string | undefined, texts: string, more: Partial<EvaluationOptions> = {}) =>
  runEvaluation(cadre.client, optionsOf(texts, { atOnce: 1, ...more }), { team, starts() {}, ignored() {} });

test.each<[string, Partial<EvaluationOptions>]>([
  ['In the task "upper", the agent "upper" lacks', {}],
  ['The task "coded" may call any agent', { task: 'coded' }],
  ['In the judge, the agent "grader" lacks', { task: 'reading', scorer: { judge: 'grader' } }],
])('without `allowWrites`, no row runs: %s', async (message, more) => {
  await expect(evaluate('a unwritten', { ...more, allowWrites: false })).rejects.toThrow(message);
  expect([seen, paid]).toEqual([[], []]);
  await evaluate('a unwritten', more);
  expect(seen).toHaveLength(2);
});

test("the workbench's retry of a refused evaluation runs no write", async () => {
  const refusal = 'the agent "upper" lacks';
  await expect(evaluate('a', { id: 'refused', allowWrites: false })).rejects.toThrow(refusal);
  await retryBatch(cadre.client, 'refused');
  const stop = await errorOfRun(cadre.client.temporal, 'refused');
  expect(seen).toEqual([]);
  expect(failureInfo(stop).message).toContain(refusal);
});

test('a task that only reads needs no `allowWrites`', async () => {
  expect(await cadre.client.evaluate({ task: 'reading', rows: rowsOf('a') })).toMatchObject({ score: 1 });
});

test('the agents never see `expected`, a failed row scores 0, and the scores are stored', async () => {
  const result = await evaluate('secret fail', { min: 0.5 });
  expect(JSON.stringify(seen)).not.toMatch(/SECRET|xpected/);
  expect(result).toMatchObject({ score: 0.5, passed: true, failed: 1, usage: [{ calls: 2 }] });
  expect(result.rows).toMatchObject([
    { score: 1, expected: 'SECRET' },
    { score: 0, kind: 'failed', reason: expect.stringContaining('declined') },
  ]);
  expect(await cadre.client.readEvaluation(result.id)).toEqual(result);
});

test('a finished evaluation runs again, and the comparison follows moved rows', async () => {
  wrong = 'a';
  const first = await evaluate('a b c');
  wrong = 'b';
  expect((await evaluate('a b c')).rows.map(({ score }) => score)).toEqual([1, 0, 1]);
  expect((await evaluate('d b a', { compare: first.id })).comparison).toMatchObject({
    better: [{ before: { row: 1 }, after: { row: 3 } }],
    worse: [{ after: { row: 2 } }],
    added: 1,
    removed: 1,
  });
});

test('an id scores the same outputs again, unless the agents have changed', async () => {
  const id = 'scored-again';
  await evaluateAs('one', 'e f', { id });
  const scorer = ({ output }: ScorerInput): number => {
    if (output === 'F') throw new Error('broken');
    return 0.5;
  };
  const again = await evaluateAs('one', 'e f', { id, scorer, min: 0 });
  expect(again).toMatchObject({
    score: 0.25,
    passed: false,
    rows: [{}, { kind: 'unscored', reason: 'broken' }],
  });
  await evaluateAs('one', 'e f', { id });
  expect(await cadre.client.readEvaluation(id)).toMatchObject({ score: 1 });
  await expect(evaluateAs('two', 'e f', { id })).rejects.toThrow('other agents');
  await expect(evaluateAs('one', 'e', { id })).rejects.toThrow('other rows');
  expect(paid).toEqual(['e', 'f']);
});

test('a wrong `compare` or a row without `expected` costs nothing', async () => {
  await expect(evaluate('g', { compare: 'none' })).rejects.toThrow('no finished evaluation "none"');
  await expect(evaluate('', { rows: [...rowsOf('g'), { text: 'h' }] })).rejects.toThrow('Cannot score row 2');
  expect(paid).toEqual([]);
});

test('`expected` names the column of right answers, and a wrong name costs nothing', async () => {
  const rows = [{ text: 'q', 'Best Answer': 'Q' }];
  await expect(evaluate('', { rows, expected: 'Best', scorer: () => true })).rejects.toThrow(
    'no column "Best"',
  );
  expect(await evaluate('', { rows, expected: 'Best Answer' })).toMatchObject({ score: 1 });
  expect(seen).toEqual([[{ text: 'q' }, expect.not.stringContaining('Best')]]);
});

test('a misnamed column of answers causes a warning, because the task gets it', async () => {
  const warnings: string[] = [];
  for (const row of [{ expected_answer: 'S' }, { expected: 'S', 'expected date': 'today' }]) {
    await runEvaluation(cadre.client, optionsOf('', { rows: [{ text: 's', ...row }], scorer: () => true }), {
      team: undefined,
      starts: (start) => void warnings.push(...start.warnings),
      ignored() {},
    });
  }
  expect(warnings).toEqual([expect.stringContaining('The task gets the column "expected_answer"')]);
});

test('a judge counts as cost, and its failure is no pass', async () => {
  const rows = [...rowsOf('fail i crash words'), { text: 'j', expected: { $output: 'data' } }];
  const result = await evaluate('', { rows, scorer: { judge: 'grader' }, min: 0 });
  expect(result).toMatchObject({ passed: false, usage: [{ calls: 9 }], judge: { usage: [{ calls: 4 }] } });
  expect(result.rows).toMatchObject([
    { kind: 'failed' },
    { score: 1, reason: '"I"' },
    { kind: 'unscored', reason: expect.stringContaining('no verdict') },
    { kind: 'unscored', reason: expect.stringContaining('got "good"') },
    { kind: 'scored', score: 0, reason: '{"$output":"data"}' },
  ]);
});

test('the task and the judge share one budget, and a larger one pays nothing twice', async () => {
  const run = (calls: number) =>
    evaluateAs('one', 'k l m', { scorer: { judge: 'grader' }, budget: { calls } });
  await expect(run(2)).rejects.toMatchObject({ type: 'BudgetReached' });
  await expect(run(4)).rejects.toMatchObject({ type: 'BudgetReached' });
  expect(paid).toEqual(['k', 'l', 'm', 'judge K']);
  expect(await run(6)).toMatchObject({ score: 1, usage: [{ calls: 6 }] });
  expect(paid).toHaveLength(6);
});

test.each(['two', undefined])(
  'an unfinished evaluation runs all rows again with the team %s',
  async (team) => {
    const texts = `n${team} o`;
    await expect(evaluateAs('one', texts, { budget: { calls: 1 } })).rejects.toMatchObject({
      type: 'BudgetReached',
    });
    await evaluateAs(team, texts);
    expect(paid).toEqual([`n${team}`, `n${team}`, 'o']);
  },
);

test('an evaluation with a hash of 8 digits continues by its id, and pays for no row again', async () => {
  const id = 'earlier-hash';
  await expect(evaluateAs('7290de0e.live.1', 'old new', { id, budget: { calls: 1 } })).rejects.toMatchObject({
    type: 'BudgetReached',
  });
  expect(await evaluate('old new', { id, budget: { calls: 2 } })).toMatchObject({ id, score: 1 });
  expect(paid).toEqual(['old', 'new']);
});

test('an evaluation continues after its caller has stopped waiting', async () => {
  const stop = new AbortController();
  const scorer = (): Promise<number> => new Promise(() => stop.abort(new Error('interrupted')));
  await expect(evaluate('p q', { scorer, signal: stop.signal })).rejects.toThrow('interrupted');
  expect(await evaluate('p q')).toMatchObject({ score: 1 });
  expect(paid).toHaveLength(2);
});

test('a judge can ask a person', async () => {
  const id = 'asks';
  const result = evaluate('r', { id, scorer: { judge: 'asker' } });
  await until(async () => (await cadre.client.inbox()).length > 0);
  const [item] = await cadre.client.inbox();
  const asked = cadre.client.task(item?.task ?? '');
  await asked.answer('asker', 'yes', { hash: (await asked.question('asker')).hash });
  expect(await result).toMatchObject({ score: 1, passed: true });
});

test('the latency includes the first step', async () => {
  expect((await evaluate('slow')).latency?.median).toBeGreaterThan(900);
});
