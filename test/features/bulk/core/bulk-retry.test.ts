import { mayRetryInBulk } from '../../../../src/core/task/bulk-retry';

test.each([
  ['Error', true],
  ['CodeChanged', true],
  ['OutcomeUnknown', false],
  ['RecordsMissing', false],
  ['ApprovalRefused', false],
  ['ApprovalTimedOut', false],
  ['QuestionExpired', false],
])('a step or compensation that waits after %s may be retried in bulk: %s', (type, expected) => {
  for (const undoing of [false, true])
    expect(
      mayRetryInBulk({
        kind: 'parked',
        step: 'pay',
        failure: { type, message: '' },
        undoing,
        answers: ['retry'],
      }),
    ).toBe(expected);
});
