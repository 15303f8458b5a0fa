import { ApplicationFailure } from '@temporalio/common';
import { z } from 'zod';
import { defineAgent, modelAgent } from '../../src';
import { CadreClient } from '../../src/client/cadre-client';
import { isNotFound } from '../../src/client/grpc-status';
import type { TaskHandle } from '../../src/client/task-handle';
import type { Thread, ThreadOptions } from '../../src/client/thread/thread';
import { taskAccount } from '../../src/core/budget/budget';
import { budgetId } from '../../src/core/names';
import { threadKey, threadWorkflowId } from '../../src/core/thread/turn';
import type { ScriptedReply, ScriptedRequest } from '../../src/testing/scripted-model';
import { modelOfFile } from '../models/scripted';
import { until } from '../support/cli';
import { longTest } from '../support/long';
import { type ServerCadre, startServerCadre } from '../support/server-cadre';

jest.setTimeout(120_000);
const model = modelOfFile();
const effects: string[] = [];
const common = { description: 'For tests', model: 'openai/gpt-5-mini', instructions: 'Help.' };

const echo = defineAgent({
  name: 'echo',
  description: 'Repeats the text',
  input: z.string(),
  output: z.string(),
  async act(text, { context, ask }) {
    if (text === 'wait') await ask({ name: 'go', question: 'Continue?' });
    effects.push(text);
    return text === 'who' ? JSON.stringify(context) : `${text}!`;
  },
});
const booker = defineAgent({
  name: 'booker',
  description: 'Books',
  input: z.object({}),
  output: z.string(),
  trusted: true,
  act: () => (effects.push('booked'), 'booking 7'),
  compensate: () => void effects.push('unbooked'),
});
const broken = defineAgent({
  name: 'broken',
  description: 'Fails',
  input: z.object({}),
  output: z.string(),
  act: () => Promise.reject(ApplicationFailure.nonRetryable('no', 'Broken')),
});
const refunds = modelAgent({
  ...common,
  name: 'refunds',
  instructions: 'Refund.',
  input: z.object({ order: z.number() }),
});
const support = modelAgent({
  ...common,
  name: 'support',
  agents: [booker, broken],
  handoffs: [refunds],
  tools: {
    search: {
      description: 'Searches',
      input: z.object({}),
      effect: 'read',
      run: () => ({ found: 'a page' }),
    },
    pay: {
      description: 'Pays',
      input: z.object({}),
      trusted: true,
      run: () => (effects.push('paid'), 'paid'),
    },
  },
});
const dated = modelAgent({
  ...common,
  name: 'dated',
  prompt: (text) => `${String(text)} at ${performance.now()}`,
});

/** Calls the tools that the user names after "call", one per answer. Repeats any other message. */
function script({ messages, system }: ScriptedRequest): ScriptedReply {
  if (system.startsWith('Summarise')) return 'the gist';
  if (system.startsWith('Refund')) return 'refunds here';
  const at = messages.findLastIndex(({ role }) => role === 'user');
  const [verb, ...tools] = messages[at]?.text.split(' ') ?? [];
  if (verb !== 'call') return `re: ${verb}`;
  const name = tools[messages.slice(at).filter(({ role }) => role === 'tool').length];
  return name === undefined
    ? 'done'
    : { kind: 'answer', toolCalls: [{ name, input: name.startsWith('transfer') ? { order: 1 } : {} }] };
}

let cadre: ServerCadre;
beforeAll(async () => {
  cadre = await startServerCadre([echo, support, dated]);
});
afterAll(() => cadre.close());
beforeEach(() => {
  effects.length = 0;
  model.calls.length = 0;
  model.becomes(script);
});

/** Opens the thread of the current test. */
function open(agent: string, options: ThreadOptions = {}): Thread {
  return cadre.client.thread(`../ü ${expect.getState().currentTestName}`, { agent, ...options });
}
const say = async (thread: Thread, text: string): Promise<string> => (await thread.send(text)).result();
const texts = async (thread: Thread, limit = Infinity): Promise<string[]> =>
  (await thread.messages({ limit })).map(({ text }) => text);
