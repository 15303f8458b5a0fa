// A fact that a chat saves keeps its prompt cache, and the model still knows which facts are saved.
import { ToolLoopAgent, pruneMessages, wrapLanguageModel } from 'ai';
import { z } from 'zod';
import { defineAgent, defineTeam, modelAgent } from '../../../src';
import type { ScriptedRequest } from '../../../src/testing/scripted-model';
import { digest } from '../../../src/util/digest';
import { modelOfFile } from '../../models/scripted';
import { Random } from '../../support/random';
import { type ServerCadre, startServerCadre } from '../../support/server-cadre';
import { openModel } from '../../../src/models/providers/providers';

const model = modelOfFile();
const MODEL = 'anthropic/claude-haiku-4-5';
const common = { description: 'Helps', memory: { per: 'user' } };
const settings = { model: MODEL, instructions: 'Help.' };
const other = modelAgent({ ...common, ...settings, name: 'other' });
const desk = modelAgent({
  ...common,
  ...settings,
  name: 'desk',
  handoffs: [other],
  tools: { browse: { description: 'Reads', input: z.object({}), effect: 'read', run: () => 'A page' } },
});
const pruning = modelAgent({
  ...common,
  name: 'pruning',
  agent: new ToolLoopAgent({
    ...settings,
    prepareStep: ({ messages }) => ({
      messages: pruneMessages({ messages, toolCalls: 'before-last-message' }),
    }),
  }),
});
const wrapped = modelAgent({
  ...common,
  ...settings,
  name: 'wrapped',
  prepare: async () => ({
    model: wrapLanguageModel({ model: await openModel(MODEL), middleware: { specificationVersion: 'v3' } }),
  }),
});
const front = defineAgent({
  name: 'front',
  description: 'Guards',
  input: z.string(),
  output: z.string(),
  act: (text, { call }) => call(desk, text, { conversation: true, trusted: true }),
});

let cadre: ServerCadre;
let users = 0;
beforeAll(async () => {
  cadre = await startServerCadre(defineTeam({ agents: [desk, pruning, wrapped, front] }).agents);
});
afterAll(() => cadre.close());

const use = (name: string, input = {}) => ({ name, input });
const remember = (fact: string) => use('remember', { fact });

function openChat(agent: string) {
  const user = `user-${(users += 1)}`;
  const thread = cadre.client.thread(user, { agent, context: { user } as never });
  /** Returns the requests of a turn in which the model makes `calls`. */
  const say = async (...calls: ReturnType<typeof use>[]): Promise<ScriptedRequest[]> => {
    const before = model.calls.length;
    model.becomes(() => (calls.length === 0 ? 'I see.' : { kind: 'answer', toolCalls: calls.splice(0, 1) }));
    await (await thread.send('Hello')).result();
    return model.calls.slice(before).map(({ request }) => request);
  };
  const readSystem = async () => (await say())[0]?.system;
  return { say, readSystem, memory: cadre.client.knowledge.per('user', user) };
}

/** Returns the facts that a careful reader of the request takes for saved. */
function readKnown({ system, messages }: ScriptedRequest): string[] {
  const deleted = /no longer saved: .*/.exec(system)?.[0] ?? '';
  const calls = messages.flatMap(({ toolCalls }) => toolCalls).filter(({ name }) => name === 'remember');
  const notRepeated = (fact: string) =>
    messages.some(({ text }) => text.includes(`${digest(fact, 8)}. Your`));
  const own = (JSON.stringify(calls).match(/Fact \d/g) ?? []).filter(notRepeated);
  const facts = [...(system.match(/Fact \d/g) ?? []), ...own];
  return [...new Set(facts)].filter((fact) => !deleted.includes(digest(fact, 8))).sort();
}

test.each([1, 2])(
  'a random chat keeps its cache, and knows exactly the saved facts (seed %i)',
  async (seed) => {
    const random = new Random(seed);
    const { say, memory } = openChat('desk');
    const saved = new Set<string>();
    const removed = new Set<string>();
    let cached: ScriptedRequest | undefined;
    for (let turn = 0; turn < 14; turn += 1) {
      const fact = `Fact ${random.oneOf([1, 2, 3, 4, 5])}`;
      const move = random.oneOf(['save', 'save', 'save', 'forget', 'add', 'erase'] as const);
      const calls = {
        save: [remember(fact)],
        forget: [use('forget', { id: digest(fact, 8) })],
        add: [],
        erase: [],
      };
      const requests = await say(...calls[move]);
      expect(readKnown(requests[0] as ScriptedRequest)).toEqual([...saved].sort());
      for (const request of requests) {
        const start = request.messages.slice(0, cached?.messages.length);
        if (cached) expect([request.system, start]).toEqual([cached.system, cached.messages]);
        cached = request;
      }
      if (move === 'add') await memory.change((knowledge) => knowledge.set('facts').add(fact));
      if (move === 'erase') await memory.delete();
      const isNew = !removed.has(fact) && !cached?.system.includes(fact);
      if (move !== 'save' || !isNew) cached = undefined;
      if (move === 'save' || move === 'add') saved.add(fact);
      else
        for (const one of move === 'erase' ? [...saved] : [fact]) {
          saved.delete(one);
          removed.add(one);
        }
    }
  },
);

test.each([
  ['after untrusted text', 'desk', [use('browse'), remember('Likes tea')]],
  [
    'beyond the room in the instructions',
    'desk',
    ['a', 'b', 'c', 'd'].map((letter) => remember(letter.repeat(1000))),
  ],
  ['behind a guard', 'front', [remember('Likes tea')]],
])('a fact that is saved %s keeps the instructions', async (_, agent, calls) => {
  const { say, readSystem } = openChat(agent);
  const [first] = await say(...calls);
  expect(await readSystem()).toBe(first?.system);
});

test('a listed fact that is saved again stays in the instructions, as the newest one', async () => {
  const { say, readSystem, memory } = openChat('desk');
  for (const fact of ['Likes tea', 'Has a boat']) await memory.change((all) => all.set('facts').add(fact));
  await say(remember('Likes tea'));
  expect(await readSystem()).toMatch(/Has a boat.*Likes tea/s);
});

test('a newer fact from elsewhere follows that of the chat', async () => {
  const { say, readSystem, memory } = openChat('desk');
  await say(remember('Lives in Oslo'));
  await memory.change((knowledge) => knowledge.set('facts').add('Lives in Bergen'));
  expect(await readSystem()).toMatch(/Oslo.*Bergen/s);
});

test.each(['pruning', 'wrapped'])(
  'the instructions of "%s" list a fact whose call may be removed',
  async (agent) => {
    const { say, readSystem } = openChat(agent);
    await say(remember('Likes tea'));
    expect(await readSystem()).toContain('Likes tea');
  },
);

test('a handoff passes no facts on, and the next agent reads the memory', async () => {
  const { say, memory } = openChat('desk');
  await memory.change((knowledge) => knowledge.set('facts').add('Has a boat'));
  await say(remember('Likes tea'));
  const handed = (await say(use('transfer_to_other'))).at(-1);
  expect(handed?.system).toMatch(/Has a boat.*Likes tea/s);
  await memory.delete();
  expect(JSON.stringify(await say())).not.toContain('Has a boat');
});
