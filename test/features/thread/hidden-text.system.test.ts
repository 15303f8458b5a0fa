// A text that `prompt`, `prepareStep` or a guard has removed is in no later request. Each such text matches SECRET.
// oxlint-disable typescript/no-explicit-any -- `loadSdk` has no types.
import { z } from 'zod';
import { ApplicationFailure, defineAgent, defineTeam, modelAgent } from '../../../src';
import type { Thread } from '../../../src/features/thread/client/thread';
import type { ScriptedReply, ScriptedRequest } from '../../../src/testing/scripted-model';
import { modelOfFile } from '../../models/scripted';
import { longTest } from '../../support/long-test';
import { loadSdk } from '../../support/sdk-versions';
import { type ServerCadre, startServerCadre } from '../../support/server-cadre';
import { Random } from '../../support/random';
import { rounds } from '../../support/size';

const model = modelOfFile();
const SECRET = /SECRET\d*/g;
const MODEL = 'openai/gpt-6-luna';
const mask = (value: any) => JSON.parse(JSON.stringify(value).replace(SECRET, '[hidden]'));
const common = (name: string) => ({ name, description: 'Helps', model: MODEL, instructions: name });
const block = (): never => {
  throw ApplicationFailure.nonRetryable('Blocked');
};

let effects: string[] = [];
const tool = { description: 'Acts', input: z.object({}), trusted: true };
const tools = {
  mail: { ...tool, run: () => effects.push('mail') },
  book: { ...tool, run: () => effects.push('book'), compensate: () => void effects.push('cancel') },
};

function withHook(name: string, change: (messages: any[]) => any[], handoffs: string[] = []) {
  return modelAgent({
    name,
    description: 'Helps',
    handoffs,
    trusted: true,
    rights: { charge: { effect: 'write', trusted: true } },
    agent: new (loadSdk(7).ToolLoopAgent)({
      model: MODEL,
      instructions: name,
      tools: { charge: { inputSchema: z.object({}), execute: () => 'Paid with SECRET1' } },
      prepareStep: ({ messages }: any) => ({ messages: change(messages) }),
    } as any),
  });
}
const maskResults = (messages: any[]) => messages.map((one) => (one.role === 'tool' ? mask(one) : one));
const clerk = withHook('clerk', maskResults, ['other']);
const guard = modelAgent({ ...common('guard'), trusted: true });
const support = modelAgent({ ...common('support'), tools });
const sales = modelAgent({ ...common('sales'), handoffs: [support] });
const front = defineAgent({
  name: 'front',
  description: 'Guards and routes',
  input: z.string(),
  output: z.string(),
  async act(text, { call }) {
    if (text.includes('BLOCK')) return call(guard, text, { conversation: true }).then(() => 'Blocked.');
    const agent = text.includes('BUY') ? sales : support;
    const trusted = !text.includes('PASTE');
    const answer = await call(agent, mask(text), { conversation: 'customer', trusted });
    return text.includes('THROW') ? block() : answer;
  },
});
const team = defineTeam({
  agents: [
    clerk,
    modelAgent({ ...common('other'), handoffs: [clerk, 'last-four'] }),
    modelAgent({ ...common('lead'), agents: [{ agent: clerk, remembers: true }] }),
    modelAgent({
      ...common('prompted'),
      input: z.string(),
      prompt: (text) => (text.includes('THROW') ? block() : mask(text)),
    }),
    withHook('masks', mask),
    withHook('mutates', (messages) => messages.map((one) => Object.assign(one, mask(one)))),
    withHook('filters', (messages) => messages.filter((one) => !JSON.stringify(one).match(SECRET))),
    withHook('last-four', (messages) => messages.slice(-4), ['other']),
    guard,
    support,
    sales,
    front,
    defineAgent({
      name: 'outer',
      description: 'Catches',
      input: z.string(),
      output: z.string(),
      act: (text, { call }) =>
        Promise.all(text.split('+').map((one) => call(front, one))).then(String, () =>
          text.includes('RETRY') ? call(front, 'Again.') : 'Blocked.',
        ),
    }),
  ],
});

let window: number;
let onHang: () => void;
/** The replies to the next requests, except for summaries. A text names a tool. */
let next: (string | undefined)[];
const isSummary = ({ system }: ScriptedRequest): boolean => system.startsWith('Summarise');

