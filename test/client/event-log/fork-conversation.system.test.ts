// Forks a task whose model agent is unfinished. The fork continues its conversation from the original's records.
import { z } from 'zod';
import { ApplicationFailure, defineAgent, defineTask, defineTeam, modelAgent } from '../../../src';
import { listEffects } from '../../../src/client/task/effects';
import { type ForkOptions, previewFork } from '../../../src/client/task/fork';
import { CadreError } from '../../../src/core/errors/failures';
import { CallJournal } from '../../../src/storage/calls/call-journal';
import { type DeletingStore, idFolder } from '../../../src/storage/owner-folder';
import { modelOfFile } from '../../models/scripted';
import { type ServerCadre, startServerCadre } from '../../support/server-cadre';

const model = modelOfFile();
let log: string[] = [];
let isFixed = false;

const input = z.object({ note: z.string() });
const work = ({ note }: { note: string }) => (log.push(note), `done ${note}`);
const common = { description: 'Works', input, trusted: true };
function workIfFixed(given: { note: string }): string {
  if (!isFixed) throw new Error('A bug');
  return work(given);
}
const tools = {
  look: { ...common, effect: 'read' as const, run: work },
  page: { ...common, effect: 'read' as const, trusted: false, run: work },
  peek: { ...common, effect: 'read' as const, run: workIfFixed },
  wire: { ...common, run: work },
  wait: { ...common, effect: 'read' as const, approval: true, run: work },
  post: { ...common, run: workIfFixed },
  book: { ...common, run: work, compensate: () => void log.push('undo') },
};
const reading = { ...common, effect: 'read' as const, output: z.string() };
const writer = defineAgent({ ...reading, name: 'writer', act: work });
const publisher = defineAgent({
  ...reading,
  name: 'publisher',
  act(given) {
    if (!isFixed) throw ApplicationFailure.nonRetryable('A bug');
    return work(given);
  },
});
const chat = { description: 'Leads', model: 'openai/gpt-6-luna', instructions: 'Lead', tools, trusted: true };
const lead = modelAgent({ ...chat, name: 'lead', agents: [writer, publisher] });
const compensate = () => void log.push('undo all');
const undoable = modelAgent({ ...chat, name: 'undoable', agents: [publisher], compensate });
const checked = modelAgent({ ...chat, name: 'checked', check: () => (isFixed ? undefined : 'A bug') });
const poster = modelAgent({ ...chat, name: 'poster', agents: [writer, publisher], board: true });
const personal = modelAgent({ ...chat, name: 'personal', agents: [publisher], memory: { per: 'user' } });
const nested = defineTask({
  name: 'lead',
  description: 'Calls the lead',
  input: z.object({}),
  run: (_, { call }) => call(lead, 'Go'),
});

let cadre: ServerCadre;
beforeAll(async () => {
  const team = defineTeam({ agents: [lead, undoable, checked, poster, personal], tasks: [nested] });
  cadre = await startServerCadre(team.agents ?? [], { tasks: team.tasks ?? [] });
});
afterAll(() => cadre.close());

/** Runs a task to its end, and agrees to each question. Each move is an answer with calls such as `wire:a book:b`. */
async function play(moves: readonly string[], start: () => Promise<{ id: string }>) {
  log = [];
  const turns: number[] = [];
  model.becomes(({ messages }) => {
    const turn = messages.filter(({ role }) => role === 'assistant').length;
    turns.push(turn);
    const calls = moves[turn]?.split(' ').map((call) => call.split(':'));
    const toolCalls = calls?.map(([name = '', note]) => ({
      name,
      input: name === 'postNote' ? { text: note } : { note },
    }));
    return toolCalls === undefined ? 'Done' : { kind: 'answer', toolCalls };
  });
  const started = await start();
  const task = cadre.client.task(started.id);
  let asked = 0;
  for await (const event of task.events({ follow: true })) {
    if (event.type !== 'approvalRequested' && event.type !== 'questionAsked') continue;
    asked += 1;
    const offersAlways = event.type === 'questionAsked' && event.options?.includes('always');
    await task.answer(event.step, offersAlways ? 'always' : 'yes', { hash: event.hash });
  }
  const isCompleted = await task.result().then(
    () => true,
    () => false,
  );
  return { task, started, isCompleted, turns, asked, log };
}

/** Lets the original fail, and fixes the bug. */
async function fail(moves: readonly string[], agent = 'lead') {
  isFixed = false;
  const steps = [{ id: 'step', agent, instruction: 'Go' }];
  const { task, isCompleted } = await play(moves, () =>
    agent === 'nested'
      ? cadre.client.start('lead', {})
      : cadre.client.start({ goal: 'Go', plan: { steps }, context: { user: 'ada' } as never }),
  );
  expect(isCompleted).toBe(false);
  isFixed = true;
  return task;
}

const fork = (moves: readonly string[], id: string, options?: ForkOptions) =>
  play(moves, () => cadre.client.fork(id, options));