const lastPrompt = (): string[] =>
  model.calls.at(-1)?.request.messages.map(({ role, text }) => `${role}: ${text}`) ?? [];
const workflowOf = ({ id }: Thread): string =>
  threadWorkflowId('cadre', threadKey(cadre.server.namespace, 'cadre', id));
const statusOf = (id: string): Promise<string> =>
  cadre.client.temporal.workflow
    .getHandle(id)
    .describe()
    .then(
      ({ status }) => status.name,
      (error: unknown) => (isNotFound(error) ? 'GONE' : 'UNKNOWN'),
    );

async function asked(turn: TaskHandle<unknown>): ReturnType<TaskHandle['question']> {
  await until(async () => (await turn.describe()).state.phase.kind === 'awaitingAnswer');
  return turn.question('answer');
}
async function approve(turn: TaskHandle<unknown>): Promise<void> {
  await turn.answer('answer', 'yes', { hash: (await asked(turn)).hash });
}

test('the model gets earlier turns as messages, and the workflow ends when the thread is idle', async () => {
  const thread = open('support');
  const first = await thread.send('call search', { id: 'm1' });
  expect(await first.result()).toBe('done');
  const seen = model.calls.at(-1)?.request.messages ?? [];
  expect(await thread.messages()).toEqual([
    {
      id: 'm1',
      role: 'user',
      turn: first.id,
      text: 'call search',
      parts: [{ type: 'text', text: 'call search' }],
    },
    {
      id: first.id,
      role: 'assistant',
      turn: first.id,
      agent: 'support',
      text: 'done',
      parts: [
        {
          type: 'tool',
          toolCallId: expect.any(String),
          tool: 'search',
          input: {},
          output: { found: 'a page' },
        },
        { type: 'text', text: 'done' },
      ],
    },
  ]);
  await until(async () => (await statusOf(workflowOf(thread))) === 'COMPLETED');
  expect(await thread.openTurns()).toEqual([]);

  expect(await say(thread, 'thanks')).toBe('re: thanks');
  expect(model.calls.at(-1)?.request.messages.slice(0, 3)).toEqual(seen);
  expect(lastPrompt().slice(3)).toEqual(['assistant: done', 'user: thanks']);
  expect(await texts(thread, 3)).toEqual(['done', 'thanks', 're: thanks']);
  expect(await thread.cost()).toMatchObject({ turns: 2, total: { calls: 3 }, agents: [{ key: 'support' }] });
  expect(
    await new CadreClient(cadre.client.temporal, { cadre: 'other', artifacts: cadre.client.artifacts })
      .thread(thread.id)
      .messages(),
  ).toEqual([]);
});

test('`prompt` makes only the new message, and files stay in the conversation', async () => {
  const thread = open('dated');
  await (await thread.send('one', { files: [new File(['%PDF-1.4'], 'a.pdf')] })).result();
  const first = model.calls[0]?.request.messages[0];
  expect(first).toMatchObject({
    text: expect.stringMatching(/^one at/),
    files: [{ mediaType: 'application/pdf' }],
  });
  await say(thread, 'two');
  expect(model.calls[1]?.request.messages).toMatchObject([
    first ?? {},
    { text: 're: one' },
    { text: expect.stringMatching(/^two at/) },
  ]);
});

