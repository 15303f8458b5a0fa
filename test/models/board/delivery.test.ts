// A model with `board: true` gets the notes of others. Its tool `pause` lets the test act between two model calls.
import { ApplicationFailure } from '@temporalio/common';
import { ToolLoopAgent, pruneMessages, stepCountIs } from 'ai';
import { z } from 'zod';
import { type AnyAgent, type Board, defineAgent, defineTask, defineTeam, modelAgent } from '../../../src';
import { StepBoard } from '../../../src/activities/board/step-board';
import { NEW_NOTES, WITHDRAWN_NOTES } from '../../../src/core/prompts/board-texts';
import { ScriptedModel, type ScriptedReply, type ScriptedRequest, callTask } from '../../../src/testing';

const MARKED = /<untrusted id="(\w+)" from="[^"]*">\n(.*?)\n<\/untrusted id="\1">/gs;
const use = (name: string, input = {}): ScriptedReply => ({ kind: 'answer', toolCalls: [{ name, input }] });
const PAUSE = use('pause');

function defer<Value = void>() {
  let resolve: (value: Value) => void = () => undefined;
  const promise = new Promise<Value>((given) => (resolve = given));
  return { promise, resolve };
}

/** The other step of the task. It is trusted, runs until the model has ended, and fails on request. */
class Peer {
  private readonly board = defer<Board>();
  readonly end = defer<'fails' | 'completes'>();
  readonly isGone = defer();
  readonly agent = defineAgent({
    name: 'peer',
    description: 'Posts',
    input: z.unknown(),
    output: z.null(),
    trusted: true,
    act: async (_input, { board }) => {
      this.board.resolve(board);
      if ((await this.end.promise) === 'fails') throw ApplicationFailure.nonRetryable('No');
      return null;
    },
  });

  async post(...values: unknown[]): Promise<void> {
    for (const value of values) await (await this.board.promise).post(value);
  }

  fail(): Promise<void> {
    this.end.resolve('fails');
    return this.isGone.promise;
  }
}

let peer: Peer;
let replies: ScriptedReply[];
let pauses: (() => unknown)[];
let requests: ScriptedRequest[];
let paid: number;
beforeEach(() => {
  [peer, replies, pauses, requests, paid] = [new Peer(), [], [], [], 0];
});
afterEach(() => jest.restoreAllMocks());

const model = ScriptedModel.imitate('openai/gpt-6-luna', (request) => {
  requests.push(request);
  return replies.shift() ?? 'Done.';
});
const input = z.object({});
const pause = async () => (await pauses.shift()?.(), 'Continue.');
const tools = {
  pause: { description: 'Waits', input, effect: 'read', trusted: true, run: pause },
  pay: { description: 'Pays', input, trusted: true, repeatable: true, run: () => (paid += 1) },
} as const;
const makeReader = (options: object = {}): AnyAgent =>
  modelAgent({
    name: 'reader',
    description: 'Reads',
    instructions: 'Work.',
    model,
    tools,
    board: true,
    ...options,
  });
const toolCalls = 'before-last-message';
const makeWrapped = (prunes = false): AnyAgent =>
  modelAgent({
    name: 'reader',
    description: 'Reads',
    board: true,
    rights: { pause: { effect: 'read', trusted: true } },
    agent: new ToolLoopAgent({
      model,
      tools: { pause: { inputSchema: input, execute: pause } },
      stopWhen: stepCountIs(10),
      prepareStep: ({ messages }) => ({
        messages: prunes ? pruneMessages({ messages, toolCalls }) : messages,
      }),
    }),
  });

function run(reader = makeReader(), options: object = {}) {
  const work = defineTask({
    name: 'work',
    description: 'Runs both',
    input,
    async run(_input, { call }) {
      const other = call(peer.agent, null).catch(() => peer.isGone.resolve());
      const output = await call(reader, 'Go');
      peer.end.resolve('completes');
      await other;
      return output;
    },
  });
  return callTask(
    'work',
    {},
    { config: defineTeam({ agents: [reader, peer.agent], tasks: [work] }), ...options },
  );
}

const textsOf = (request?: ScriptedRequest): string[] => request?.messages.map(({ text }) => text) ?? [];

