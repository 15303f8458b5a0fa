// A conversation outgrows the context window of a strict model.
import { z } from 'zod';
import { failureInfo } from '../../../src/core/errors/failure-info';
import type { FailureInfo } from '../../../src/core/errors/failures';
import { isBatchFault } from '../../../src/features/batch/core/batch-fault';
import { modelAgent } from '../../../src/models/model-agent';
import { StepInbox } from '../../../src/storage/step-inbox';
import type { Script, ScriptedReply, ScriptedRequest } from '../../../src/testing/scripted-model';
import { DOWN, attemptsOfEachTest, calling, resultsIn } from './attempts';
import { REFUSE_ALL } from '../../support/refuse-all';

const step = attemptsOfEachTest();
const TOO_LONG: ScriptedReply = { kind: 'error', status: 400, message: 'prompt is too long' };
let keys: string[];
beforeEach(() => {
  keys = [];
});

const reader = ({ length = 2000, ...more }: Record<string, unknown> = {}) =>
  modelAgent({
    name: 'reader',
    description: 'Reads',
    instructions: 'Read.',
    model: 'anthropic/claude-haiku-5-5',
    tools: {
      page: {
        description: 'Returns a page',
        input: z.object({ note: z.string().optional() }),
        effect: 'read',
        run: (_input, { idempotencyKey }) => `page ${keys.push(idempotencyKey)} `.padEnd(Number(length), '.'),
      },
      send: { description: 'Sends', input: z.object({}), run: () => 'sent' },
    },
    ...more,
  });
const isSummary = ({ system }: ScriptedRequest): boolean => system.startsWith('Summarise');
const types = (decisions: readonly { type: string }[]): string[] => decisions.map(({ type }) => type);

/** Reads `pages` pages in a window of 12 KB. Each answer has reasoning, which the strict model checks. */
const reading =
  (pages: number, input: object = {}): Script =>
  (request) => {
    if (request.bytes > 12_000) return TOO_LONG;
    if (isSummary(request)) return `I have read up to page ${keys.length}.`;
    return keys.length < pages ? calling('page', input, { reasoning: `thought ${keys.length}` }) : 'done';
  };

test('after a fallback, summaries do not try the first model again', async () => {
  const agent = reader({ model: ['openai/gpt-6-luna', 'anthropic/claude-haiku-5-5'] });
  const isFirst = ({ model }: ScriptedRequest): boolean => model.startsWith('gpt');
  const { decisions } = await step.run(agent, (request) => (isFirst(request) ? DOWN : reading(12)(request)));
  expect(types(decisions)).toContain('conversationSummarised');
  expect(step.requests.filter(isFirst)).toHaveLength(1);
});

test('an overflow replaces older messages, and the summaries are charged but are no steps', async () => {
  const { output, decisions, usage } = await step.run(reader({ maxSteps: 14 }), reading(12));
  expect(output).toBe('done');
  expect(new Set(types(decisions))).toEqual(new Set(['conversationSummarised']));
  const last = step.requests.at(-1) as ScriptedRequest;
  expect(last.messages[0]?.text).toMatch(
    /the task[^]*<untrusted [^>]*from="summary">\nI have read up to page/,
  );
  expect(resultsIn(last).at(-1)).toContain('page 12');
  const answered = step.requests.filter(({ bytes }) => bytes <= 12_000);
  expect(answered.filter(isSummary).length).toBeGreaterThan(1);
  expect(usage).toMatchObject([{ calls: answered.length }]);
  // Equal calls keep counting, and the first page is still stored.
  expect(keys.map((key) => Number(key.split('-').at(-1)))).toEqual(keys.map((_, index) => index + 1));
  expect(step.countStored('"page 1 ...')).toBe(1);
});

test('long inputs of tools are replaced too', async () => {
  const { output } = await step.run(reader({ length: 10 }), reading(12, { note: 'n'.repeat(2000) }));
  expect(output).toBe('done');
});

test('at 80 % of a known window, it comes before any overflow', async () => {
  const script: Script = (request) => {
    if (isSummary(request)) return 'Summary';
    const inputTokens = keys.length === 3 ? 790_000 : 100;
    return keys.length < 5 ? calling('page', {}, { usage: { inputTokens } }) : 'done';
  };
  const { decisions } = await step.run(reader({ length: 200_000 }), script);
  expect(
    step.requests.map((request) => (isSummary(request) ? 'summary' : resultsIn(request).length)),
  ).toEqual([0, 1, 2, 3, 'summary', 1, 2]);
  expect(decisions).toMatchObject([{ rationale: expect.stringContaining('nearly filled') }]);
});

test('a retry with another model pays for no summary again, and write tools still ask', async () => {
  const script = reading(20);
  const isAfterSummary = ({ messages }: ScriptedRequest) =>
    messages[0]?.text.includes('Summary of your work');
  await expect(
    step.run(reader(), (request) => (isAfterSummary(request) ? DOWN : script(request))),
  ).rejects.toThrow('503');
  const replies = [calling('send', {})];
  const { decisions } = await step.run(
    reader({ model: 'openai/gpt-6-luna' }),
    () => replies.shift() ?? 'done',
    { answers: REFUSE_ALL },
  );
  expect(step.requests.map(isAfterSummary)).toEqual([true, true]);
  expect(types(decisions)).toEqual(['conversationSummarised', 'toolRefused']);
});

