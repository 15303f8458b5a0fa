// An answer that replaces a tool call goes back to the model.
import { z } from 'zod';
import type { AnyAgent } from '../../src/activities/define-agent';
import { modelAgent } from '../../src/models/model-agent';
import type { LoopState } from '../../src/storage/transcript/entries';
import type { ScriptedReply } from '../../src/testing/scripted-model';
import { watchDroppedCalls } from '../../src/models/loop/dropped-call';
import { StepTranscript } from '../../src/models/loop/transcript';
import { DOWN, attemptsOfEachTest, calling, inOrder } from './loop/attempts';

type DroppedCalls = { watchDroppedCalls: typeof watchDroppedCalls };

jest.mock('../../src/models/loop/dropped-call', () => {
  const actual = jest.requireActual<DroppedCalls>('../../src/models/loop/dropped-call');
  return { ...actual, watchDroppedCalls: jest.fn(actual.watchDroppedCalls) };
});

const step = attemptsOfEachTest();
const CALL = '{"name": "book", "arguments": {"city": "Rome"}}';
const TAGGED = `<tool_call>\n${CALL}\n</tool_call>`;
const COMMENTARY: ScriptedReply = { kind: 'answer', commentary: 'I will book it.' };
const BOOK = calling('book', { city: 'Rome' });
const CUT = calling('book', { city: 'Oslo' }, { text: 'I book it.', finish: 'length' });

let booked: string[];
let opening: jest.SpyInstance;
beforeEach(() => {
  booked = [];
  opening = jest.spyOn(StepTranscript.prototype, 'open');
});
afterEach(() => {
  opening.mockRestore();
});

const book = {
  description: 'Books a room',
  input: z.object({ city: z.string() }),
  trusted: true,
  // Otherwise a call that never runs fails the step. See `rules/final-check.test.ts`.
  onFailure: 'return' as const,
  run: ({ city }: { city: string }): number => booked.push(city),
};

function makeClerk(more: object = {}): AnyAgent {
  return modelAgent({
    name: 'clerk',
    description: 'Books',
    model: 'openai/gpt-6-luna',
    instructions: 'Book.',
    tools: { book },
    ...more,
  });
}

function readState(): LoopState {
  return (opening.mock.contexts.at(-1) as StepTranscript).state;
}

function readLastText(request: number): string | undefined {
  return step.requests[request]?.messages.findLast(({ role }) => role === 'user')?.text;
}

test.each<ScriptedReply>([
  TAGGED,
  CALL,
  `[${CALL}]`,
  `${TAGGED}\n${TAGGED}`,
  `[TOOL_CALLS][${CALL}]`,
  `\`\`\`json\n${CALL}\n\`\`\``,
  '<|python_tag|>{"name": "book", "parameters": {"city": "Rome"}}',
  '{"type": "function", "function": {"name": "book", "arguments": "{}"}}',
  '<tool_call>\n<function=book>\n<parameter=city>\nRome\n</parameter>\n</function>\n</tool_call>',
  COMMENTARY,
])('a dropped call does not run, and the model can make it (%j)', async (slip) => {
  const { output } = await step.run(makeClerk(), inOrder(slip, calling('book', { city: 'Oslo' })));
  expect([output, booked, readState().hasDroppedCall]).toEqual(['done', ['Oslo'], undefined]);
});

test.each([
  `A model sends ${CALL}`,
  `${TAGGED} is a call.`,
  '{"name": "Ada", "arguments": {}}',
  '{"name": "book"}',
  '[]',
])('the text %j is an answer', async (text) => {
  const { output } = await step.run(makeClerk(), inOrder(text));
  expect([output, readState().hasDroppedCall]).toEqual([text, undefined]);
});

test.each([{ tools: {} }, { prepare: () => ({ activeTools: [] }) }])(
  'an agent without tools may answer with a call (%#)',
  async (options) => {
    const { output } = await step.run(makeClerk(options), inOrder(TAGGED));
    expect([output, readState().hasDroppedCall]).toEqual([TAGGED, undefined]);
  },
);

test.each([
  ['agents', 'expert'],
  ['handoffs', 'transfer_to_expert'],
])('a call of one of the %s goes back too', async (option, name) => {
  const clerk = makeClerk({ tools: {}, [option]: [makeClerk({ name: 'expert' })] });
  expect((await step.run(clerk, inOrder(JSON.stringify({ name, arguments: {} })))).output).toBe('done');
});

