import { asyncLocalStorage } from '@temporalio/activity';
import { ApplicationFailure } from '@temporalio/common';
import { z } from 'zod';
import { type EndEvent, type QuestionEvent, defineAgent, modelAgent } from '../../../src';
import { CadreClient } from '../../../src/assembly/cadre-client';
import { isNotFound } from '../../../src/client/connection/grpc-status';
import type { TaskHandle } from '../../../src/assembly/task-handle';
import type { Thread, ThreadOptions } from '../../../src/features/thread/client/thread';
import { taskAccount } from '../../../src/core/budget/budget';
import { shortfallFix } from '../../../src/core/budget/format';
import { budgetId } from '../../../src/core/naming/names';
import { nextTurnWorkflowId, threadKey, threadWorkflowId } from '../../../src/core/thread/turn';
import { STORE_ID_RECORD, ensureStoreId } from '../../../src/storage/store-id';
import { FileArtifactStore } from '../../../src/storage/artifact-store';
import type { ScriptedReply, ScriptedRequest } from '../../../src/testing/scripted-model';
import { modelOfFile } from '../../models/scripted';
import { until } from '../../support/cli';
import { longTest } from '../../support/long-test';
import { type ServerCadre, startServerCadre } from '../../support/server-cadre';
import { rounds } from '../../support/size';
import { TemporaryFolder } from '../../support/temporary-folder';

