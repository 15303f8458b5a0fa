// Ends turns that wait only for their user or for an undo, in a team with default settings.
import { z } from 'zod';
import { defineTeam, modelAgent } from '../../../../src';
import type { TaskHandle } from '../../../../src/assembly/task-handle';
import {
  formatStatus,
  listBlockingQuestions,
  openQuestions,
  taskDetails,
} from '../../../../src/core/task/details';
import type { TaskState } from '../../../../src/core/event-log/state';
import { DISMISS_UPDATE, waitsOnlyForUser } from '../../../../src/core/thread/dismissal';
import { dismissTurn } from '../../../../src/features/thread/client/dismiss-turn';
import { chatHandler } from '../../../../src/entries/http';
import type { TaskReport } from '../../../../src/workflows/messages';
import { modelOfFile } from '../../../models/scripted';
import { until } from '../../../support/cli';
import { longTest } from '../../../support/long-test';
import { type ServerCadre, startServerCadre } from '../../../support/server-cadre';
import { BrowserChat } from './browser-chat';
import { SHOP, world } from './second-try-team';
import { readInbox } from '../../../../src/client/task/inbox';
import { whyOf } from '../../../../src/core/event-log/why';
import { sagaTimeline } from '../../../../src/core/saga/saga-timeline';

const PATIENCE = 100_000;
const model = modelOfFile();
const effects: string[] = [];
const prompts: string[] = [];
const outcomes = new Map<string, string>();
const askedAgents: string[] = [];
let finishSlow: (() => void) | undefined;

const base = { description: 'For tests', input: z.object({}), trusted: true };
const book = { ...base, run: () => effects.push('book'), compensate: () => void effects.push('cancel') };
const pay = { ...base, approval: true, run: () => effects.push('pay') };
const slow = { ...base, run: () => new Promise<void>((resolve) => (finishSlow = resolve)) };
const common = { description: 'For tests', model: 'openai/gpt-6-luna' };
const makeDelegate = (name: string) =>
  modelAgent({ ...common, ...base, name, instructions: `I am ${name}.`, tools: { book, pay, slow } });
const search = { ...base, trusted: false, effect: 'read' as const, run: () => 'A page' };
const mail = { ...base, run: () => effects.push('mail') };
const billing = modelAgent({
  ...common,
  name: 'billing',
  instructions: 'I am billing.',
  tools: { book, pay, search, mail },
});
const desk = modelAgent({
  ...common,
  name: 'desk',
  instructions: 'I am desk.',
  agents: [makeDelegate('clerk'), makeDelegate('porter'), { agent: makeDelegate('boss'), approval: true }],
  handoffs: [billing],
  tools: {
    book,
    pay,
    mail,
    search,
    locate: { ...base, effect: 'read' },
    print: { ...base, approval: true },
    consult: { ...base, run: (_input, { ask }) => ask({ name: 'staff', question: 'Which room?' }) },
  },
});
const writer = modelAgent({
  ...common,
  name: 'writer',
  instructions: 'Write.',
  workspace: true,
  memory: { per: 'user.id' },
  tools: { pay },
});

let cadre: ServerCadre;
let chats = 0;
beforeAll(async () => {
  cadre = await startServerCadre([...defineTeam({ agents: [desk, writer, ...SHOP] }).agents], {
    onQuestion: ({ agent }) => void askedAgents.push(agent),
    onEnd: ({ task, outcome }) => void outcomes.set(task, outcome.kind),
  });
});
afterAll(() => cadre.close());

const handler = chatHandler({
  client: () => cadre.client,
  authorize: (_request, { chatId }) => ({
    thread: chatId,
    agent: chatId.startsWith('shop') ? 'shop' : 'desk',
    approver: 'ada',
  }),
});