/** Returns the marked texts under a heading in the last message of each request. */
function listUnder(heading: string): string[][] {
  return requests.map((request) => {
    const [, rest = ''] = textsOf(request).at(-1)?.split(heading) ?? [];
    return [...(rest.split('\n\n')[0] ?? '').matchAll(MARKED)].map(([, , text = '']) => text);
  });
}

function expectGrowingPrompts(): void {
  for (const [index, request] of requests.slice(1).entries()) {
    const before = textsOf(requests[index]);
    expect(textsOf(request).slice(0, before.length)).toEqual(before);
    expect(request.system).toBe(requests[0]?.system);
  }
}

describe.each([
  ["Cadre's own loop", makeReader],
  ['a ToolLoopAgent with a hook', makeWrapped],
])('a model in %s', (_name, make) => {
  test('gets each note of others once, after the messages that it has read', async () => {
    replies = [PAUSE, use('postNote', { text: 'mine' }), PAUSE];
    pauses = [() => peer.post('first', { port: 'Calais' }), () => peer.post('third')];
    expect(await run(make())).toBe('Done.');
    expect(listUnder(NEW_NOTES)).toEqual([[], ['first', '{"port":"Calais"}'], [], ['third']]);
    expectGrowingPrompts();
  });

  test('receives a withdrawal only if it has seen the note', async () => {
    replies = [PAUSE, PAUSE, PAUSE];
    pauses = [() => peer.post('seen'), () => peer.post('unseen').then(() => peer.fail())];
    await run(make());
    expect(listUnder(WITHDRAWN_NOTES)).toEqual([[], [], ['seen'], []]);
    expect(textsOf(requests.at(-1)).join()).not.toContain('unseen');
    expectGrowingPrompts();
  });
});

test('a write runs before the first note, and asks after that of a trusted agent', async () => {
  replies = [use('pay'), PAUSE, use('postNote', { text: 'mine' }), use('pay')];
  // The task ends at the question only when its other step has ended.
  pauses = [() => peer.post('Pay again').then(() => peer.end.resolve('completes'))];
  await expect(run()).rejects.toThrow(
    "The model has read a note on the board, which is not trusted. If pay changes nothing, set `effect: 'read'` on it. If pay is harmless",
  );
  expect(paid).toBe(1);
  expect(textsOf(requests.at(-1)).at(-1)).toBe('Posted.');
});

test('a retry sends the same prompt, and the next call has the note that came in between', async () => {
  const failing = ScriptedModel.imitate('openai/gpt-6-luna', async (request) => {
    if (requests.push(request) !== 2) return replies.shift() ?? 'Done.';
    await peer.post('late');
    return { kind: 'error', status: 500 };
  });
  replies = [PAUSE, PAUSE];
  pauses = [() => peer.post('early')];
  await run(makeReader({ model: failing }), { full: true });
  expect(listUnder(NEW_NOTES)).toEqual([[], ['early'], ['early'], ['late']]);
  expect(textsOf(requests[2])).toEqual(textsOf(requests[1]));
});

test('a note comes last also after the repair of an empty answer', async () => {
  const silent = ScriptedModel.imitate('openai/gpt-6-luna', async (request) => {
    const turn = requests.push(request);
    if (turn === 2) await peer.post('late');
    return [PAUSE, ''][turn - 1] ?? 'Done.';
  });
  await run(makeReader({ model: silent }));
  expect(listUnder(NEW_NOTES)).toEqual([[], [], ['late']]);
});

test('a hook that prunes tool calls keeps the result before a note', async () => {
  replies = [PAUSE];
  pauses = [() => peer.post('late')];
  await run(makeWrapped(true));
  expect(textsOf(requests[1]).at(-2)).toContain('Continue.');
  expect(listUnder(NEW_NOTES)).toEqual([[], ['late']]);
});

test("a provider that refuses a note after a tool's result gets an answer between them", async () => {
  const strict = ScriptedModel.imitate('openai/gpt-6-luna', (request) => {
    requests.push(request);
    const roles = request.messages.map(({ role }) => role).join();
    const message = "Unexpected role 'user' after role 'tool'";
    if (roles.includes('tool,user')) return { kind: 'error', status: 400, message };
    return replies.shift() ?? 'Done.';
  });
  replies = [PAUSE, PAUSE];
  pauses = [() => peer.post('one'), () => peer.post('two')];
  await run(makeReader({ model: strict }));
  expect(listUnder(NEW_NOTES)).toEqual([[], ['one'], ['one'], ['two']]);
});