const model = modelOfFile();
const folder = new TemporaryFolder();
const hooked: (QuestionEvent | EndEvent)[] = [];
const effects: string[] = [];
const common = { description: 'For tests', model: 'openai/gpt-6-luna', instructions: 'Help.' };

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
const careful = modelAgent({ ...common, name: 'careful', agents: [{ agent: booker, approval: true }] });
const dated = modelAgent({
  ...common,
  name: 'dated',
  prompt: (text) => `${String(text)} at ${performance.now()}`,
});
const masked = modelAgent({
  ...common,
  name: 'masked',
  input: z.string().transform((text) => text.replaceAll(/\d/g, '*')),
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
  const hook = (event: QuestionEvent | EndEvent): number => hooked.push(event);
  cadre = await startServerCadre([echo, support, careful, dated, masked], {
    onQuestion: hook,
    onEnd: hook,
    // The server normally delays the deletion of a workflow that has just ended by up to a minute.
    settings: [
      { key: 'history.transferProcessorEnsureCloseBeforeDelete', value: false },
      { key: 'history.transferProcessorUpdateAckInterval', value: '1s' },
    ],
    leadership: 'elected',
  });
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
const starterOf = ({ id }: Thread): string =>
  nextTurnWorkflowId('cadre', threadKey(cadre.server.namespace, 'cadre', id));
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

test('the model gets earlier turns as messages, and an idle thread needs no other workflow', async () => {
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
  expect(await Promise.all([workflowOf(thread), starterOf(thread)].map(statusOf))).toEqual(['GONE', 'GONE']);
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

longTest('`prompt` makes only the new message, and files stay in the conversation', async () => {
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

longTest('a cancelled or terminated turn does not block the thread', async () => {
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

test('the next prompt says which call a person has refused', async () => {
  const thread = open('careful');
  const turn = await thread.send('call booker');
  for await (const part of turn.parts())
    if (part.type === 'question') await turn.answer(part.step, 'no', { hash: part.hash });
  await say(thread, 'well');
  expect(effects).toEqual([]);
  expect(lastPrompt().at(-2)).toContain('A person refused these calls: booker.');
});

longTest(
  'a queued turn streams only its own output, and is in the transcript when its stream ends',
  async () => {
    const thread = open('support');
    await thread.send('call search');
    const types = new Set<string>();
    for await (const { type } of (await thread.send('hi')).parts()) types.add(type);
    expect([...types].sort()).toEqual(['step', 'text']);
    expect(await texts(thread, 1)).toEqual(['re: hi']);
  },
);

longTest('a handoff lasts into the next turns', async () => {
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

test('message ids, answers and the budget outlive the workflows', async () => {
  const thread = open('support', { budget: { calls: 2 } });
  const first = await thread.send('one', { id: 'm1' });
  await first.result();
  const { temporal } = cadre.client;
  for (const workflowId of [first.id, budgetId('cadre', taskAccount(workflowOf(thread)))]) {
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

longTest('a text from `say` is in the transcript, with the answer before it', async () => {
  const thread = open('support');
  model.becomes(async (request) => {
    if (model.calls.length === 1) await until(async () => (await texts(thread)).includes('shorter'));
    return script(request);
  });
  const turn = await thread.send('hi');
  await until(() => model.calls.length === 1);
  expect(await turn.say('shorter', { id: 's1' })).toMatchObject({ status: 'delivered' });
  expect(await turn.result()).toBe('re: shorter');
  expect(await thread.messages()).toMatchObject([
    { role: 'user', text: 'hi' },
    { role: 'user', text: 'shorter', id: 's1', turn: turn.id },
    { role: 'assistant', parts: [{ text: 're: hi' }, { text: 're: shorter' }] },
  ]);
  const blocks = new Map<string, string>();
  for await (const part of turn.parts())
    if (part.type === 'text') blocks.set(part.block, (blocks.get(part.block) ?? '') + part.text);
  expect([...blocks.values()]).toEqual(['re: hi', 're: shorter']);
  await say(thread, 'bye');
  expect(lastPrompt().slice(1, 4)).toEqual(['assistant: re: hi', 'user: shorter', 'assistant: re: shorter']);
});

longTest('a cancelled turn keeps only the texts from `say` that the model has read', async () => {
  const thread = open('support');
  await say(thread, 'call search');
  model.becomes(async (request) => {
    if (model.calls.length === 3) await until(async () => (await texts(thread)).includes('call pay'));
    return script(request);
  });
  const turn = await thread.send('hi');
  await until(() => model.calls.length === 3);
  await turn.say('call pay');
  await asked(turn);
  expect(await turn.say('unread')).toMatchObject({ status: 'queued' });
  expect(await texts(thread, 3)).toEqual(['hi', 'call pay', 'unread']);
  await turn.cancel();
  await expect(turn.result()).rejects.toMatchObject({ type: 'Cancelled' });
  expect(await texts(thread, 3)).toEqual(['hi', 'call pay', 're: hi']);
  await say(thread, 'well');
  expect(lastPrompt().at(-3)).toBe('user: hi\ncall pay');
});

longTest('later turns read a text from `say` that came before the first call after a handoff', async () => {
  const thread = open('support');
  const { artifacts } = cadre.client;
  const recall = artifacts.recall.bind(artifacts);
  let saying: Promise<unknown> | undefined;
  const turn = thread.send('call transfer_to_refunds');
  // The agent that takes over reads the start of the turn before its inbox.
  const spy = jest.spyOn(artifacts, 'recall').mockImplementation(async (name) => {
    if (name.endsWith('/start') && saying === undefined && asyncLocalStorage.getStore()) {
      const { state } = await cadre.client
        .task(name.split('/')[1] ?? '')
        .describe()
        .catch(() => ({ state: undefined }));
      const handoff = state?.plan?.steps.find(({ conversation }) => conversation !== undefined);
      if (handoff !== undefined) {
        saying = turn.then((handle) => handle.say('in cash', { step: handoff.id }));
        await until(async () => (await texts(thread)).includes('in cash'));
      }
    }
    return recall(name);
  });
  await until(() => model.calls.length === 2).finally(() => spy.mockRestore());
  await saying;
  expect(lastPrompt()).toEqual([expect.stringMatching(/in cash$/)]);
  await say(thread, 'when');
  expect(lastPrompt().slice(-3)).toEqual(['user: in cash', 'assistant: refunds here', 'user: when']);
});

longTest('hooks get the id of the thread, and a turn sends nothing to the queue of the leader', async () => {
  const thread = open('echo');
  await say(thread, 'the leader is elected');
  const turn = await thread.send('wait');
  await approve(turn);
  await turn.result();
  const events = (): object[] => hooked.filter(({ task }) => task === turn.id);
  await until(() => events().length === 2);
  expect(events()).toMatchObject([{ thread: thread.id }, { thread: thread.id }]);
  expect(events()).toContainEqual(
    expect.objectContaining({ outcome: { kind: 'completed', result: 'wait!' } }),
  );
  const history = await cadre.client.temporal.workflow.getHandle(turn.id).fetchHistory();
  const queues = history.events?.flatMap(
    (event) => event.activityTaskScheduledEventAttributes?.taskQueue?.name ?? [],
  );
  expect(queues).toEqual(['cadre', 'cadre']);
});

longTest('the model reads the text that the schema returns, and a fork may replace it', async () => {
  const thread = open('masked');
  const turn = await thread.send('pin1234');
  expect(await turn.result()).toBe('re: pin****');
  let at = 0;
  for await (const { type } of turn.events()) if ((at += 1) && type === 'planned') break;
  const fork = await cadre.client.fork(turn.id, {
    repeatEffects: true,
    at: { number: at },
    overrides: { 'steps.answer.input': 'other' },
  });
  expect(await cadre.client.task(fork.id).result()).toBe('re: other');
  expect(await texts(thread)).toEqual(['pin1234', 're: pin****']);
});

longTest('no handle resumes a turn, and the hint asks for a new message', async () => {
  const turn = await open('support', { budget: { calls: 1 } }).send('call search');
  await expect(turn.result()).rejects.toMatchObject({ type: 'BudgetReached' });
  await expect(cadre.client.task(turn.id).resume({ budget: { calls: 9 } })).rejects.toMatchObject({
    type: 'NothingToResume',
  });
  const { phase } = (await turn.describe()).state;
  const short = 'failure' in phase ? phase.failure.short : undefined;
  expect(short && shortfallFix(short, false, turn.id)).toMatch(/^Send a new message with a higher `calls`/);
});

test('a sender with another store learns why its turn has not run', async () => {
  // The record accepts a copy of the store, which has its id.
  const artifacts = new FileArtifactStore(folder.path);
  await artifacts.record(STORE_ID_RECORD, Buffer.from(await ensureStoreId(cadre.client.artifacts)));
  const client = new CadreClient(cadre.client.temporal, { artifacts });
  const turn = await client.thread('elsewhere', { agent: 'echo' }).send('hi');
  await expect(turn.result()).rejects.toThrow('same artifact store');
  await expect(turn.parts().next()).rejects.toThrow('same artifact store');
});

longTest('a turn counts once if the worker fails after each write for the thread', async () => {
  const thread = open('support');
  const { artifacts } = cadre.client;
  const record = artifacts.record.bind(artifacts);
  const failed = new Set<string>();
  const spy = jest.spyOn(artifacts, 'record').mockImplementation(async (name, content) => {
    const first = await record(name, content);
    const kind = /^threads\/[^/]+\/(?!turns\/|claims\/).*|^turns\/.*\/(start|summarised|end|reply)/.exec(
      name,
    )?.[0];
    if (kind === undefined || failed.has(kind)) return first;
    failed.add(kind);
    throw new Error('lost');
  });
  try {
    await say(thread, `long ${'x'.repeat(6000)}`);
    model.becomes((request) =>
      request.tools.length > 0 && request.messages.some(({ text }) => text.length > 6000)
        ? { kind: 'error', status: 400, message: 'The input exceeds the context window' }
        : script(request),
    );
    await say(thread, 'call pay');
    await say(thread, 'bye');
  } finally {
    spy.mockRestore();
  }
  // Each turn writes its start, reply, entry, end and at least one block. One also writes a summary, and its answer.
  const blocks = [...failed].filter((name) => name.includes('/blocks/'));
  expect(blocks.length).toBeGreaterThanOrEqual(3);
  expect(failed.size - blocks.length).toBe(3 * 4 + 2);
  expect(effects).toEqual(['paid']);
  expect((await texts(thread)).slice(1)).toEqual(['re: long', 'call pay', 'done', 'bye', 're: bye']);
  expect(await thread.cost()).toMatchObject({ turns: 3, total: { calls: 5 } });
});

test('invalid messages are refused before anything starts', async () => {
  const thread = open('echo');
  await expect(thread.send(' ')).rejects.toMatchObject({ type: 'InputInvalid' });
  await expect(thread.send('ü'.repeat(40_000))).rejects.toMatchObject({ type: 'InputTooLarge' });
  await expect(thread.send('hi', { files: ['a.pdf' as never] })).rejects.toThrow('`files[0]`');
  await expect(cadre.client.thread('any').send('hi')).rejects.toThrow('`agent`');
  expect(await thread.messages()).toEqual([]);
});

longTest('long turns are summarised before the provider refuses them, and the newest one stays', async () => {
  const thread = open('support');
  for (let n = 1; n <= 6; n += 1) await say(thread, `${n} ${'x'.repeat(60_000)}`);
  expect(model.calls.map(({ request }) => request.messages.length)).toEqual([1, 3, 5, 7, 9, 1, 3]);
  expect(lastPrompt()[0]).toMatch(/^user: Summary of the conversation so far:\nthe gist\s*5 x/);
});

longTest('two senders lose and repeat no message while the workflow ends and starts', async () => {
  const thread = open('echo');
  const count = rounds(5, 15);
  const sender = async (name: string): Promise<void> => {
    for (let n = 0; n < count; n += 1) {
      const [turn] = await Promise.all([1, 2].map(() => thread.send(`${name}${n}`, { id: `${name}${n}` })));
      // The handle of the task resolves earlier, so the next message meets the end of the workflow.
      await turn?.describe();
      await cadre.client.task(turn?.id ?? '').result();
    }
  };
  await sender('a');
  await Promise.all([sender('b'), sender('c')]);
  await say(thread, 'end');
  expect(new Set(effects).size).toBe(3 * count + 1);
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
    const { events } = await cadre.client.temporal.workflow.getHandle(starterOf(thread)).fetchHistory();
    expect(events?.[0]?.workflowExecutionStartedEventAttributes?.continuedExecutionRunId).toBeTruthy();
    await approve(turns[0] as TaskHandle<string>);
    await last.result();
    expect(effects).toEqual(['wait', '1', '2', '3', '4', 'last']);
  },
);
