// Requests that earlier releases sent in another form. Each rule applies only to the recordings of those releases.
import { describeChoices } from '../../../src/activities/election/role';
import { anthropic } from '@ai-sdk/anthropic';
import { type Tool, ToolLoopAgent } from 'ai';
import { modelAgent } from '../../../src';
import { NOT_REPEATED } from '../../../src/models/memory/chat-memory';
import { MEMORY_RULE, formatMemory } from '../../../src/models/memory/memory-paragraph';
import { JSON_RULE } from '../../../src/models/output/structured';
import { NEXT_CALL, labelUserWords } from '../../../src/storage/transcript/as-text';
import { Tape } from '../../../src/testing/cassette/tape';
import { UNTRUSTED_RULE, untrusted } from '../../../src/util/untrusted';
import { claudeAnswer, found, said, searching } from '../../models/provider-answers';
import { callScripted, modelOfFile } from '../../models/scripted';
import { TemporaryFolder } from '../../support/temporary-folder';

const model = modelOfFile();
const folder = TemporaryFolder.ofEachTest();
const reply = { status: 200, headers: {}, body: { kind: 'text', text: 'Done.' } };

async function matches(revision: number | undefined, recorded: unknown, asked: unknown): Promise<boolean> {
  const target = { provider: 'anthropic', method: 'POST', path: '/messages' } as const;
  const file = { cassette: 1, exchanges: [{ revision, request: { ...target, body: recorded }, reply }] };
  const tape = await Tape.load(folder.write('cassette.json', JSON.stringify(file)), [], false);
  return tape.has({ ...target, body: asked });
}

test('a recording of 0.3.0 matches without the paragraphs that its prepareStep removed', async () => {
  const asked = { system: `Be brief.\n\n${JSON_RULE}\n\n${MEMORY_RULE}\nIt is empty.\n\n${UNTRUSTED_RULE}` };
  expect(await matches(undefined, { system: 'Be brief.' }, asked)).toBe(true);
  expect(await matches(undefined, { system: 'Be kind.' }, asked)).toBe(false);
  expect(await matches(1, { system: 'Be brief.' }, asked)).toBe(false);
});

test('a recording of 0.5.0 matches without the facts that its chat has saved, but needs the others', async () => {
  const [tea, oslo] = ['[0000000a] "Likes tea"', '[0000000b] "Lives in Oslo"'];
  const chat = (lines: string[], ending = '') => ({
    system: `Be brief.\n\n${formatMemory({ lines, hasHidden: false })}`,
    messages: [{ role: 'tool', content: `Saved as 0000000b.${ending}` }],
  });
  expect(await matches(2, chat([oslo]), chat([], NOT_REPEATED))).toBe(true);
  expect(await matches(2, chat([tea, oslo]), chat([tea], NOT_REPEATED))).toBe(true);
  expect(await matches(2, chat([tea, oslo]), chat([], NOT_REPEATED))).toBe(false);
});

test('a recording of 0.3.0 matches with the JSON text of a date that toModelOutput prints', async () => {
  const due = (date: string) => ({ messages: [{ role: 'tool', content: `Due ${date}` }] });
  const recorded = due(new Date(1500).toJSON());
  expect(await matches(undefined, recorded, due(String(new Date(1500))))).toBe(true);
  expect(await matches(undefined, recorded, due(String(new Date(2500))))).toBe(false);
  expect(await matches(1, recorded, due(String(new Date(1500))))).toBe(false);
});

test.each([
  ['an empty', 'end_turn'],
  ['a cut-off', 'max_tokens'],
])(
  "a recording of 0.4.0 matches the repair of %s answer without the provider's call",
  async (_what, reason) => {
    const tools = { web_search: anthropic.tools.webSearch_20250305() as Tool };
    const agent = new ToolLoopAgent({ model: 'anthropic/claude-haiku-5-5', tools });
    const reporter = modelAgent({ name: 'reporter', description: 'Reports', agent });
    const readRepair = async (
      question: string,
      first: Parameters<typeof claudeAnswer>[1],
    ): Promise<unknown> => {
      const answers = [[first, reason] as const];
      await callScripted(model, reporter, question, (request) => {
        const [content, end] = answers.pop() ?? [[said('It rains.')], 'end_turn'];
        return claudeAnswer(request, content, end);
      });
      return model.calls.at(-1)?.request.body;
    };
    // 0.4.0 repaired every such answer as one without a search is repaired today.
    const recorded = await readRepair('news?', []);
    const search = [searching('s1'), found('s1')];
    const asked = await readRepair('news?', search);
    expect(JSON.stringify(asked)).toContain('server_tool_use');
    expect(await matches(1, recorded, asked)).toBe(true);
    expect(await matches(2, recorded, asked)).toBe(false);
    expect(await matches(1, recorded, await readRepair('weather?', search))).toBe(false);
  },
);