test("the user's corrections survive every summary", async () => {
  const script = reading(14);
  const inbox = new StepInbox(step.artifacts, 'test/run/step/act');
  await step.run(reader(), async (request) => {
    if (keys.length === 1)
      await inbox.texts.add({ id: 'a', text: 'Only the blue ones.' }, ({ id }) => id === 'a');
    return script(request);
  });
  expect(step.requests.at(-1)?.messages[0]?.text).toMatch(/the user said:\nOnly the blue ones\.$/);
});

test('a single result that is too long is shortened', async () => {
  const { decisions } = await step.run(reader({ length: 30_000 }), reading(1));
  expect(types(decisions)).toEqual(['promptShortened']);
});

test("a summary is requested with the agent's options for the provider", async () => {
  await step.run(reader({ providerOptions: { anthropic: { metadata: { userId: 'ada' } } } }), reading(7));
  expect(step.requests.filter(isSummary).at(-1)?.body).toMatchObject({ metadata: { user_id: 'ada' } });
});

test('a task that is too long fails without a summary', async () => {
  await expect(step.run(reader(), () => TOO_LONG)).rejects.toThrow('exceeds the context window');
  expect(step.requests).toHaveLength(1);
});

describe('a summary that fails', () => {
  const EMPTY: ScriptedReply = { kind: 'answer', reasoning: 'Hm.' };
  const failing =
    (reply: ScriptedReply, script: Script): Script =>
    (request) =>
      isSummary(request) && request.bytes <= 12_000 ? reply : script(request);
  const countSummaries = (): number => step.requests.filter(isSummary).length;
  /** Reports a nearly full window in each answer. */
  const full =
    (pages: number, reply: ScriptedReply): Script =>
    (request) => {
      if (isSummary(request)) return reply;
      return keys.length < pages ? calling('page', {}, { usage: { inputTokens: 900_000 } }) : 'done';
    };

  test.each<[string, ScriptedReply]>([
    ['empty', EMPTY],
    ['filtered', { kind: 'answer', finish: 'content-filter' }],
    ['refused', { kind: 'error', status: 400 }],
    ['not answered', DOWN],
  ])('because it is %s leads to shorter results', async (_why, reply) => {
    const { output, decisions } = await step.run(reader({ length: 5000 }), failing(reply, reading(6)));
    expect(output).toBe('done');
    expect(types(decisions)).toEqual(expect.arrayContaining(['summaryFailed', 'promptShortened']));
    expect(types(decisions)).not.toContain('conversationSummarised');
    expect(keys).toHaveLength(6);
  });

  test('pauses, also in later attempts, and is tried again later', async () => {
    const agent = reader({ length: 200_000 });
    const script = full(9, EMPTY);
    await expect(step.run(agent, (request) => (keys.length === 5 ? DOWN : script(request)))).rejects.toThrow(
      '503',
    );
    expect(countSummaries()).toBe(3);
    const { decisions } = await step.run(agent, full(8, 'Summary'));
    expect(step.requests.map(isSummary)).toEqual([false, false, true, false, false]);
    expect(types(decisions).filter((type) => /summar/i.test(type))).toEqual([
      'summaryFailed',
      'conversationSummarised',
    ]);
    expect(types(decisions)).not.toContain('callRepeated');
  });

  test('is named in the error if the conversation cannot fit', async () => {
    const script = failing(EMPTY, reading(12, { note: 'n'.repeat(2000) }));
    await expect(step.run(reader({ length: 10 }), script)).rejects.toMatchObject({
      type: 'ModelRefused',
      message: expect.stringMatching(
        /exceeds the context window.*The summary of the older messages failed: .*it was empty/,
      ),
    });
    expect(countSummaries()).toBe(3);
  });

  test('for lack of credit stops a batch if the conversation cannot fit', async () => {
    const script = failing({ kind: 'error', status: 402 }, reading(12, { note: 'n'.repeat(2000) }));
    const failure = (await step.run(reader({ length: 10 }), script).catch(failureInfo)) as FailureInfo;
    expect(failure.message).toMatch(/^The summary of the older messages failed: .*402/);
    expect(isBatchFault(failure)).toBe(true);
  });

  test('in an outage lets the step be retried if the conversation cannot fit', async () => {
    const script = reading(12, { note: 'n'.repeat(2000) });
    await expect(step.run(reader({ length: 10 }), failing(DOWN, script))).rejects.toMatchObject({
      type: 'ModelUnavailable',
      message: expect.stringMatching(/^The summary of the older messages failed: .*503/),
    });
    expect((await step.run(reader({ length: 10 }), script)).output).toBe('done');
    expect(keys).toHaveLength(12);
  });
});
