// Summaries of a thread that fail, and those that a regeneration finds again.
// oxlint-disable typescript/no-explicit-any -- `loadSdk` has no types.
import { z } from 'zod';
import { modelAgent } from '../../../src';
import type { Thread } from '../../../src/features/thread/client/thread';
import type { Script, ScriptedReply, ScriptedRequest } from '../../../src/testing/scripted-model';
import { modelOfFile } from '../../models/scripted';
import { loadSdk } from '../../support/sdk-versions';
import { type ServerCadre, startServerCadre } from '../../support/server-cadre';
import { SOAK } from '../../support/size';

const model = modelOfFile();
const desk = modelAgent({
  name: 'desk',
  description: 'Helps',
  model: 'openai/gpt-6-luna',
  instructions: 'Help.',
});
const pay = jest.fn(() => 'Paid.');
const onError = jest.fn();
/** This agent drops the earlier turns, unless the user's message is "all". */
const forgetful = modelAgent({
  name: 'forgetful',
  description: 'Helps',
  agent: new (loadSdk(7).ToolLoopAgent)({
    model: 'openai/gpt-6-luna',
    tools: {
      read: { inputSchema: z.object({}), execute: () => 'A page.' },
      pay: { inputSchema: z.object({}), execute: pay },
    },
    onError,
    prepareStep: ({ messages }: any) => {
      const at = messages.findLastIndex(({ role }: any) => role === 'user');
      return { messages: messages.slice(JSON.stringify(messages[at]).includes('"all"') ? 0 : at) };
    },
  } as any),
  rights: { read: { effect: 'read' }, pay: { effect: 'write' } },
});
const EMPTY: ScriptedReply = { kind: 'answer', reasoning: 'Hm.' };
const TOO_LONG: ScriptedReply = {
  kind: 'error',
  status: 400,
  message: 'The input exceeds the context window',
};
const isSummary = ({ system }: ScriptedRequest): boolean => system.startsWith('Summarise');

let cadre: ServerCadre;
beforeAll(async () => {
  cadre = await startServerCadre([desk, forgetful]);
});
afterAll(() => cadre.close());

/** Answers with the door code, if the conversation still has it. */
const script =
  (summary: ScriptedReply, window = Infinity): Script =>
  (request) => {
    if (isSummary(request)) return summary;
    if (request.bytes > window) return TOO_LONG;
    return /code is \d{4}/.exec(request.messages.map(({ text }) => text).join())?.[0] ?? 'forgotten';
  };

/** Returns the answer or the error, and the number of requests for a summary. */
async function say(thread: Thread, text: string, options = {}): Promise<[string, number]> {
  model.calls.length = 0;
  const turn = await thread.send(text, options);
  const answer = await turn.result().catch(({ message }: Error) => message);
  return [answer, model.calls.filter(({ request }) => isSummary(request)).length];
}

async function fill(id: string, turns: number, agent = 'desk'): Promise<Thread> {
  const thread = cadre.client.thread(id, { agent });
  for (let n = 0; n < turns; n += 1)
    await say(thread, `${n === 0 ? 'The code is 4471' : n} ${'x'.repeat(60_000)}`);
  return thread;
}

/** A name, the reply to each request for a summary, and the number of those requests in one turn. */
type FailedSummary = [string, ScriptedReply, number];
const EMPTY_SUMMARY: FailedSummary = ['empty', EMPTY, 3];
const FILTERED_SUMMARY: FailedSummary = ['filtered', { kind: 'answer', finish: 'content-filter' }, 1];
const REFUSED_SUMMARY: FailedSummary = [
  'refused',
  { kind: 'error', status: 400, message: 'Invalid prompt' },
  1,
];

test.each(SOAK ? [EMPTY_SUMMARY, FILTERED_SUMMARY] : [EMPTY_SUMMARY])(
  'a chat that fits continues if its summary is %s, and pays for it only after a pause',
  async (id, reply, calls) => {
    model.becomes(script(reply));
    const thread = await fill(id, 5);
    expect(await say(thread, 'one', { id: 'm1' })).toEqual(['code is 4471', calls]);
    expect(await say(thread, 'one', { replaces: 'm1' })).toEqual(['code is 4471', 0]);
    model.becomes(script('The code is 4471'));
    expect(await say(thread, 'two')).toEqual(['code is 4471', 0]);
    expect(await say(thread, 'three')).toEqual(['code is 4471', 0]);
    expect(await say(thread, 'four')).toEqual(['code is 4471', 1]);
    expect(model.calls.at(-1)?.request.messages[0]?.text).toMatch(/^Summary/);
  },
);

