// The undo of several turns, of files, and an undo that has not ended, with a real server and a worker.
import { z } from 'zod';
import { ApplicationFailure, defineTeam, modelAgent } from '../../../src';
import type { ThreadSendOptions } from '../../../src/client';
import { chatHandler } from '../../../src/entries/http';
import type { ScriptedReply, ScriptedRequest } from '../../../src/testing/scripted-model';
import { modelOfFile } from '../../models/scripted';
import { until } from '../../support/cli';
import { type ServerCadre, startServerCadre } from '../../support/server-cadre';
import { rounds } from '../../support/size';
import { BrowserChat } from './http/browser-chat';

const model = modelOfFile();
const effects: string[] = [];
/** The cancellation of a booking first runs its obstacle. */
const obstacles = new Map<string, () => Promise<void>>();
const isDown = (): Promise<void> => Promise.reject(ApplicationFailure.nonRetryable('The service is down'));
const tool = { description: 'For tests', input: z.object({ what: z.string() }), trusted: true };
const desk = modelAgent({
  name: 'desk',
  description: 'For tests',
  model: 'openai/gpt-6-luna',
  instructions: 'Help.',
  workspace: true,
  tools: {
    book: {
      ...tool,
      run: ({ what }) => void effects.push(what),
      async compensate({ input: { what } }) {
        await obstacles.get(what)?.();
        effects.push(`cancel ${what}`);
      },
    },
    mail: { ...tool, run: () => 'sent' },
    pay: { ...tool, run: () => 'paid', approval: true },
    fail: { ...tool, effect: 'read', run: () => Promise.reject(ApplicationFailure.nonRetryable('broken')) },
  },
});

/** Makes the calls of a message such as "book:hall mail:ada", one after the other. */
function reply({ messages }: ScriptedRequest): ScriptedReply {
  const index = messages.findLastIndex(({ role }) => role === 'user');
  const done = messages.slice(index).filter(({ role }) => role === 'tool').length;
  const [name = '', what] = messages[index]?.text.split(' ')[done]?.split(':') ?? [];
  if (what === undefined) return done === 0 ? 'Fine.' : (messages.at(-1)?.text ?? '');
  const input = name === 'write_file' ? { path: what, content: 'x' } : name === 'list_files' ? {} : { what };
  return { kind: 'answer', toolCalls: [{ name, input }] };
}

let cadre: ServerCadre;
let id: string;
let threads = 0;
beforeAll(async () => {
  cadre = await startServerCadre([...defineTeam({ agents: [desk] }).agents]);
});
afterAll(() => cadre.close());
beforeEach(() => {
  id = `thread-${threads++}`;
  effects.length = 0;
  obstacles.clear();
  model.becomes(reply);
});

const thread = () => cadre.client.thread(id, { agent: 'desk' });
const handler = (undo?: 'all') =>
  chatHandler({
    client: () => cadre.client,
    authorize: () => ({ thread: id, agent: 'desk', ...(undo && { undo }) }),
  });

async function say(text: string, options?: ThreadSendOptions) {
  const turn = await thread().send(text, options);
  await turn.result();
  return turn;
}

/** Sends a message, and returns the calls in the note before it, each after its fate. */
async function readNote(options?: ThreadSendOptions): Promise<string[]> {
  await say('Well?', options);
  const lines = model.calls.at(-1)?.request.messages.at(-2)?.text.split('\n') ?? [];
  let fate = '';
  return lines.flatMap((line) => {
    if (line.startsWith('- ')) return `${fate} ${/"what":"(\w+)"/.exec(line)?.[1] ?? 'files'}`;
    if (!line.includes('These earlier calls')) return [];
    fate = line.includes('not undone yet') ? 'pending' : line.includes('no effect') ? 'undone' : 'stays';
    return [];
  });
}

async function listMarked(): Promise<unknown[]> {
  const parts = (await thread().messages()).flatMap((message) => message.parts);
  return parts.flatMap((part) =>
    part.type === 'tool' && part.undone ? Object.values(part.input ?? {}) : [],
  );
}

/** Waits until the task waits for a person. Returns a function that decides. */
async function findParked(task: string): Promise<(how: 'retry' | 'skip') => Promise<unknown>> {
  const handle = cadre.client.task(task);
  let step = '';
  await until(async () => {
    const phase = (await handle.describe().catch(() => undefined))?.state.phase;
    if (phase?.kind === 'needsAttention') ({ step } = phase);
    return step !== '';
  });
  return (how) => handle.resolve(step, how);
}

test("`undo: 'all'` undoes the replaced turns, newest first, and passes those with nothing to undo", async () => {
  await say('book:kept');
  await say('book:hall mail:ada', { id: 'edited' });
  await say('Thanks');
  await expect(say('book:cake fail:now')).rejects.toThrow('broken');
  await say('book:band');
  effects.length = 0;
  expect(await readNote({ replaces: 'edited', undo: 'all' })).toEqual([
    'undone hall',
    'undone cake',
    'undone band',
    'stays ada',
  ]);
  expect([effects, await readNote()]).toEqual([['cancel band', 'cancel hall'], []]);
});

