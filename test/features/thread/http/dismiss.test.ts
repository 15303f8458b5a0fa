// Ends turns that wait only for their user, in a team with default settings.
import { z } from 'zod';
import { defineTeam, modelAgent } from '../../../../src';
import type { TaskHandle } from '../../../../src/assembly/task-handle';
import { formatStatus } from '../../../../src/core/task/details';
import type { TaskState } from '../../../../src/core/event-log/state';
import { DISMISS_UPDATE, waitsOnlyForUser } from '../../../../src/core/thread/dismissal';
import { dismissTurn } from '../../../../src/features/thread/client/dismiss-turn';
import { chatHandler } from '../../../../src/entries/http';
import type { TaskReport } from '../../../../src/workflows/messages';
import { modelOfFile } from '../../../models/scripted';
import { until } from '../../../support/cli';
import { type ServerCadre, startServerCadre } from '../../../support/server-cadre';
import { BrowserChat } from './browser-chat';

const PATIENCE = 100_000;
const model = modelOfFile();
const effects: string[] = [];
const prompts: string[] = [];
const outcomes = new Map<string, string>();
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
  cadre = await startServerCadre([...defineTeam({ agents: [desk, writer] }).agents], {
    onEnd: ({ task, outcome }) => void outcomes.set(task, outcome.kind),
  });
});
afterAll(() => cadre.close());

const handler = chatHandler({
  client: () => cadre.client,
  authorize: (_request, { chatId }) => ({ thread: chatId, agent: 'desk', approver: 'ada' }),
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
  const { thread, turn, dismiss } = await leave({ desk: [['book'], ['pay', 'mail', 'pay']] });
  expect([await thread.dismiss(), await thread.dismiss()]).toEqual([true, false]);
  expect(await dismiss()).toBe('notWaiting');
  await expect(turn.result()).rejects.toMatchObject({ type: 'Cancelled' });
  expect([effects, prompts]).toEqual([['book', 'mail'], []]);
  await expect(approve(turn)).rejects.toMatchObject({ type: 'NotAsked' });
  const page = await loadPage(thread.id);
  expect(page.shown).toEqual([
    'book output-available',
    'pay output-denied',
    'mail output-available',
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
  expect(messages.at(-2)?.text).toContain('refused. pay({}) was refused. mail({}) ran. pay({}) was refused.');

  await (await thread.send('Never mind', { replaces: 'first', undo: 'all' })).result();
  expect(effects).toEqual(['book', 'mail', 'cancel']);
});

test('a dismissed turn is no success for its task and for onEnd', async () => {
  const { turn, dismiss } = await leave({ desk: [['pay']] });
  await dismiss();
  await expect(cadre.client.task(turn.id).result()).rejects.toMatchObject({ type: 'Cancelled' });
  expect(formatStatus((await turn.describe()).state)).toBe('dismissed');
  await until(() => outcomes.has(turn.id), PATIENCE);
  expect(outcomes.get(turn.id)).toBe('cancelled');
});

test('parallel delegates keep their work until an undo', async () => {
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

test('a handoff stays, and the next model reads the results of both agents', async () => {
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

test('the workspace keeps its changes, and a fact that was not saved counts as undone', async () => {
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

test('a page that follows the answer sees the denial', async () => {
  script({ desk: [['search'], ['mail']] });
  const page = await loadPage('following');
  const sending = page.sendMessage({ text: 'Hello' });
  await until(() => page.lastMessage?.metadata?.waitsForOperator === true, PATIENCE);
  expect(await dismissTurn(cadre.client.temporal, page.lastMessage?.id ?? '')).toBe('dismissed');
  await sending;
  expect(page.shown).toEqual(['search output-available', 'mail output-denied']);
  expect(page.lastMessage?.metadata?.status).toBe('cancelled');
});

test('a browser call is denied, unless it was approved and may have run', async () => {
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

test.each([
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
