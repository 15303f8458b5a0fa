import { readQuestion } from '../../../src/activities/questions/ask';
import { makePurposeField, readPurpose, withPurpose } from '../../../src/core/task/question-purpose';
import { questionHash } from '../../../src/core/task/questions';

describe.each([
  ['toolApproval', { name: '1.approval', question: 'May the tool pay run with this input?' }],
  [
    'browserCalls',
    { name: 'browser-1', question: 'The model waits for the browser to run the tool locate.' },
  ],
] as const)('%s', (purpose, question) => {
  test('a question of an earlier release has the same purpose and hash', () => {
    expect(readPurpose(question)).toBe(purpose);
    expect(questionHash({ ...question, purpose })).toBe(questionHash(question));
  });

  test('the purpose does not depend on the text', () => {
    const marked = withPurpose(purpose, { name: 'any', question: 'Any?' });
    expect(readPurpose({ ...marked, ...makePurposeField(marked) })).toBe(purpose);
  });

  test('a tool gets the purpose neither from the same text nor from a field', () => {
    expect(readPurpose({ ...question, ...makePurposeField(question) })).toBe('other');
    expect(() => readQuestion({ ...question, purpose })).toThrow(/`purpose`/);
  });
});