test('the answer is used after two tries with tools', async () => {
  const { output } = await step.run(makeClerk(), () => TAGGED);
  expect([output, booked, readState().hasDroppedCall]).toEqual([TAGGED, [], true]);
  expect(step.requests.map(({ tools }) => tools.length)).toEqual([1, 1, 1]);
});

test('later attempts keep the count of tries, and end in the same way', async () => {
  await expect(step.run(makeClerk(), inOrder(TAGGED, TAGGED, DOWN))).rejects.toThrow('503');
  for (const requests of [1, 0]) {
    const { output } = await step.run(makeClerk(), () => TAGGED);
    expect([output, step.requests.length, readState().hasDroppedCall]).toEqual([TAGGED, requests, true]);
  }
});

test.each<[string, object, ScriptedReply[]]>([
  ['no call with tools is left', { maxSteps: 2 }, []],
  ['the tool has completed', {}, [BOOK]],
  ['`output` accepts it', { output: z.object({ name: z.string() }) }, []],
])('the answer is used at once if %s', async (_title, options, before) => {
  await step.run(makeClerk(options), inOrder(...before, CALL));
  expect(step.requests).toHaveLength(before.length + 1);
  expect(readState().hasDroppedCall).toBe(true);
});

test('a call that `output` refuses is requested again', async () => {
  const clerk = makeClerk({ output: z.object({ room: z.number() }) });
  await step.run(clerk, inOrder(CALL, BOOK, '{"room":1}'));
  expect(readLastText(1)).toContain('Make a real tool call');
  expect(readState().hasDroppedCall).toBeUndefined();
});

test('`check` gets no answer that goes back, and a later answer clears the mark', async () => {
  const check = jest.fn((text: string) => (text === 'done' ? undefined : 'Wrong'));
  await step.run(makeClerk({ check }), inOrder(TAGGED, BOOK, CALL));
  expect(check.mock.calls.map(([text]) => text)).toEqual([CALL, 'done']);
  expect(readState().hasDroppedCall).toBeUndefined();
});

test('the reminder after commentary names the completed writes', async () => {
  await step.run(makeClerk(), inOrder(BOOK, COMMENTARY));
  expect(readLastText(2)).toContain('do not repeat them: book.');
});

test('a conversation that an earlier release could have ended keeps its answer', async () => {
  // The transcript of such a release has no `droppedCalls`.
  const earlier = jest.mocked(watchDroppedCalls).mockImplementation(() => undefined);
  expect((await step.run(makeClerk(), inOrder(TAGGED))).output).toBe(TAGGED);
  earlier.mockImplementation(
    jest.requireActual<DroppedCalls>('../../src/models/loop/dropped-call').watchDroppedCalls,
  );
  expect(readState().droppedCalls).toBeUndefined();
  const { output } = await step.run(makeClerk(), inOrder());
  expect([output, step.requests.length, readState().hasDroppedCall]).toEqual([TAGGED, 0, true]);
});

test('the repair of a cut-off answer asks for its calls while the model has tools', async () => {
  await step.run(makeClerk({ maxOutputTokens: 200 }), inOrder(BOOK, CUT, CUT));
  expect(readLastText(2)).toMatch(/did not run\. Make these calls again.*do not repeat them: book\.$/);
  expect(step.requests[3]?.tools).toEqual([]);
  expect(readLastText(3)).toMatch(/did not run\. Answer again, from the start, with the answer alone\.$/);
  expect(booked).toEqual(['Rome']);
});

test('an answer that went back counts if the model then gives none', async () => {
  const { output } = await step.run(makeClerk(), inOrder(BOOK, COMMENTARY, '', '', ''));
  expect([output, booked, readState().hasDroppedCall]).toEqual(['I will book it.', ['Rome'], true]);
});

test('a call as text does not go back after a write that may have had its effect', async () => {
  const run = ({ city }: { city: string }): never => {
    booked.push(city);
    throw new Error('The reply was lost');
  };
  const { output } = await step.run(
    makeClerk({ tools: { book: { ...book, run } } }),
    inOrder(BOOK, CALL, BOOK),
  );
  expect([output, booked]).toEqual([CALL, ['Rome']]);
});
