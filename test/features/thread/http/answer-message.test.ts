import type { ThreadMessage } from '../../../../src/client';
import { AnswerMessages, type AnswerOptions } from '../../../../src/features/thread/http/answer-message';

const usage = {
  model: 'a/b',
  tokens: 7,
  calls: 1,
  inputTokens: 5,
  cachedTokens: 0,
  outputTokens: 2,
  unseen: 0,
  microUsd: 500,
};
const earlier: ThreadMessage = {
  id: 't',
  turn: 't',
  role: 'assistant',
  text: '',
  parts: [{ type: 'tool', toolCallId: 'c', tool: 'pay', input: {}, error: 'secret' }],
  failure: { type: 'BudgetReached', message: 'secret' },
};
const answer = { ...earlier, ui: { usage: [usage, usage], at: 9 } };

test("the developer's metadata has the usage, and overrides none of Cadre's fields", () => {
  const answers = new AnswerMessages(
    { messageMetadata: (ended) => ({ ...ended, status: 'fine', undone: ['c'] }) },
    jest.fn(),
  );
  const tokens = { inputTokens: 10, outputTokens: 4, totalTokens: 14 };
  expect(answers.toMessage(answer).metadata).toEqual({
    turn: 't',
    status: 'failed',
    usage: tokens,
    cost: 0.001,
    at: 9,
  });
  expect(answers.toMessage(earlier).metadata).toEqual({ turn: 't', status: 'failed' });
});

test('`messageMetadata` gets the context, and a spread of its argument does not send it to the page', () => {
  const context = { trace: 'SECRET' } as never;
  const show = (messageMetadata: NonNullable<AnswerOptions['messageMetadata']>) =>
    new AnswerMessages({ messageMetadata }, jest.fn()).toMessage({ ...answer, ui: { context } }).metadata;
  expect(show((ended) => ({ own: ended.context }))).toEqual({ own: context, status: 'failed' });
  expect(show((ended) => ({ ...ended }))).toEqual({ turn: 't', status: 'failed' });
});

test('a page gets the warnings only if `messageMetadata` names them', () => {
  const warnings = [{ step: 'answer', agent: 'desk', kind: 'failedCall', message: 'desk could not pay' }];
  const show = (options: AnswerOptions): unknown =>
    new AnswerMessages(options, jest.fn()).toMessage({ ...answer, ui: { warnings } }).metadata;
  expect(show({})).toEqual({ status: 'failed' });
  expect(show({ messageMetadata: (ended) => ({ ...ended }) })).toEqual({ turn: 't', status: 'failed' });
  expect(show({ messageMetadata: (ended) => ({ own: ended.warnings }) })).toEqual({
    own: warnings,
    status: 'failed',
  });
});

test('`errorText` chooses the texts for a tool and for the turn', () => {
  const answers = new AnswerMessages({ errorText: ({ type, tool }) => `${type} ${tool}` }, jest.fn());
  expect(answers.toMessage(earlier).parts).toMatchObject([{ errorText: 'ToolFailed pay' }]);
  expect(answers.showFailure(earlier)).toBe('BudgetReached undefined');
});

test.each([() => JSON.parse('{') as never, () => Promise.resolve('secret') as never])(
  'a function that throws or is async is reported, and the errors stay hidden',
  (broken) => {
    const onError = jest.fn();
    const message = new AnswerMessages({ errorText: broken, messageMetadata: broken }, onError).toMessage(
      answer,
    );
    expect(message.parts[1]).toMatchObject({ errorText: 'The tool failed.' });
    expect([message.metadata, onError.mock.calls.length]).toEqual([{ status: 'failed' }, 2]);
  },
);
