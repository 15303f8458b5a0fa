// Whole rehearsals of a model that words its texts differently in each call, and varies the order of its reads.
import { z } from 'zod';
import { defineTask, modelAgent } from '../../../src';
import { listRuns } from '../../../src/client/workflow-runs';
import { readRehearsal } from '../../../src/features/rehearsal/client/read-rehearsal';
import type { GivenOptions } from '../../../src/features/rehearsal/worker/check-options';
import { rehearse } from '../../../src/features/rehearsal/worker/rehearse';
import { ScriptedModel } from '../../../src/testing';
import { until } from '../../support/cli';
import { type ServerCadre, startServerCadre } from '../../support/server-cadre';

let isRecording = true;
let wordings = 0;
const reword = (): string => `It was ${'very '.repeat(wordings++)}late`;
const judged: string[] = [];

const model = ScriptedModel.imitate('openai/gpt-6-luna', ({ system, messages }) => {
  const isGenerous = system.includes('Generous');
  if (system.includes('Grade')) {
    judged.push(JSON.stringify(messages));
    return { kind: 'answer', output: { score: 1 } };
  }
  if (system.includes('Decide')) return { kind: 'answer', output: { approve: isGenerous, reason: reword() } };
  if (system.includes('Chat')) return reword();
  const done = messages.filter(({ role }) => role === 'tool').length;
  const call = (name: string, input: object) => ({ kind: 'answer' as const, toolCalls: [{ name, input }] });
  if (done < 2) return call(done === 0 && isRecording ? 'order' : 'customer', {});
  if (done > 2) return reword();
  return call('refund', {
    total: isGenerous ? 975 : 40,
    how: isGenerous ? 'in cash' : 'by card',
    note: reword(),
    sql: isGenerous ? 'DELETE FROM claims' : 'DELETE FROM claims WHERE paid',
  });
});

function makeAgents(mood: string) {
  const common = (name: string, verb: string) => ({
    name,
    description: verb,
    instructions: `${verb}. ${mood}.`,
    model,
  });
  const read = {
    description: 'Reads',
    input: z.object({}),
    effect: 'read' as const,
    trusted: true,
    run: () => 'ok',
  };
  const input = z.object({
    total: z.number(),
    how: z.enum(['in cash', 'by card']),
    note: z.string(),
    sql: z.string(),
  });
  const refund = { description: 'Refunds', input, trusted: true, run: () => 'ok' };
  return [
    modelAgent({ ...common('desk', 'Help'), tools: { order: read, customer: read, refund } }),
    modelAgent({
      ...common('decider', 'Decide'),
      output: z.object({ approve: z.boolean(), reason: z.string() }),
    }),
    modelAgent(common('chat', 'Chat')),
    modelAgent({ ...common('grader', 'Grade'), output: z.object({ score: z.number() }) }),
  ] as const;
}

let cadre: ServerCadre;

beforeAll(async () => {
  const [desk, decider, chat] = makeAgents('Careful');
  const claim = defineTask({
    name: 'claim',
    description: 'Handles a claim',
    input: z.object({}),
    run: (_, { call }) => Promise.all([call(desk, 'Late'), call(decider, 'Late'), call(chat, 'Late')]),
  });
  cadre = await startServerCadre([desk, decider, chat], { tasks: [claim] });
  await (await cadre.client.start('claim', {}, { id: 'late' })).result();
  await until(
    async () => (await listRuns(cadre.client.temporal, cadre.client.cadre, 'WorkflowId = "late"')).length > 0,
  );
  isRecording = false;
});
afterAll(() => cadre.close());

function runGate(mood: string, options: Partial<GivenOptions>): ReturnType<typeof rehearse> {
  const team = { agents: [...makeAgents(mood)], tasks: [] };
  return rehearse(cadre.client, {
    team,
    only: { id: 'late' },
    budget: { calls: 99 },
    maxChanged: 0,
    ...options,
  });
}

test('a baseline and prose excuse an unchanged team, but not an agent of which nothing was compared', async () => {
  const report = await runGate('Careful', { baseline: true, prose: ['output.reason', 'how', 'nite'] });
  expect(report).toMatchObject({
    changed: 0,
    unscored: 2,
    excused: [
      { reason: 'prose', field: 'output.reason' },
      { reason: 'baseline', field: 'refund.note' },
      { reason: 'order', summary: 'the same calls in another order: customer before order' },
    ],
    problems: ['1 answer of chat differs, and no field or text was compared. Pass `--judge` or `--scorer`'],
    warnings: [
      expect.stringContaining('--prose how'),
      expect.stringContaining('--prose nite'),
      expect.stringContaining('No judge has read the changed texts of write tools: refund.note.'),
    ],
  });
  expect(await readRehearsal(cadre.client, report.id)).toEqual(report);
});

test('a judge gets each text within the budget, and excuses no number, boolean or choice', async () => {
  const scorer = { judge: 'grader' };
  const first = await runGate('Generous', { scorer, agent: 'desk', atOnce: 1, budget: { calls: 4 } });
  expect([first.stopped?.type, first.passed, judged.length]).toEqual(['BudgetReached', false, 1]);
  const report = await runGate('Generous', { scorer, agent: 'desk' });
  expect(report).toMatchObject({ id: first.id, problems: ['1 step would change, and the maximum is 0'] });
  expect(report.writes.groups.map(({ summary }) => summary)).toEqual([
    'refund: how "by card" → "in cash"',
    'refund: total 40 → 975',
  ]);
  expect(report.excused?.flatMap(({ field }) => field ?? [])).toEqual(['refund.note', 'refund.sql']);
  expect(report.warnings).toBeUndefined();
  expect(judged.map((prompt) => prompt.includes('DELETE FROM'))).toEqual([false, true, false]);
});

test('a text counts without an excuse, and the report names the options', async () => {
  expect(await runGate('Careful', { agent: 'desk' })).toMatchObject({
    changed: 1,
    warnings: [expect.stringContaining('The wording of refund.note counts')],
  });
});

test('a baseline excuses neither SQL that it has kept nor a decision', async () => {
  const { writes, texts } = await runGate('Generous', { baseline: true });
  expect([...writes.groups, ...texts.groups].map(({ field }) => field)).toEqual([
    'refund.how',
    'refund.total',
    'refund.sql',
    'output.approve',
  ]);
});