test('the option `calls` can require a note', async () => {
  replies = ['Done.', use('postNote', { text: 'Mine' })];
  await run(makeReader({ calls: { postNote: { min: 1 } } }));
  expect(requests).toHaveLength(3);
});

test('a delegate that remembers receives a withdrawal once', async () => {
  const reader = makeReader();
  const turns = [use('pause'), use('reader', { task: 'Go' }), use('pause'), use('reader', { task: 'Go' })];
  turns.push(use('reader', { task: 'Go' }));
  const lead = makeReader({
    name: 'lead',
    board: false,
    model: ScriptedModel.imitate('openai/gpt-6-luna', () => turns.shift() ?? 'Done.'),
    agents: [{ agent: reader, remembers: true }],
  });
  pauses = [() => peer.post('rumour'), () => peer.fail()];
  await run(lead);
  const count = (heading: string) => requests.map((one) => textsOf(one).join().split(heading).length - 1);
  expect(count(NEW_NOTES)).toEqual([1, 1, 1]);
  expect(count(WITHDRAWN_NOTES)).toEqual([0, 1, 1]);
});

test('a note adds no call to a model that has used up its steps', async () => {
  replies = [PAUSE];
  pauses = [() => peer.post('note')];
  await run(makeReader({ maxSteps: 2 }));
  expect(requests.map(({ tools: offered }) => offered.length > 0)).toEqual([true, false]);
});

test('the model continues if the board does not answer, and gets the note later', async () => {
  const silence = (signal?: AbortSignal) =>
    new Promise<never>((_resolve, reject) => signal?.addEventListener('abort', () => reject(signal.reason)));
  replies = [PAUSE, PAUSE];
  pauses = [
    async () => {
      await peer.post('note');
      jest.spyOn(StepBoard.prototype, 'look').mockImplementationOnce(silence);
    },
  ];
  await run();
  expect(listUnder(NEW_NOTES)).toEqual([[], [], ['note']]);
}, 60_000);

test('a full board is an error of the tool, and the model continues', async () => {
  replies = [PAUSE, use('postNote', { text: 'x'.repeat(1000) })];
  pauses = [() => peer.post(...Array.from({ length: 16 }, (_, index) => `${index}`.padEnd(8170)))];
  expect(await run()).toBe('Done.');
  expect(textsOf(requests.at(-1)).at(-1)).toContain('The note does not fit on the board');
});

test('the agent after a handoff gets no note twice, and receives its withdrawal', async () => {
  const next = makeReader({ name: 'next' });
  replies = [PAUSE, use('transfer_to_next'), PAUSE];
  pauses = [() => peer.post('NOTE'), () => peer.fail()];
  await run(makeReader({ handoffs: [next] }));
  expect(textsOf(requests[2]).join().match(/NOTE/g)).toHaveLength(1);
  expect(listUnder(WITHDRAWN_NOTES).at(-1)).toEqual(['NOTE']);
});

test('the note of its own tool with `compensate` does not come back to the model', async () => {
  const book = {
    description: 'Books',
    input,
    trusted: true,
    run: (_input: unknown, { board }: { board: Board }) => board.post('booked').then(() => 'ok'),
    compensate: () => undefined,
  };
  replies = [use('book'), use('pay')];
  await run(makeReader({ tools: { ...tools, book } }));
  expect(paid).toBe(1);
});

test('a model without the option has no tool, and gets no notes', async () => {
  replies = [PAUSE];
  pauses = [() => peer.post('note')];
  await run(makeReader({ board: false }));
  expect(JSON.stringify(requests)).not.toMatch(/postNote|<untrusted id=\\"\w/);
});

test.each([
  ['true or false', { board: 'yes' }],
  ["the board's tool", { tools: { postNote: tools.pay } }],
  ['policy.local', { policy: { local: true } }],
])('a definition is refused with a message about %s', (message, options) => {
  expect(() => makeReader(options)).toThrow(message);
});