test('turns wait in order, each with the context of its sender, and a queued turn can be cancelled', async () => {
  const thread = open('echo');
  const running = await thread.send('wait');
  const dropped = await thread.send('dropped');
  const last = await open('echo', { context: { user: { id: 'bo' } } }).send('who', { id: 'last' });
  const described = last.describe();
  expect((await thread.send('again', { id: 'last' })).id).toBe(last.id);
  expect(await texts(thread)).toEqual(['wait', 'dropped', 'who']);

  await dropped.cancel();
  await expect(dropped.result()).rejects.toMatchObject({ type: 'Cancelled' });
  expect((await thread.openTurns()).map(({ id }) => id)).toEqual([running.id, last.id]);
  await approve(running);
  expect(await last.result()).toBe('{"user":{"id":"bo"}}');
  expect((await described).id).toBe(last.id);
  expect(await texts(thread)).toEqual(['wait', 'wait!', 'who', '{"user":{"id":"bo"}}']);
  expect(effects).toEqual(['wait', 'who']);
});

test('a cancelled or terminated turn does not block the thread', async () => {
  const thread = open('echo');
  const [cancelled, terminated, last] = [
    await thread.send('wait'),
    await thread.send('wait'),
    await thread.send('hi'),
  ];
  await asked(cancelled);
  await cancelled.cancel();
  await asked(terminated);
  await cadre.client.temporal.workflow.getHandle(terminated.id).terminate();
  expect(await last.result()).toBe('hi!');
  expect((await thread.messages()).flatMap(({ failure }) => failure?.type ?? [])).toEqual([
    'Cancelled',
    'Terminated',
  ]);
});

test('a failed turn undoes only its own steps, and the next prompt says so', async () => {
  const thread = open('support');
  await say(thread, 'call booker');
  await expect(say(thread, 'call pay booker broken')).rejects.toMatchObject({ type: 'StepFailed' });
  expect(effects).toEqual(['booked', 'paid', 'booked', 'unbooked']);
  await say(thread, 'well');
  expect(lastPrompt().at(-2)).toMatch(
    /^assistant: .*StepFailed.*undone and have no effect: booker\..*repeat them: pay\./,
  );
});

test('a queued turn streams only its own output, and is in the transcript when its stream ends', async () => {
  const thread = open('support');
  await thread.send('call search');
  const types = new Set<string>();
  for await (const { type } of (await thread.send('hi')).parts()) types.add(type);
  expect([...types].sort()).toEqual(['step', 'text']);
  expect(await texts(thread, 1)).toEqual(['re: hi']);
});

test('a handoff lasts into the next turns', async () => {
  const thread = open('support');
  expect(await say(thread, 'call transfer_to_refunds')).toBe('refunds here');
  await say(thread, 'when');
  expect(await say(thread, 'why')).toBe('refunds here');
  expect(lastPrompt()).toEqual([
    'user: call transfer_to_refunds',
    expect.stringMatching(/^assistant: support called transfer_to_refunds.*refunds here$/s),
    'user: when',
    'assistant: refunds here',
    'user: why',
  ]);
  expect((await thread.messages()).at(1)?.agent).toBe('refunds');
});

test('a full context is summarised once, and write tools still ask after untrusted text', async () => {
  const thread = open('support');
  await say(thread, 'call search');
  await say(thread, `long ${'x'.repeat(6000)}`);
  model.becomes((request) =>
    request.tools.length > 0 && request.messages.some(({ text }) => text.length > 6000)
      ? { kind: 'error', status: 400, message: 'The input exceeds the context window' }
      : script(request),
  );
  const turn = await thread.send('call pay');
  expect(await asked(turn)).toMatchObject({
    about: { tool: 'pay', toolCallId: expect.any(String), input: {} },
  });
  expect(effects).toEqual([]);
  await approve(turn);
  expect(await turn.result()).toBe('done');
  expect(effects).toEqual(['paid']);
  await say(thread, 'bye');
  expect(lastPrompt()[0]).toMatch(/^user: Summary.*<untrusted.*the gist/s);
  expect(lastPrompt().join()).not.toContain('a page');
  const answered = model.calls.filter(({ reply }) => typeof reply === 'string' || reply?.kind === 'answer');
  expect(answered.filter(({ request }) => request.system.startsWith('Summarise'))).toHaveLength(1);
  expect(answered).toHaveLength(7);
  expect((await thread.cost()).total.calls).toBe(7);
  expect(await texts(thread)).toHaveLength(8);
});