test.each([...(SOAK ? [EMPTY_SUMMARY] : []), FILTERED_SUMMARY, REFUSED_SUMMARY])(
  'a chat that no longer fits continues with its newest turns if its summary is %s, and stops paying for it',
  async (id, reply, calls) => {
    model.becomes(script(reply));
    const thread = await fill(`full-${id}`, 3);
    model.becomes(script(reply, 50_000));
    expect(await say(thread, 'The new code is 1234')).toEqual(['code is 1234', calls]);
    expect(await say(thread, 'two')).toEqual(['code is 1234', calls]);
    expect(await say(thread, 'three')).toEqual(['code is 1234', 0]);
    expect(model.calls.at(-1)?.request.messages[0]?.text.match(/turns are left out/g)).toHaveLength(1);
  },
);

test('a small context window gets the newest turns of a single block', async () => {
  model.becomes(script(EMPTY, 12_000));
  const thread = cadre.client.thread('small', { agent: 'desk' });
  await say(thread, 'x'.repeat(8000));
  await say(thread, 'The code is 1234');
  expect(await say(thread, 'y'.repeat(8000))).toEqual(['code is 1234', 3]);
});

test('a chat that no longer fits gets its oldest turns back with the next summary', async () => {
  model.becomes(script(EMPTY));
  const thread = await fill('once', 2);
  model.becomes(script(EMPTY, 100_000));
  expect(await say(thread, 'one')).toEqual(['code is 4471', 3]);
  expect(JSON.stringify(model.calls.at(-1)?.request.body)).not.toContain('The code is');
  model.becomes(script('The code is 4471', 100_000));
  expect(await say(thread, 'two')).toEqual(['code is 4471', 1]);
  expect(JSON.stringify(model.calls.find(({ request }) => isSummary(request)))).toContain('The code is');
});

test('a regeneration and an edit reuse the summary of the turns that stay', async () => {
  model.becomes(script('The code is 4471'));
  const thread = await fill('regenerated', 5);
  expect(await say(thread, 'one', { id: 'm1' })).toEqual(['code is 4471', 1]);
  expect(await say(thread, 'one', { replaces: 'm1', id: 'm2' })).toEqual(['code is 4471', 0]);
  expect(await say(thread, 'other', { replaces: 'm2' })).toEqual(['code is 4471', 0]);
  expect(model.calls.at(-1)?.request.messages[0]?.text).toMatch(/^Summary/);
  expect((await thread.cost()).total.calls).toBe(9);
});

test('the earlier turns are measured after `prepareStep`', async () => {
  model.becomes(script('The code is 4471'));
  const thread = await fill('measured', 5, 'forgetful');
  expect(await say(thread, 'one')).toEqual(['forgotten', 0]);
  expect(await say(thread, 'all')).toEqual(['code is 4471', 1]);
  expect(model.calls).toHaveLength(2);
  expect(onError).not.toHaveBeenCalled();
});

test('a write tool asks for approval although `prepareStep` has dropped the untrusted text', async () => {
  model.becomes(({ messages }) =>
    messages.length > 1
      ? 'Done.'
      : { kind: 'answer', toolCalls: [{ name: messages[0]?.text ?? '', input: {} }] },
  );
  const thread = cadre.client.thread('dropped', { agent: 'forgetful' });
  await say(thread, 'read');
  const turn = await thread.send('pay');
  let hasAsked = false;
  for await (const { type } of turn.parts()) {
    hasAsked = type === 'question';
    if (hasAsked) break;
  }
  expect(hasAsked).toBe(true);
  expect(JSON.stringify(model.calls.at(-1)?.request.body)).not.toContain('A page.');
  expect(pay).not.toHaveBeenCalled();
  await turn.cancel();
});