function reply(request: ScriptedRequest): ScriptedReply | Promise<ScriptedReply> {
  if (isSummary(request)) return 'A summary.';
  if (request.bytes > window)
    return { kind: 'error', status: 400, message: 'The input exceeds the context window' };
  const name = next.shift();
  if (name === undefined) return `Answer of ${request.system.split('\n')[0]}.`;
  if (name === 'FAIL') return { kind: 'error', status: 402, message: 'insufficient_quota' };
  if (name === 'HANG') return new Promise(() => onHang());
  return { kind: 'answer', toolCalls: [{ name, input: name.startsWith('clerk') ? { input: 'Work.' } : {} }] };
}

let cadre: ServerCadre;
let threads = 0;
beforeAll(async () => {
  cadre = await startServerCadre(team.agents);
});
afterAll(() => cadre.close());
beforeEach(() => {
  [effects, next, window] = [[], [], Infinity];
  model.calls.length = 0;
  model.becomes(reply);
});

const open = (agent: string): Thread => cadre.client.thread(`chat-${(threads += 1)}`, { agent });
async function say(thread: Thread, text: string, replies: typeof next = [], options = {}) {
  next = replies;
  const turn = await thread.send(text, options);
  await turn.result();
  return turn;
}
async function sayAndStop(thread: Thread, text: string): Promise<void> {
  next = ['HANG'];
  const hangs = new Promise<void>((resolve) => (onHang = resolve));
  const turn = await thread.send(text);
  await hangs;
  await turn.cancel();
}
const requests = (): ScriptedRequest[] => model.calls.map(({ request }) => request);
const requestsOf = (agent: string): ScriptedRequest[] =>
  requests().filter(({ system }) => system.startsWith(agent));
const findSecrets = (some = requests()): string[] =>
  JSON.stringify(some.map(({ body }) => body)).match(SECRET) ?? [];
const lastTexts = (some = requests()): string[] => some.at(-1)?.messages.map(({ text }) => text) ?? [];

describe('`prompt`', () => {
  test('the message of a failed, a blocked and a stopped turn stays hidden, and the page keeps it', async () => {
    const thread = open('prompted');
    await expect(say(thread, 'One SECRET1', ['FAIL'])).rejects.toThrow('insufficient_quota');
    await expect(say(thread, 'THROW SECRET2')).rejects.toThrow('Blocked');
    await sayAndStop(thread, 'Three SECRET3');
    await say(thread, 'Four');
    expect(findSecrets()).toEqual([]);
    expect(lastTexts().filter((_text, index) => index % 2 === 0)).toEqual([
      'One [hidden]',
      '[A message that could not be processed]',
      'Three [hidden]',
      'Four',
    ]);
    const shown = (await thread.messages()).map(({ text }) => text).join();
    expect(shown.match(SECRET)).toEqual(['SECRET1', 'SECRET2', 'SECRET3']);
  });
});