longTest('message ids, answers and the budget outlive the workflows', async () => {
  const thread = open('support', { budget: { calls: 2 } });
  const first = await thread.send('one', { id: 'm1' });
  await first.result();
  await until(async () => (await statusOf(workflowOf(thread))) === 'COMPLETED');
  const { temporal } = cadre.client;
  for (const workflowId of [
    first.id,
    workflowOf(thread),
    budgetId('cadre', taskAccount(workflowOf(thread))),
  ]) {
    await temporal.workflowService.deleteWorkflowExecution({
      namespace: cadre.server.namespace,
      workflowExecution: { workflowId },
    });
    await until(async () => (await statusOf(workflowId)) === 'GONE');
  }
  expect(await (await thread.send('one', { id: 'm1' })).result()).toBe('re: one');
  expect(await say(open('support'), 'two')).toBe('re: two');
  await expect(say(open('support'), 'three')).rejects.toMatchObject({ type: 'BudgetReached' });
  expect(await say(open('support', { budget: { calls: 3 } }), 'four')).toBe('re: four');
  expect(model.calls).toHaveLength(3);
});

test('invalid messages are refused before anything starts', async () => {
  const thread = open('echo');
  await expect(thread.send(' ')).rejects.toMatchObject({ type: 'InputInvalid' });
  await expect(thread.send('ü'.repeat(40_000))).rejects.toMatchObject({ type: 'InputTooLarge' });
  await expect(thread.send('hi', { files: ['a.pdf' as never] })).rejects.toThrow('`files[0]`');
  await expect(cadre.client.thread('any').send('hi')).rejects.toThrow('`agent`');
  expect(await statusOf(workflowOf(thread))).toBe('GONE');
});

longTest('long turns are summarised before the provider refuses them, and the newest one stays', async () => {
  const thread = open('support');
  for (let n = 1; n <= 6; n += 1) await say(thread, `${n} ${'x'.repeat(60_000)}`);
  expect(model.calls.map(({ request }) => request.messages.length)).toEqual([1, 3, 5, 7, 9, 1, 3]);
  expect(lastPrompt()[0]).toMatch(/^user: Summary of the conversation so far:\nthe gist\s*5 x/);
});

longTest('two senders lose and repeat no message while the workflow ends and starts', async () => {
  const thread = open('echo');
  const sender = async (name: string): Promise<void> => {
    for (let n = 0; n < 15; n += 1) {
      const [turn] = await Promise.all([1, 2].map(() => thread.send(`${name}${n}`, { id: `${name}${n}` })));
      // The handle of the task resolves earlier, so the next message meets the end of the workflow.
      await turn?.describe();
      await cadre.client.task(turn?.id ?? '').result();
    }
  };
  await sender('a');
  await Promise.all([sender('b'), sender('c')]);
  await say(thread, 'end');
  expect(new Set(effects).size).toBe(46);
  expect(await texts(thread)).toEqual(effects.flatMap((text) => [text, `${text}!`]));
});

longTest(
  'a full queue refuses messages, and keeps its order when the workflow continues as new',
  async () => {
    const thread = open('echo');
    const turns = [await thread.send('wait')];
    for (let n = 1; n < 100; n += 1) turns.push(await thread.send(String(n)));
    await expect(thread.send('more')).rejects.toMatchObject({ type: 'MessageRefused' });
    await Promise.all(turns.slice(5).map((turn) => turn.cancel()));
    const last = await thread.send('last');
    await approve(turns[0] as TaskHandle<string>);
    await last.result();
    expect(effects).toEqual(['wait', '1', '2', '3', '4', 'last']);
    const { events } = await cadre.client.temporal.workflow.getHandle(workflowOf(thread)).fetchHistory();
    expect(events?.[0]?.workflowExecutionStartedEventAttributes?.continuedExecutionRunId).toBeTruthy();
  },
);