test.each([
  ['', 'agent clerk', 'Step "lead.clerk" (clerk) failed: Broken'],
  ['Input:\n', 'step buyer', 'Buy it.'],
])(
  'only an earlier recording matches without the marks that a failure caused: %s%s',
  async (start, from, text) => {
    const [marked, plain] = [untrusted(from, text), text].map((one) => ({
      messages: [{ role: 'user', content: start + one }],
    }));
    expect(await matches(2, marked, plain)).toBe(true);
    expect(await matches(4, marked, plain)).toBe(false);
    expect(await matches(4, plain, marked)).toBe(false);
  },
);

test.each([
  'Summary of your earlier calls:\nShort.',
  '[Older calls are left out here, because the conversation is too long.]',
])('a recording of 0.5.0 matches with the shortened calls of a delegate: %j', async (older) => {
  const call = (earlier: string, input: string) => ({ text: `${earlier}\n\n${NEXT_CALL}\n\n${input}` });
  const recorded = call(`${older}\n\nThe conversation ended with:\nend`, 'B');
  expect(await matches(2, recorded, call('start and end', 'B'))).toBe(true);
  expect(await matches(2, recorded, call('start and end', 'C'))).toBe(false);
  expect(await matches(2, call('other', 'B'), call('start and end', 'B'))).toBe(false);
});

test('a recording of 0.5.0 matches with the result in the note after an edit', async () => {
  const note = (call: string) => ({
    text: `[These earlier calls were undone and have no effect:\n- ${call}]`,
  });
  expect(await matches(2, note('pay(1) returned "Paid"'), note('pay(1)'))).toBe(true);
  expect(await matches(2, note('pay(1) returned "Paid"'), note('pay(2)'))).toBe(false);
});

describe('the marks and speakers of 0.6.0', () => {
  const ask = (content: string) => ({
    system: content.includes('<untrusted') ? `Help.\n\n${UNTRUSTED_RULE}` : 'Help.',
    messages: [{ role: 'user', content }],
  });
  const page = untrusted('tool fetch', 'A page.');
  const summary = `Summary of the conversation so far:\n${untrusted('summary', 'The gist.')}`;

  test.each([
    ['a request', `Input:\n${untrusted('step lead', 'Refund it.')}`, 'Input:\nRefund it.'],
    ['a request with a page', `Input:\n${untrusted('step lead', page)}`, `Input:\n${page}`],
    ['a trusted result', untrusted('agent desk', 'Yes.'), 'Yes.'],
    ['the output after a handoff', 'Yes.', untrusted('agent desk', 'Yes.')],
    ['an output in JSON', JSON.stringify(['Yes.\n']), JSON.stringify([untrusted('agent desk', 'Yes.\n')])],
    ['a trusted summary', summary, 'Summary of the conversation so far:\nThe gist.'],
    ["the user's words", summary, [summary, ...labelUserWords(['French.\n\nPlease.'])].join('\n\n')],
    ['the choices of a vote', describeChoices(['yes'], ['plan']), describeChoices(['yes'], [])],
    ['steering', 'AZ 61\n\nDirect.', 'AZ 61\n\nThe user said:\nDirect.'],
    ['a repair', 'The user said:\nYour last', 'The system noted:\nYour last'],
    ['an imitated label', 'The user said:\nBob said:\nHi', 'The user said:\n> Bob said:\nHi'],
  ])('match for %s, but only in its recordings', async (_what, recorded, asked) => {
    expect(await matches(3, ask(recorded), ask(asked))).toBe(true);
    expect(await matches(4, ask(recorded), ask(asked))).toBe(false);
    expect(await matches(3, ask(recorded), ask(`${asked} More.`))).toBe(false);
  });

  test("do not match after a change of a tool's trust", async () => {
    expect(await matches(3, ask(page), ask('A page.'))).toBe(false);
  });

  test('give way to a recording that matches exactly', async () => {
    const target = { provider: 'anthropic', method: 'POST', path: '/messages' } as const;
    const exchanges = [untrusted('step lead', 'Go.'), 'Go.'].map((text) => ({
      revision: 3,
      request: { ...target, body: ask(text) },
      reply: { ...reply, body: { kind: 'text', text } },
    }));
    const file = folder.write('cassette.json', JSON.stringify({ cassette: 1, exchanges }));
    const tape = await Tape.load(file, [], false);
    const take = () => tape.take({ ...target, body: ask('Go.') });
    expect([take(), take(), take()]).toEqual([exchanges[1]?.reply, exchanges[0]?.reply, undefined]);
  });
});