test('older turns are undone after a person has decided on a newer one, and the model reads each change once', async () => {
  const older = await say('book:hall', { id: 'edited' });
  const newer = await say('book:band book:cake');
  obstacles.set('band', isDown);
  effects.length = 0;
  expect(await readNote({ replaces: 'edited', undo: 'all' })).toEqual([
    'undone cake',
    'pending hall',
    'pending band',
  ]);
  expect([effects, await readNote()]).toEqual([['cancel cake'], []]);
  await (await findParked(`${newer.id}.resume`))('skip');
  await until(() => effects.includes('cancel hall'));
  await (await older.undo()).result();
  expect([await readNote(), await readNote()]).toEqual([['undone hall', 'stays band'], []]);
});

test('the model and the messages show the progress of a slow undo', async () => {
  const turn = await say('book:hall book:band mail:ada');
  let release: (() => void) | undefined;
  obstacles.set('hall', () => new Promise((resolve) => (release = resolve)));
  const undo = await turn.undo();
  await until(() => release !== undefined);
  expect(await listMarked()).toEqual(['band']);
  expect(await readNote()).toEqual(['undone band', 'pending hall', 'stays ada']);
  expect((await handler().messages({ thread: id }))[1]?.metadata?.undone).toHaveLength(1);
  release?.();
  await undo.result();
  expect([await listMarked(), await readNote()]).toEqual([['hall', 'band'], ['undone hall']]);
});

test('a chat shows the undone calls of a failed turn whose undo waits', async () => {
  obstacles.set('hall', isDown);
  const turn = await thread().send('book:hall book:band fail:now');
  const resolve = await findParked(turn.id);
  const chat = new BrowserChat(handler(), { id });
  const resumed = chat.resumeStream();
  await until(() => chat.lastMessage?.metadata?.undone?.length === 1);
  obstacles.clear();
  await resolve('retry');
  await resumed;
  expect(chat.lastMessage?.metadata?.undone).toHaveLength(2);
});

/** Sends a message, and stops its turn after these calls. */
async function stopAfter(calls: string) {
  const turn = await thread().send(`${calls} pay:now`);
  for await (const { type } of turn.parts()) if (type === 'question') break;
  await turn.cancel();
  return turn;
}

test('a chat continues if a compensation fails after Stop, and the model reads each change once', async () => {
  obstacles.set('hall', isDown);
  const turn = await stopAfter('book:hall book:band');
  expect(await readNote()).toEqual(['undone band', 'pending hall']);
  expect([await listMarked(), await readNote()]).toEqual([['band'], []]);
  expect((await handler().messages({ thread: id }))[1]?.metadata).toEqual({
    status: 'cancelled',
    undone: [expect.any(String)],
  });
  obstacles.clear();
  await (await findParked(turn.id))('retry');
  await expect(turn.result()).rejects.toMatchObject({ type: 'Cancelled' });
  expect([await listMarked(), await readNote()]).toEqual([['hall', 'band'], ['undone hall']]);
  expect(effects).toEqual(['hall', 'band', 'cancel band', 'cancel hall']);
});

test('Stop ends the wait for the compensation of a failed turn, and a skipped one stays', async () => {
  obstacles.set('hall', isDown);
  const turn = await thread().send('book:hall fail:now');
  const resolve = await findParked(turn.id);
  const chat = new BrowserChat(handler(), { id });
  const resumed = chat.resumeStream();
  await until(() => chat.lastMessage?.metadata?.waitsForOperator === true);
  await turn.cancel();
  await resumed;
  expect([chat.lastMessage?.metadata?.status, await readNote()]).toEqual(['failed', ['pending hall']]);
  await resolve('skip');
  await expect(turn.result()).rejects.toThrow('broken');
  expect([await listMarked(), await readNote()]).toEqual([[], ['stays hall']]);
});

test('Retry, `prune` and a deletion keep the open compensation of a stopped turn', async () => {
  obstacles.set('hall', isDown);
  const turn = await stopAfter('book:hall');
  const resolve = await findParked(turn.id);
  const [message] = await thread().messages();
  expect(await readNote({ replaces: message?.id ?? '' })).toEqual(['pending hall']);
  const { deletions } = await cadre.client.prune({ olderThan: 0 });
  expect(deletions.map((deletion) => deletion.id)).not.toContain(id);
  await expect(cadre.client.delete(id)).rejects.toThrow(`${turn.id} waits for a person`);
  obstacles.clear();
  await resolve('retry');
  await expect(turn.result()).rejects.toMatchObject({ type: 'Cancelled' });
  expect(effects).toEqual(['hall', 'cancel hall']);
});

