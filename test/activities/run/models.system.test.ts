import { setTimeout as delay } from 'node:timers/promises';
import { z } from 'zod';
import { defineAgent } from '../../../src/activities/define-agent';
import { modelAgent } from '../../../src/models/model-agent';
import type { ScriptedToolCall } from '../../../src/testing/scripted-model';
import { modelOfFile } from '../../models/scripted';
import { agent } from '../../support/agents';
import { book, broken, echo, hang, safe, stepIs, useStage, world } from './stage';

const model = modelOfFile();
const tools = {
  pay: {
    description: 'Pays',
    input: z.object({}),
    trusted: true,
    run: () => delay(50).then(() => world.log.push('pay')),
  },
  read: { description: 'Reads', input: z.object({}), effect: 'read' as const, run: () => 'a web page' },
};
const common = (name: string) => ({
  name,
  description: `The ${name}`,
  instructions: name,
  model: 'openai/gpt-6-luna',
  tools,
});
const cents = defineAgent({
  name: 'cents',
  description: 'Converts euros',
  input: z.object({ euros: z.number().transform((euros) => euros * 100) }),
  output: z.number(),
  act: ({ euros }) => euros,
});
const clerk = modelAgent(common('clerk'));
const boss = modelAgent({ ...common('boss'), agents: [book, broken, cents, clerk, echo, safe] });
const patient = modelAgent({ ...common('patient'), agents: [{ agent: broken, onFailure: 'return' }] });
const triage = modelAgent({ ...common('triage'), output: z.object({ own: z.string() }), handoffs: [clerk] });
const archive = agent('archive', (input, context) => broken.act(input, context), {
  trusted: true,
  skills: ['search'],
});
const web = agent('web', () => 'a web page', { skills: ['search'] });
const desk = agent('desk', (input, { call }) => call(broken, input), { trusted: true });
const buyer = modelAgent({
  ...common('buyer'),
  agents: [archive, { agent: desk, onFailure: 'return' }, { agent: clerk, trusted: undefined as never }],
});
const middle = agent('middle', (input, { call }) => call(hang, input));
const captain = modelAgent({ ...common('captain'), agents: [book, hang, middle] });
const { start, end, run } = useStage({ agents: [captain, buyer, web, boss, patient, triage] });

const use = (name: string, input?: unknown): ScriptedToolCall => ({
  name,
  input: input === undefined ? {} : { input },
});

/** Each agent makes the tool calls of its turns, and then answers with all that it has read. */
function script(turns: Record<string, ScriptedToolCall[][]>): void {
  model.calls.length = 0;
  model.becomes(({ system, turn, messages }) => {
    const toolCalls = turns[system.split('\n')[0] ?? '']?.[turn - 1];
    return toolCalls ? { kind: 'answer', toolCalls } : messages.map(({ text }) => text).join('\n');
  });
}

test('the third specialist fails, and the bookings of the other two are undone', async () => {
  script({ boss: [[use('book', 'flight')], [use('book', 'hotel')], [use('broken', 'car')]] });
  expect(await run(({ call }) => call(boss, 'trip'))).toMatchObject({
    details: { failed: { step: 'boss.broken' } },
  });
  expect(world.log).toEqual(['flight', 'hotel', 'undo car', 'undo hotel', 'undo flight']);
  expect(model.calls).toHaveLength(3);
});

test('neighbouring delegates suspend the caller once, after the write before them', async () => {
  script({ boss: [[use('pay'), use('book', 'flight'), { name: 'cents', input: { euros: 12 } }]] });
  const task = await start(({ call }) => call(boss, 'trip'));
  expect(await end(task)).toMatch(/flight done[^]*\n1200\n/);
  expect(world.log).toEqual(['pay', 'flight']);
  expect(model.calls).toHaveLength(2);
  const suspensions = [];
  for await (const event of task.events())
    if (event.type === 'stepSuspended' && event.step === 'boss') suspensions.push(event.calls.length);
  expect(suspensions).toEqual([2]);
});

test('a failure can return to the model, and its step is undone', async () => {
  script({ patient: [[use('broken', 'car')]] });
  expect(await run(({ call }) => call(patient, 'trip'))).toContain('sold out');
  expect(world.log).toEqual(['undo car']);
});

test.each([
  ['a delegate', 'hang', 'captain.hang'],
  ["the call of a delegate's code", 'middle', 'captain.middle.hang'],
])('a model reads that a person has stopped %s, and has no open work from it', async (_title, name, step) => {
  script({ captain: [[use('book', 'room'), use(name, 'boat')]] });
  const task = await start(({ call }) => call(captain, 'trip'));
  await stepIs(task, step, 'scheduled');
  await stepIs(task, 'captain.book', 'completed');
  await task.cancel({ step });
  expect(await end(task)).toMatch(
    /room done[^]*A person stopped this call[^]*undone and have no effect: hang/,
  );
  expect([world.log, model.calls.length]).toEqual([['room', 'undo boat'], 2]);
});

test('a handoff passes on the conversation, and returns the output of the other agent', async () => {
  script({ triage: [[use('read')], [use('transfer_to_clerk')]] });
  expect(await run(({ call }) => call(triage, 'my lamp'))).toMatch(/my lamp[^]*a web page[^]*handed to you/);
  expect(model.calls).toHaveLength(3);
});

test('a specialist writes without approval after trusted results', async () => {
  script({ boss: [[use('safe', 1)], [use('clerk', 'go')]], clerk: [[use('pay')]] });
  await run(({ call }) => call(boss, 'trip'));
  expect(world.log).toEqual(['pay']);
});

test.each([
  ['another specialist', use('echo', 1), 'yes', ['pay']],
  ['a tool', use('read'), 'no', []],
])(
  'a write tool asks for approval after the caller has read the result of %s',
  async (_title, first, answer, log) => {
    script({ boss: [[first], [use('clerk', 'go')]], clerk: [[use('pay')]] });
    const task = await start(({ call }) => call(boss, 'trip'));
    await stepIs(task, 'boss.clerk', 'asking');
    expect(world.log).toEqual([]);
    await task.answer('boss.clerk', answer, { hash: (await task.question('boss.clerk')).hash });
    expect(await end(task)).toEqual(expect.any(String));
    expect(world.log).toEqual(log);
  },
);

test.each([
  ['an untrusted agent replaced a trusted one', [[use('archive', 1)], [use('pay')]], 'buyer', []],
  ['a trusted agent passed on an untrusted failure', [[use('desk', 1)], [use('pay')]], 'buyer', ['undo 1']],
  ['`trusted` of the delegate is undefined', [[use('read')], [use('clerk', 'go')]], 'buyer.clerk', []],
])('a write tool asks for approval if %s', async (_title, turns, step, log) => {
  script({ buyer: turns, clerk: [[use('pay')]] });
  const task = await start(({ call }) => call(buyer, 'lamp'));
  await Promise.race([stepIs(task, step, 'asking'), task.result()]);
  expect(world.log).toEqual(log);
  await task.answer(step, 'no', { hash: (await task.question(step)).hash });
  await end(task);
});