/** `answers`: for each agent, the tools that it calls in each answer. Every answer reuses the ids of its calls. */
function script(answers: Record<string, string[][]>): void {
  model.becomes((request) => {
    const prompt = JSON.stringify(request);
    prompts.push(prompt);
    const names = answers[/I am (\w+)/.exec(prompt)?.[1] ?? '']?.shift();
    if (names === undefined) return 'Done.';
    return { kind: 'answer', toolCalls: names.map((name, at) => ({ id: `call-${at}`, name, input: {} })) };
  });
}

async function waitFor(turn: TaskHandle<unknown>, isReady = waitsOnlyForUser): Promise<void> {
  await until(async () => isReady((await turn.describe()).state), PATIENCE);
}

async function leave(answers: Record<string, string[][]>, isReady?: (state: TaskState) => boolean) {
  effects.length = 0;
  script(answers);
  const thread = cadre.client.thread(`dismiss-${chats++}`, { agent: 'desk' });
  const turn = await thread.send('Hello', { id: 'first' });
  await waitFor(turn, isReady);
  prompts.length = 0;
  return { thread, turn, dismiss: () => dismissTurn(cadre.client.temporal, turn.id, PATIENCE) };
}

async function loadPage(id: string): Promise<BrowserChat> {
  return new BrowserChat(handler, { id, messages: await handler.messages({ thread: id }) });
}

async function approve(turn: TaskHandle<unknown>): Promise<void> {
  await turn.answer('answer', 'yes', { hash: (await turn.question('answer')).hash });
}

test('a dismissal refuses the waiting calls, keeps the others, and calls no model', async () => {
  const { thread, turn, dismiss } = await leave({ desk: [['book'], ['mail', 'pay', 'search', 'pay']] });
  expect([await thread.dismiss(), await thread.dismiss()]).toEqual([true, false]);
  expect(await dismiss()).toBe('notWaiting');
  await expect(turn.result()).rejects.toMatchObject({ type: 'Cancelled' });
  expect([effects, prompts]).toEqual([['book', 'mail'], []]);
  await expect(approve(turn)).rejects.toMatchObject({ type: 'NotAsked' });
  const page = await loadPage(thread.id);
  expect(page.shown).toEqual([
    'book output-available',
    'mail output-available',
    'pay output-denied',
    'search output-denied',
    'pay output-denied',
  ]);
  expect(page.lastMessage?.metadata).toEqual({ status: 'cancelled' });

  await (await thread.send('What happened?')).result();
  const { messages } = JSON.parse(prompts[0] ?? '') as { messages: { role: string; text: string }[] };
  expect(messages.slice(-5).map(({ role }) => role)).toEqual([
    'user',
    'assistant',
    'tool',
    'assistant',
    'user',
  ]);
  expect(messages.at(-2)?.text).toContain(
    'refused. mail({}) ran. pay({}) was refused. search({}) was refused. pay({}) was refused.',
  );

  await (await thread.send('Never mind', { replaces: 'first', undo: 'all' })).result();
  expect(effects).toEqual(['book', 'mail', 'cancel']);
});

longTest('a dismissed turn is no success for its task and for onEnd', async () => {
  const { turn, dismiss } = await leave({ desk: [['pay']] });
  await dismiss();
  await expect(cadre.client.task(turn.id).result()).rejects.toMatchObject({ type: 'Cancelled' });
  expect(formatStatus((await turn.describe()).state)).toBe('dismissed');
  await until(() => outcomes.has(turn.id), PATIENCE);
  expect(outcomes.get(turn.id)).toBe('cancelled');
});

longTest('parallel delegates keep their work until an undo', async () => {
  const { thread, turn, dismiss } = await leave({
    desk: [['clerk', 'porter', 'boss']],
    clerk: [['book'], ['pay']],
  });
  expect(await dismiss()).toBe('dismissed');
  expect([effects, prompts]).toEqual([['book'], []]);
  expect((await loadPage(thread.id)).shown).toEqual([
    'clerk output-error',
    'porter output-available',
    'boss output-denied',
  ]);
  const { state } = await cadre.client.temporal.workflow.getHandle(turn.id).query<TaskReport>('state');
  expect((await turn.describe()).state).toEqual(state);
  await (await turn.undo()).result();
  expect(effects).toEqual(['book', 'cancel']);
});