describe('`prepareStep`', () => {
  test('a tool result of a delegate stays hidden in its next call', async () => {
    await say(open('lead'), 'Pay.', ['clerk', 'charge', undefined, 'clerk', 'charge']);
    expect(findSecrets()).toEqual([]);
    expect(lastTexts(requestsOf('clerk'))[0]).toMatch(
      /Result of charge:\nPaid with \[hidden\][^]*next call follows/,
    );
  });

  test('a tool result stays hidden after a handoff back, and each passage has its speaker', async () => {
    const thread = open('clerk');
    await say(thread, 'Pay.', ['charge', 'transfer_to_other']);
    await say(thread, 'Back.', ['transfer_to_clerk', 'transfer_to_other']);
    expect(findSecrets(requestsOf('clerk'))).toEqual([]);
    const labels = (agent: string) => lastTexts(requestsOf(agent))[0]?.match(/^.* (said|called)/gm);
    const first = [
      'The user said',
      'clerk called',
      'clerk called',
      'other said',
      'The user said',
      'other called',
    ];
    expect([labels('clerk'), labels('other')]).toEqual([first, [...first, 'clerk called']]);
  });

  longTest(
    'a hook that keeps the last four messages still gets the request after a handoff back',
    async () => {
      await say(open('last-four'), 'Refund 77.', ['charge', 'transfer_to_other', 'transfer_to_last-four']);
      expect(lastTexts()).toEqual([expect.stringMatching(/^The user said:\nRefund 77[^]*other called/)]);
    },
  );

  test('a tool result stays hidden in the note after an edit', async () => {
    const thread = open('clerk');
    await say(thread, 'Pay.', ['charge'], { id: 'first' });
    await say(thread, 'Wait.', [], { replaces: 'first' });
    expect(findSecrets()).toEqual([]);
    expect(lastTexts().join()).toContain('- charge({})');
  });

  /** Imports eight turns, and then sends a message that does not fit. */
  async function overflow(agent: string, room: number): Promise<Thread> {
    const thread = open(agent);
    const texts = [...Array(8).keys()].flatMap((n) => [
      `turn${n} ${n === 0 || n === 3 ? 'SECRET1' : ''}`,
      `${n}`.repeat(4000),
    ]);
    await thread.append(
      texts.map((text, at) => ({
        id: `m${at}`,
        role: at % 2 ? 'assistant' : 'user',
        parts: [{ type: 'text', text }],
      })),
    );
    window = room;
    await say(thread, 'More.');
    window = Infinity;
    return thread;
  }
  /** Returns the turns that an agent without a hook still gets. */
  async function listKept(thread: Thread): Promise<string> {
    await say(cadre.client.thread(thread.id, { agent: 'sales' }), 'All.');
    return (
      lastTexts()
        .join()
        .match(/turn\d/g)
        ?.join(' ') ?? ''
    );
  }

  test.each(['masks', 'mutates'])(
    'a summary reads the turns as the hook has changed them: %s',
    async (agent) => {
      const thread = await overflow(agent, 20_000);
      expect(findSecrets()).toEqual([]);
      expect(lastTexts(requests().filter(isSummary)).join()).toMatch(/turn0 \[hidden\][^]*turn5/);
      expect(await listKept(thread)).toBe('turn6 turn7');
    },
  );

  test('a summary neither reads nor replaces a turn that the hook drops', async () => {
    const thread = await overflow('filters', 20_000);
    expect(findSecrets()).toEqual([]);
    expect(lastTexts()[0]).toContain('A summary.');
    expect(await listKept(thread)).toBe('turn0 turn3 turn6 turn7');
  });

  longTest('a hook that keeps the last four messages leaves all turns in the thread', async () => {
    const thread = await overflow('last-four', 6000);
    expect(JSON.stringify(requests())).not.toMatch(/turn[0-6]/);
    expect(await listKept(thread)).toBe('turn0 turn1 turn2 turn3 turn4 turn5 turn6 turn7');
  });
});