test('a stopped turn that is terminated after it has left its thread can still be undone', async () => {
  obstacles.set('hall', isDown);
  const turn = await stopAfter('book:hall');
  expect(await readNote()).toEqual(['pending hall']);
  await cadre.client.temporal.workflow.getHandle(turn.id).terminate();
  expect([await readNote(), await listMarked()]).toEqual([[], []]);
  obstacles.clear();
  await until(async () => JSON.stringify(await cadre.client.sweepSagas()).includes(turn.id));
  await Promise.allSettled([cadre.client.task(`${turn.id}.resume`).result()]);
  expect([effects, await readNote()]).toEqual([['hall', 'cancel hall'], ['undone hall']]);
});

test('an edit undoes older turns only after the undo of a stopped turn', async () => {
  const older = await say('book:hall', { id: 'edited' });
  obstacles.set('band', isDown);
  const stopped = await stopAfter('book:band');
  expect(await readNote({ replaces: 'edited', undo: 'all' })).toEqual(['pending hall', 'pending band']);
  obstacles.clear();
  await (await findParked(stopped.id))('retry');
  await until(() => effects.includes('cancel hall'));
  await (await older.undo()).result();
  expect(effects).toEqual(['hall', 'band', 'cancel band', 'cancel hall']);
  expect(await readNote()).toEqual(['undone band', 'undone hall']);
});

test('a turn that has only changed files can be undone, after the later turns that have changed files', async () => {
  const idle = await say('Hello');
  const first = await say('write_file:a.txt');
  const second = await say('write_file:b.txt');
  await expect(idle.undo()).rejects.toThrow('none of its remaining steps');
  await expect(first.undo()).rejects.toThrow('a later turn has changed files');
  expect((await second.previewUndo()).undoes).toEqual([{ name: 'workspace', count: 1, subject: 'files' }]);
  await (await second.undo()).result();
  expect([(await second.describe()).undo, (await second.previewUndo()).undoes]).toEqual(['done', []]);
  expect(await (await say('list_files:all')).result()).toMatch(/^(?!.*b\.txt).*a\.txt/s);
  await (await first.undo()).result();
  expect(await readNote()).toEqual(['undone files']);
  expect(await (await say('list_files:all')).result()).not.toContain('a.txt');
});

test('a selection undoes several turns that have only changed files', async () => {
  await say('write_file:kept.txt');
  const selection = { since: Date.now() };
  for (const name of ['a', 'b']) await say(`write_file:${name}.txt`);
  await until(async () => (await cadre.client.previewUndo(selection)).runs.length === 2);
  const { token, effects: rows } = await cadre.client.previewUndo(selection);
  expect(rows).toMatchObject(
    ['b.txt', 'a.txt'].map((path) => ({ tool: 'workspace', input: { files: [path] }, outcome: 'undone' })),
  );
  await (await cadre.client.undo(selection, { token })).result();
  expect(await (await say('list_files:all')).result()).toMatch(/^(?!.*[ab]\.txt).*kept\.txt/s);
});

test.each(['last', 1, null])('`undo: %j` is refused', async (undo) => {
  await expect(thread().send('Hi', { replaces: 'any', undo: undo as never })).rejects.toThrow(
    "Expected `undo` to be false, or true or 'all' together with `replaces`",
  );
});

test('an edit in a chat undoes many turns, including one that an earlier edit has replaced', async () => {
  const names = Array.from({ length: rounds(5, 20) }, (_, index) => `room${index}`);
  await say('book:room0', { id: 'edited' });
  await say('book:room1', { id: 'edited', replaces: 'edited' });
  for (const name of names.slice(2)) await say(`book:${name}`);
  const chat = new BrowserChat(handler('all'), { id, messages: await handler().messages({ thread: id }) });
  await chat.sendMessage({ text: 'book:hall', messageId: 'edited' });
  expect(effects).toEqual([...names, ...names.map((name) => `cancel ${name}`).toReversed(), 'hall']);
});

test.each(['before', 'after'])(
  'the undo of a terminated turn reaches the history and the model, if the chat is opened %s it',
  async (when) => {
    const turn = await thread().send('book:hall mail:ada pay:rent');
    await until(async () => (await turn.describe()).state.phase.kind === 'awaitingAnswer');
    const { workflow } = cadre.client.temporal;
    await workflow.getHandle(turn.id).terminate();
    if (when === 'before') expect(await listMarked()).toEqual([]);
    await until(async () => JSON.stringify(await cadre.client.sweepSagas()).includes(turn.id));
    await expect(workflow.getHandle(`${turn.id}.resume`).result()).rejects.toThrow('failed');
    expect([effects, await listMarked()]).toEqual([['hall', 'cancel hall'], ['hall']]);
    expect(await readNote()).toEqual(['undone hall', 'stays ada']);
    expect(JSON.stringify(model.calls.at(-1)?.request.messages)).toMatch(/These calls ran[^.]*mail/);
    expect(await readNote()).toEqual([]);
  },
);
