// `task.say` on a real server, with a scripted model over HTTP.
import { z } from 'zod';
import type { SaidMessage, SayOptions } from '../../../src/client';
import type { TaskHandle } from '../../../src/assembly/task-handle';
import { idempotencyKey } from '../../../src/core/attempt/envelope';
import { modelAgent } from '../../../src/models/model-agent';
import { StepInbox } from '../../../src/storage/step-inbox';
import type { Script, ScriptedModel, ScriptedReply } from '../../../src/testing/scripted-model';
import { startModel } from '../scripted';
import { agent } from '../../support/agents';
import { until } from '../../support/cli';
import { type ServerCadre, startServerCadre } from '../../support/server-cadre';

const WAIT = 25_000;
const common = {
  description: 'an agent',
  instructions: 'Help.',
  policy: { retry: { initialInterval: 10 }, breaker: { minimumCalls: 1_000_000 } },
};
const tool = { description: 'a tool', input: z.object({}), effect: 'read', run: () => 'found' } as const;
const helper = modelAgent({ name: 'helper', model: 'openai/helper', ...common, input: z.object({}) });
const tools = { look: tool, book: { ...tool, approval: true } };

let model: ScriptedModel;
let cadre: ServerCadre;
beforeAll(async () => {
  model = await startModel();
  cadre = await startServerCadre([
    agent('plain', () => 1),
    modelAgent({ name: 'guide', model: 'openai/guide', ...common, tools, agents: [helper] }),
    modelAgent({ name: 'triage', model: 'openai/triage', ...common, handoffs: [helper] }),
  ]);
});
afterAll(async () => {
  await cadre.close();
  await model.close();
});

let release: () => void;

/** Starts steps whose model gives `replies` in order. The call with the number `held` waits for `release`. */
async function start(
  replies: ScriptedReply[],
  held: number,
  steps: object[] = [{ id: 'one', agent: 'guide' }],
): Promise<TaskHandle> {
  const released = new Promise<void>((resolve) => (release = resolve));
  const script: Script = async () => {
    const number = model.calls.length;
    if (number === held) await released;
    return replies[number - 1] ?? 'unexpected';
  };
  model.calls.length = 0;
  model.becomes(script);
  const task = await cadre.client.startSaga({ name: 'steer', steps: steps as [] });
  await until(() => model.calls.length >= held, WAIT);
  return task;
}

/** Says `text` during the held call, and releases that call when the text is stored. */
async function sayDuringCall(task: TaskHandle, text: string, options: SayOptions = {}): Promise<SaidMessage> {
  const { root } = (await task.describe()).state;
  const { texts } = new StepInbox(cadre.client.artifacts, idempotencyKey({ root, step: 'one', kind: 'act' }));
  const stored = until(async () => (await texts.read()).length > 0, WAIT).then(() => release());
  return (await Promise.all([task.say(text, options), stored]))[0];
}

const calls = (name: string): ScriptedReply => ({ kind: 'answer', toolCalls: [{ name, input: {} }] });

/** Returns the messages of each call after the first message: the text of a user, otherwise the role. */
function conversations(): string[][] {
  return model.calls.map(({ request }) =>
    request.messages.slice(1).map(({ role, text }) => (role === 'user' ? text : role)),
  );
}

test('a text follows the tool results, and a retry pays for no call again', async () => {
  const task = await start(
    [calls('look'), calls('look'), calls('look'), { kind: 'error', status: 500 }, 'done'],
    2,
  );
  expect(await sayDuringCall(task, 'By train', { id: 'a' })).toEqual({
    id: 'a',
    step: 'one',
    status: 'delivered',
    repeated: false,
  });
  expect(await task.result()).toEqual({ one: 'done' });
  const round = ['assistant', 'tool'];
  const last = [...round, ...round, 'By train', ...round];
  expect(conversations()).toEqual([[], round, [...round, ...round, 'By train'], last, last]);
  expect((await task.describe()).state.steps['one']).toMatchObject({
    decisions: { value: [{ type: 'steered', rationale: 'The caller said: By train' }] },
  });
  expect(await task.say('Other', { id: 'a' })).toMatchObject({ status: 'delivered', repeated: true });
  await expect(task.say('Late')).rejects.toMatchObject({
    type: 'MessageRefused',
    message: expect.stringContaining('has ended'),
  });
});