longTest('a handoff stays, and the next model reads the results of both agents', async () => {
  const { thread, dismiss } = await leave({
    desk: [['transfer_to_billing']],
    billing: [['book'], ['pay'], ['mail']],
  });
  await dismiss();
  expect((await loadPage(thread.id)).shown).toEqual([
    'transfer_to_billing output-available',
    'book output-available',
    'pay output-denied',
  ]);
  await (await thread.send('Mail it')).result();
  expect(effects).toEqual(['book', 'mail']);
  const { messages } = JSON.parse(prompts[0] ?? '') as { messages: { role: string; text: string }[] };
  expect(messages.filter(({ text }) => text.includes('Hello'))).toHaveLength(1);
  expect(messages.at(-3)).toMatchObject({ role: 'tool', text: '1' });
  expect(messages.at(-2)?.text).toContain('were refused. pay({}) was refused.');
});

test.each([
  ['before', { desk: [['search', 'transfer_to_billing']], billing: [['pay']] }],
  ['after', { desk: [['transfer_to_billing']], billing: [['search', 'pay']] }],
])('untrusted text from %s a handoff still counts after a dismissal', async (_when, answers) => {
  const { thread, dismiss } = await leave(answers);
  await dismiss();
  script({ desk: [['mail']], billing: [['mail']] });
  await waitFor(await thread.send('Mail it'), (state) => waitsOnlyForUser(state) || effects.length > 0);
  expect(effects).toEqual([]);
});

longTest('the workspace keeps its changes, and a fact that was not saved counts as undone', async () => {
  const calls = [
    { id: 'fact', name: 'remember', input: { fact: 'Likes tea' } },
    { name: 'write_file', input: { path: 'note.txt', content: 'Friday' } },
    { name: 'pay', input: {} },
  ];
  model.becomes(() => ({ kind: 'answer', toolCalls: calls }));
  const thread = cadre.client.thread('writing', { agent: 'writer', context: { user: { id: 'ada' } } });
  const turn = await thread.send('Hello');
  await waitFor(turn);
  await dismissTurn(cadre.client.temporal, turn.id);
  for (const files of [await thread.files(), await turn.files()])
    expect(await files.patch()).toContain('+Friday');
  expect((await loadPage(thread.id)).lastMessage?.metadata?.undone).toEqual(['fact']);

  script({});
  await (await thread.send('What do I like?')).result();
  expect(prompts.at(-1)).toMatch(/remember\([^)]*\) has no effect/);
});

test('the trust rule still applies after a dismissal', async () => {
  const { thread, dismiss } = await leave({ desk: [['search'], ['mail'], ['mail']] });
  expect(await dismiss()).toBe('dismissed');
  expect((await loadPage(thread.id)).shown).toEqual(['search output-available', 'mail output-denied']);
  // The edit removes the marked text from the prompt.
  const edit = await thread.send('Again', { replaces: 'first' });
  await waitFor(edit, (state) => waitsOnlyForUser(state) || effects.length > 0);
  expect(effects).toEqual([]);
});

longTest('a page that follows the answer sees the denial', async () => {
  script({ desk: [['search'], ['mail']] });
  const page = await loadPage('following');
  const sending = page.sendMessage({ text: 'Hello' });
  await until(() => page.lastMessage?.metadata?.waitsForOperator === true, PATIENCE);
  expect(await dismissTurn(cadre.client.temporal, page.lastMessage?.id ?? '')).toBe('dismissed');
  await sending;
  expect(page.shown).toEqual(['search output-available', 'mail output-denied']);
  expect(page.lastMessage?.metadata?.status).toBe('cancelled');
});