test('a fork pays for no recorded call again, and needs the original no longer', async () => {
  const moves = ['wire:a look:b', 'writer:c', 'wire:d writer:e', 'publisher:f', 'wire:g'];
  const original = await fail(moves, 'nested');
  const { task, ...forked } = await fork(moves, original.id);
  expect(forked).toMatchObject({ isCompleted: true, turns: [4, 5], log: ['f', 'g'], asked: 0 });
  expect(forked.started).toMatchObject({ continued: ['lead'] });
  const results = model.calls.at(-1)?.request.messages.filter(({ role }) => role === 'tool');
  expect(results?.map(({ text }) => /done (.)/.exec(text)?.[1]).join('')).toBe('abcdefg');

  const artifacts = cadre.client.artifacts as DeletingStore;
  expect(await artifacts.removeRecords(idFolder(original.id))).toBeGreaterThan(0);
  expect(await task.cost()).toMatchObject({ total: { calls: 2, unseen: 0 } });
  const effects = await listEffects((await task.describe()).state, artifacts);
  expect(effects.filter(({ kind }) => kind === 'tool').map(({ name }) => name)).toEqual(['wire']);
  let number = 0;
  for await (const event of task.events()) if (event.type === 'stepSuspended') ({ number } = event);
  const source = { temporal: cadre.client.temporal, artifacts };
  expect(await previewFork(source, task.log, { number })).toMatchObject({ continued: ['lead'] });
  const again = await fork(moves, task.id, { at: { number } });
  expect(again).toMatchObject({ isCompleted: true, turns: [4, 5], log: ['f', 'g'], asked: 1 });
});

test.each([
  ['an undone call', 'lead', ['look:a', 'wire:b book:c', 'wire:d', 'publisher:e'], [2, 3, 4], 'cde', 1],
  ['a write that the agent has undone', 'undoable', ['look:a', 'wire:b', 'publisher:c'], [2, 3], 'bc', 0],
  [
    'a write that never completed',
    'lead',
    ['look:a', 'post:b', 'look:c', 'publisher:d'],
    [2, 3, 4],
    'bcd',
    1,
  ],
  ['the final answer that failed', 'checked', ['wire:a', 'look:b'], [2], '', 0],
  ['the first of the last failed reads', 'checked', ['wire:a', 'peek:b', 'peek:c'], [2, 3], 'bc', 0],
  [
    'the first tool of an agent with notes',
    'poster',
    ['writer:a', 'postNote:b', 'publisher:c'],
    [2, 3],
    'c',
    0,
  ],
  ['the start of an agent with memory', 'personal', ['look:a', 'publisher:b'], [0, 1, 2], 'ab', 0],
])('a fork continues at %s', async (_what, agent, moves, turns, notes, asked) => {
  const forked = await fork(moves, (await fail(moves, agent)).id);
  expect(forked).toMatchObject({ isCompleted: true, turns, log: notes.split(''), asked });
});

test('a fork starts again before the step, or with another agent, input, instruction or goal', async () => {
  const moves = ['look:a', 'publisher:b'];
  const original = await fail(moves);
  let number = 0;
  for await (const event of original.events()) if (event.type === 'planned') ({ number } = event);
  const changes = [
    { 'steps.step.agent': 'undoable' },
    { 'steps.step.input': 'New' },
    { 'steps.step.instruction': 'New' },
    { goal: 'New' },
  ];
  for (const options of [{ at: { number } }, ...changes.map((overrides) => ({ overrides }))]) {
    const forked = await fork(moves, original.id, options);
    expect(forked).toMatchObject({ started: { continued: [] }, turns: [0, 1, 2], log: ['a', 'b'] });
  }
});

test.each([
  ['an earlier answer', ['page:a', 'wire:b', 'look:c', 'look:d', 'publisher:e', 'wire:f']],
  ['its last recorded answer', ['page:a', 'wire:b publisher:e', 'wire:f']],
])('a fork does not inherit `always` from %s', async (_where, moves) => {
  const forked = await fork(moves, (await fail(moves)).id);
  expect(forked).toMatchObject({ isCompleted: true, log: ['e', 'f'], asked: 1 });
});

test('the fork of an open task asks only before new writes, and undoes only those', async () => {
  const moves = ['wire:a book:b', 'wait:c', 'book:d', 'publisher:e'];
  isFixed = false;
  let original = '';
  const forked = await play(moves, async () => {
    const task = await cadre.client.start('lead', {});
    original = task.id;
    for await (const { type } of task.events({ follow: true })) if (type === 'questionAsked') break;
    return cadre.client.fork(task.id);
  });
  expect(forked.started).toMatchObject({ continued: ['lead'], isOriginalOpen: true });
  expect(forked).toMatchObject({ turns: [0, 1, 2, 3], log: ['a', 'b', 'c', 'd', 'undo'], asked: 2 });
  await cadre.client.task(original).cancel();
  await expect(cadre.client.task(original).result()).rejects.toThrow(/cancel/i);
});

test('the next attempt completes an interrupted copy', async () => {
  const moves = ['wire:a', 'look:b', 'publisher:c'];
  const original = await fail(moves);
  // oxlint-disable-next-line typescript/unbound-method -- The spy calls it with its journal.
  const { begin } = CallJournal.prototype;
  let copies = 0;
  const spy = jest.spyOn(CallJournal.prototype, 'begin').mockImplementation(function (
    this: CallJournal,
    entry,
  ) {
    if (entry.copy && (copies += 1) === 2) throw new CadreError('ArtifactsUnavailable', 'The store is down');
    return begin.call(this, entry);
  });
  const forked = await fork(moves, original.id).finally(() => spy.mockRestore());
  expect(copies).toBe(7);
  expect(forked).toMatchObject({ isCompleted: true, turns: [3], log: ['c'], asked: 0 });
});