test('the model answers once more if a text arrives during its last call', async () => {
  const task = await start(['first', 'second'], 1);
  await sayDuringCall(task, 'Shorter');
  expect(await task.result()).toEqual({ one: 'second' });
  expect(conversations()).toEqual([[], ['assistant', 'Shorter']]);
});

test('a text waits while the step asks, counts once, and follows the recorded calls', async () => {
  const task = await start([calls('look'), calls('book'), 'done'], 0);
  await until(async () => (await task.describe()).state.steps['one']?.kind === 'asking', WAIT);
  const said = await Promise.all([1, 2].map(() => task.say('Window seat', { id: 'a' })));
  expect(said).toMatchObject([{ status: 'queued' }, { status: 'queued' }]);
  await task.answer('one', 'yes', { hash: (await task.question('one')).hash });
  expect(await task.result()).toEqual({ one: 'done' });
  expect(conversations().slice(2)).toEqual([['assistant', 'tool', 'assistant', 'tool', 'Window seat']]);
});

test('a text goes to the caller of a running delegate', async () => {
  const task = await start([calls('helper'), 'helped', 'done'], 2);
  expect(await sayDuringCall(task, 'Hurry')).toMatchObject({ step: 'one' });
  expect(await task.result()).toEqual({ one: 'done' });
  expect(conversations()).toEqual([[], [], ['assistant', 'tool', 'Hurry']]);
});

test('a text is refused if the agent hands off before it reads it', async () => {
  const replies: ScriptedReply[] = [];
  const task = await start(replies, 1, [{ id: 'one', agent: 'triage' }]);
  replies.push(calls(model.calls[0]?.request.tools[0]?.name ?? ''), 'done');
  await expect(sayDuringCall(task, 'Wait')).rejects.toMatchObject({ type: 'MessageRefused' });
  expect(await task.result()).toEqual({ one: 'done' });
  expect(JSON.stringify(model.calls)).not.toContain('Wait');
});

test('with several model agents a text needs a step, and a step that has not started gets it first', async () => {
  const steps = [
    { id: 'gate', agent: 'plain', approval: {} },
    ...['a', 'b'].map((id) => ({ id, agent: 'guide', needs: ['gate'] })),
  ];
  const task = await start(['done', 'done'], 0, steps);
  await expect(task.say('Hello')).rejects.toMatchObject({
    type: 'InputInvalid',
    message: expect.stringContaining('a, b'),
  });
  for (const step of ['gate', 'none'])
    await expect(task.say('Hello', { step })).rejects.toMatchObject({ type: 'MessageRefused' });
  for (const text of [' ', 'x'.repeat(10_001)])
    await expect(task.say(text, { step: 'a' })).rejects.toMatchObject({ type: 'InputInvalid' });
  expect(await task.say('Hello', { step: 'b' })).toMatchObject({ status: 'queued' });
  await until(async () => (await task.describe()).state.steps['gate']?.kind === 'awaitingApproval', WAIT);
  await task.answer('gate', 'yes', { hash: (await task.question('gate')).hash });
  await task.result();
  expect(
    model.calls
      .map(({ request }) => request.messages[0]?.text.endsWith('\n\nHello'))
      .sort((a, b) => Number(a) - Number(b)),
  ).toEqual([false, true]);
});

test('an unsteered step reads once per model call and once at its end, and writes nothing', async () => {
  const spies = (['recall', 'record'] as const).map((method) => jest.spyOn(cadre.client.artifacts, method));
  await (await start([calls('look'), 'done'], 0)).result();
  const counts = spies.map(({ mock }) => mock.calls.filter(([name]) => name.startsWith('steering/')).length);
  for (const spy of spies) spy.mockRestore();
  expect(counts).toEqual([3, 0]);
});

test('a cancellation aborts the running model call', async () => {
  const task = await start([{ kind: 'answer', text: 'A long answer', cut: { after: 10, how: 'hang' } }], 0);
  await until(() => model.calls.length === 1, WAIT);
  await task.cancel();
  await expect(task.result()).rejects.toMatchObject({ type: 'Cancelled' });
  await until(() => model.calls[0]?.endedAt !== undefined, WAIT);
  expect(model.calls).toMatchObject([{ answered: false }]);
});