longTest('a browser call is denied, unless it was approved and may have run', async () => {
  const plain = await leave({ desk: [['locate', 'pay']] });
  await plain.dismiss();
  expect((await loadPage(plain.thread.id)).shown).toEqual(['locate output-denied', 'pay output-denied']);

  const { thread, turn, dismiss } = await leave({ desk: [['print']] });
  await approve(turn);
  await waitFor(turn);
  await dismiss();
  expect((await loadPage(thread.id)).shown).toEqual(['print output-error']);
});

test.each([
  ['waits for an operator', { desk: [['consult']] }, (): boolean => true],
  [
    'runs other work',
    { desk: [['boss', 'clerk']], clerk: [['slow']] },
    (): boolean => finishSlow !== undefined,
  ],
])('a turn that %s is not dismissed', async (_title, answers, isReady) => {
  const { turn, dismiss } = await leave(answers, ({ phase }) => 'step' in phase && isReady());
  expect(await dismiss()).toBe('notWaiting');
  const sending = cadre.client.temporal.workflow.getHandle(turn.id).executeUpdate(DISMISS_UPDATE);
  await expect(sending).rejects.toMatchObject({ cause: { type: 'NotAsked' } });
  finishSlow?.();
  await turn.cancel();
  await expect(turn.result()).rejects.toMatchObject({ type: 'Cancelled' });
});

longTest.each([
  ['answer', DISMISS_UPDATE],
  [DISMISS_UPDATE, 'answer'],
])('only one of the concurrent updates %s and %s counts', async (...names) => {
  const { thread, turn } = await leave({ desk: [['pay']] });
  const answer = { step: 'answer', answer: 'yes', hash: (await turn.question('answer')).hash };
  const handle = cadre.client.temporal.workflow.getHandle(turn.id);
  const results = await Promise.allSettled(
    names.map((name) => handle.executeUpdate(name, { args: [answer] })),
  );
  expect(results.map(({ status }) => status).toSorted()).toEqual(['fulfilled', 'rejected']);
  await handle.result();
  const isApproved = results[names.indexOf('answer')]?.status === 'fulfilled';
  expect([effects, (await loadPage(thread.id)).shown[0]]).toEqual(
    isApproved ? [['pay'], 'pay output-available'] : [[], 'pay output-denied'],
  );
});