describe('a call with `conversation`', () => {
  test.each([...Array(rounds(1, 20)).keys()])(
    'a random chat passes on each allowed message once: %i',
    async (seed) => {
      const random = new Random(seed);
      const thread = open('front');
      const sent: { id: string; kind: string }[] = [];
      for (let turn = 0; turn < 10; turn += 1) {
        const [id, kind] = [`message${turn}`, random.oneOf(['ASK', 'BUY', 'BLOCK', 'THROW', 'FAIL'])];
        // An index beyond the end replaces nothing.
        const [replaced] = sent.splice(Math.floor(random.between(0, 4 * sent.length)));
        sent.push({ id, kind });
        const replies = kind === 'FAIL' ? ['FAIL'] : [];
        await Promise.allSettled([
          say(thread, `${id} ${kind} SECRET`, replies, { id, replaces: replaced?.id }),
        ]);
        if (kind === 'BLOCK') continue;
        const allowed = sent.filter((one) => one.id === id || !['BLOCK', 'THROW'].includes(one.kind));
        expect(
          lastTexts()
            .join()
            .match(/message\d/g),
        ).toEqual(allowed.map((one) => one.id));
      }
      expect(findSecrets([...requestsOf('support'), ...requestsOf('sales')])).toEqual([]);
    },
  );

  test('its agents read only the messages that the code has passed on to them', async () => {
    const thread = open('front');
    await say(thread, 'I am Ada, SECRET1.');
    await say(thread, 'BLOCK SECRET2');
    await say(thread, 'Who am I?');
    expect(lastTexts()).toEqual(['I am Ada, [hidden].', 'Answer of support.', 'Who am I?']);
    await say(thread, 'BUY');
    expect(lastTexts().slice(0, 2)).toEqual(['I am Ada, [hidden].', 'support said:\nAnswer of support.\n\n']);
    expect(findSecrets([...requestsOf('support'), ...requestsOf('sales')])).toEqual([]);
  });

  longTest(
    'its agent learns the writes of a failed turn once, but not a message that was blocked later',
    async () => {
      const thread = open('front');
      await expect(say(thread, 'Mail SECRET1', ['mail', 'FAIL'])).rejects.toThrow('insufficient_quota');
      await expect(say(thread, 'THROW')).rejects.toThrow('Blocked');
      await say(thread, 'Again.');
      await say(thread, 'Thanks.');
      expect(lastTexts()).toEqual([
        'Mail [hidden]',
        expect.stringMatching(/got no answer.*These calls ran.*: mail\./),
        '[A message that could not be processed]',
        expect.stringContaining('got no answer'),
        'Again.',
        'Answer of support.',
        'Thanks.',
      ]);
    },
  );

  test('its agent forgets a blocked message although outer code has caught the error', async () => {
    const thread = open('outer');
    await say(thread, 'THROW', ['book']);
    await say(thread, 'Next.');
    expect(lastTexts()).toEqual([
      '[A message that could not be processed]',
      expect.stringMatching(/were undone.*book/),
      'Next.',
    ]);
  });

  longTest('its agent learns the writes after a handoff, and the message of a stopped turn', async () => {
    const thread = open('front');
    await say(thread, 'BUY', ['transfer_to_support', 'mail']);
    await sayAndStop(thread, 'Wait SECRET1');
    await say(thread, 'Next.');
    expect(lastTexts().join()).toMatch(/These calls ran.*: mail\..*Wait \[hidden\]/);
  });

  longTest('a second try learns the writes of a call that the code has given up', async () => {
    await say(open('outer'), 'THROW RETRY', ['mail']);
    expect(lastTexts()).toEqual([expect.stringMatching(/These calls ran.*: mail\.\]\s+Again\.$/)]);
  });

  longTest('a conversation that exceeds the window keeps its summary for the next turns', async () => {
    const thread = open('front');
    for (const word of ['One', 'Two', 'Three']) await say(thread, `${word} SECRET1 ${'x'.repeat(8000)}`);
    window = 20_000;
    await say(thread, 'Four.');
    await say(thread, 'Five.');
    expect(requests().filter(isSummary)).toHaveLength(1);
    expect(lastTexts()).toEqual([
      'Summary of the conversation so far:\nA summary.\n\nFour.',
      'Answer of support.',
      'Five.',
    ]);
    expect(findSecrets()).toEqual([]);
  });

  longTest('the calls of parallel steps all stay', async () => {
    const thread = open('outer');
    await say(thread, 'One.+Two.');
    await say(thread, 'Next.');
    expect(lastTexts()).toEqual(expect.arrayContaining(['One.', 'Two.', 'Next.']));
  });

  longTest('its agent forgets an edited message, and learns which calls stay or were undone', async () => {
    const thread = open('front');
    await say(thread, 'Old SECRET1', ['mail'], { id: 'first' });
    const booked = await say(thread, 'New', ['book'], { replaces: 'first' });
    await (await booked.undo()).result();
    await say(thread, 'And now?');
    expect(lastTexts().join('\n')).toMatch(
      /^\[I have replaced.*\n.*ran.*: mail\.\]\nNew[^]*were undone.*book/,
    );
    expect(lastTexts().join()).not.toMatch(/Old|SECRET/);
  });

  test.each([
    ['completed', []],
    ['failed', ['FAIL']],
  ])('its write asks a person after a %s turn with untrusted text', async (_name, replies) => {
    const thread = open('front');
    await Promise.allSettled([say(thread, 'PASTE', replies)]);
    next = ['mail'];
    const turn = await thread.send('Mail.');
    let questions = 0;
    for await (const event of turn.events({ follow: true })) {
      if (event.type !== 'questionAsked') continue;
      questions += 1;
      await turn.answer(event.step, 'no', { hash: event.hash });
    }
    expect([questions, effects]).toEqual([1, []]);
  });
});

test('a deletion removes the messages of a conversation and of a handoff', async () => {
  const { artifacts } = cadre.client;
  const [guarded, handing] = [open('front'), open('clerk')];
  const { state } = await (await say(guarded, 'Erase me.')).describe();
  const { stored } = (state.steps['answer.support'] as any).history;
  const { record } = JSON.parse(Buffer.from(await artifacts.get(stored)).toString()).history.blocks[0];
  const handed: any = await (await say(handing, 'Erase me too.', ['transfer_to_other'])).describe();
  const { block: messages } = handed.state.plan.steps[1].conversation;
  const countStored = async () =>
    [await artifacts.recall(record), await artifacts.get(messages).catch(() => undefined)].filter(Boolean)
      .length;
  expect(await countStored()).toBe(2);
  for (const { id } of [guarded, handing]) await cadre.client.delete(id);
  expect(await countStored()).toBe(0);
});