describe('a turn that continues after failed work', () => {
  const RESERVE = 'answer.shop--reserve';
  const SHIP = 'answer.north';

  async function order(answers: Record<string, string[][]>, { isDown }: { isDown: boolean }) {
    Object.assign(world, { effects: [], isDown });
    askedAgents.length = 0;
    script(answers);
    const page = await loadPage(`shop-${chats++}`);
    const sending = page.sendMessage({ text: 'Hello' });
    await until(() => page.lastMessage?.role === 'assistant', PATIENCE);
    const thread = cadre.client.thread(page.id, { agent: 'shop' });
    return { page, sending, thread, turn: thread.handleOf(page.lastMessage?.id ?? '') };
  }

  function waitForOperator(page: BrowserChat): Promise<unknown> {
    return until(() => page.lastMessage?.metadata?.waitsFor === 'operator', PATIENCE);
  }

  longTest('shows only the first try as undone, and an edit undoes only the second', async () => {
    const { page, sending, thread } = await order({ shop: [['reserve'], ['reserve']] }, { isDown: false });
    await sending;
    expect(page.shown).toEqual(['reserve output-error', 'reserve output-available', 'Done.']);
    expect(page.lastMessage?.metadata).toMatchObject({ status: 'completed', undone: ['call-0'] });
    await (await thread.send('Never mind', { replaces: page.messages[0]?.id ?? '', undo: 'all' })).result();
    expect(world.effects).toEqual(['reserve', 'release', 'reserve again', 'release']);
  });

  longTest('does not show a delegate that continues as undone, and can be dismissed', async () => {
    const answers = { shop: [['packer']], packer: [['reserve'], ['pay']] };
    const { sending, thread, turn } = await order(answers, { isDown: false });
    await waitFor(turn);
    expect(await thread.readUndoneCalls(turn.id)).toEqual([]);
    expect(await thread.dismiss()).toBe(true);
    await sending;
    expect(world.effects).toEqual(['reserve', 'release']);
  });

  test('runs until its next write after a failed undo, and then waits for an operator', async () => {
    const answers = { shop: [['reserve'], ['pay'], ['reserve']] };
    const { page, sending, turn } = await order(answers, { isDown: true });
    await waitForOperator(page);
    expect([answers.shop, world.effects]).toEqual([[['reserve']], ['reserve']]);
    const details = taskDetails((await turn.describe()).state);
    expect(details).toContain('| waits for the undo of answer.reserve');
    expect(details).toContain('| failed (late): The service is down |');

    world.isDown = false;
    await turn.resolve(RESERVE, 'retry');
    await sending;
    await page.addToolApprovalResponse({ id: page.approvalId, approved: true });
    await until(() => page.lastMessage?.metadata?.status === 'completed', PATIENCE);
    expect(world.effects).toEqual(['reserve', 'release', 'pay', 'reserve again']);
  });

  longTest('tells the failed undo of an agent from the question of its replacement', async () => {
    const { page, sending, turn } = await order({ shop: [['north']] }, { isDown: true });
    await waitFor(turn, (state) => openQuestions(state).length === 1);
    await turn.resolve(SHIP, 'release', 'The carriers share nothing');
    await waitFor(turn, (state) => openQuestions(state).length === 2);
    expect(await turn.readWait()).toBeNull();
    const [undo, question] = await readInbox(cadre.client, [{ id: turn.id, goal: '' }]);
    expect(undo).toMatchObject({ step: SHIP, agent: 'north', replaced: 'north', undoing: true });
    expect(question).toMatchObject({ step: SHIP, agent: 'south', kind: 'question' });
    expect(undo?.since).toBeLessThan(question?.since ?? 0);
    await until(() => askedAgents.includes('south') && askedAgents.includes('north'), PATIENCE);
    await turn.answer(SHIP, 'Oslo', { hash: (await turn.question(SHIP)).hash });
    await waitFor(turn, (state) => listBlockingQuestions(state)[0]?.kind === 'parked');
    await waitForOperator(page);

    world.isDown = false;
    await turn.resolve(SHIP, 'retry');
    await sending;
    expect(world.effects).toEqual(['north', 'south', 'undo north']);
    expect(page.lastMessage?.metadata).not.toHaveProperty('undone');
    const events = [];
    for await (const event of turn.events()) events.push(event);
    expect(sagaTimeline(events).down).toMatchObject([{ agent: 'north', state: 'undone', timing: 'late' }]);
    expect(whyOf(events, SHIP)[0]?.event.type).toBe('stepCompleted');
    const undone: string[] = [];
    for await (const part of turn.chatEvents({ follow: false }))
      if (part.type === 'step' && part.state === 'undone') undone.push(part.agent);
    expect(undone).toEqual(['north']);
  });

  test('leaves its thread after a Stop, and a deletion names the failed undo', async () => {
    const { page, sending, thread, turn } = await order(
      { shop: [['reserve'], ['reserve']] },
      { isDown: true },
    );
    await waitForOperator(page);
    await turn.cancel();
    await sending;
    expect(page.lastMessage?.metadata?.status).toBe('cancelled');
    expect(await (await thread.send('Are you there?')).result()).toBe('Done.');
    await expect(cadre.client.delete(thread.id)).rejects.toThrow(/person/);
    await turn.resolve(RESERVE, 'skip', 'Released by hand');
    await cadre.client.delete(thread.id);
    expect(world.effects).toEqual(['reserve']);
  });
});
