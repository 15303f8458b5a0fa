import {
  TASK_ANSWERS_MAXIMUM_BYTES,
  questionHash,
  readQuestionFailure,
} from '../../../src/core/task/questions';
import { openQuestions, formatQuestion, taskDetails } from '../../../src/core/task/details';
import type { TaskEvent } from '../../../src/core/event-log/event';
import { evolve, foldTask } from '../../../src/core/event-log/fold';
import {
  ASKED_MEMO,
  answerEvents,
  askedMemo,
  checkAnswer,
  questionAskedEvent,
  timerEvents,
} from '../../../src/core/task/human-input';
import { readResume } from '../../../src/core/task/resume';
import { type TaskState, answersTo, stepState } from '../../../src/core/event-log/state';
import { usageOf } from '../../../src/core/task/usage';

const question = { name: 'refund', question: 'May I refund 40 €?', options: ['yes', 'no'], from: ['ada'] };
const hash = questionHash(question);

const BEGUN: readonly TaskEvent[] = [
  { type: 'taskStarted', root: 'task/run', goal: 'a goal' },
  {
    type: 'planned',
    plan: { steps: [{ id: 'pay', agent: 'clerk', instruction: 'pay it back' }] },
    policies: {},
    by: 'caller',
    term: 0,
  },
  { type: 'stepScheduled', step: 'pay', agent: 'clerk', term: 0 },
];
const ASKS: TaskEvent = {
  type: 'questionAsked',
  step: 'pay',
  agent: 'clerk',
  ...question,
  hash,
  until: 5000,
  attemptsUsed: 1,
  checkpoint: 'kept',
};
const asking = foldTask([...BEGUN, ASKS]);
const yes = { step: 'pay', answer: 'yes', hash, note: 'it is fair', by: 'ada' };

/** Returns the state after an answer at the time 4000. */
const answered = (state: TaskState, answering = yes): TaskState =>
  answerEvents(state, answering, 4000).reduce(evolve, state);

describe('a question', () => {
  test('makes its step ask, and its task wait for the answer', () => {
    expect(stepState(asking, 'pay')).toEqual({
      kind: 'asking',
      ...question,
      hash,
      until: 5000,
      attemptsUsed: 1,
      checkpoint: 'kept',
    });
    expect(asking.phase).toEqual({ kind: 'awaitingAnswer', step: 'pay' });
    // The agent may have had an effect before it asked.
    expect(asking.attempted).toEqual({ pay: true });
    expect(JSON.parse(JSON.stringify(asking))).toEqual(asking);
  });

  test('is kept in a new run', () => {
    const origin = { kind: 'continuedAsNew', workflowId: 'task', runId: 'run' };
    const resume = JSON.parse(JSON.stringify({ snapshot: asking, origin, overrides: {} })) as unknown;
    expect(readResume(resume)?.snapshot).toEqual(asking);
  });

  test('is in the memo with the end of its time limit', () => {
    expect(ASKED_MEMO).toBe('asked');
    expect(askedMemo(asking)).toEqual({ pay: { hash, question: 'refund', until: 5000 } });
  });

  test('is shown with the command to type', () => {
    const [open] = openQuestions(asking);
    expect(open).toEqual({ kind: 'question', step: 'pay', ...question, hash, until: 5000 });
    if (open === undefined) throw new Error('Nothing is asked');
    expect(formatQuestion('task', open)).toEqual({
      text: 'pay asks: May I refund 40 €? (yes / no)',
      command: `npx --no-install cadre answer task pay ANSWER --hash ${hash.slice(0, 12)} --as NAME`,
    });
    const { options: _options, ...free } = open as typeof open & { options?: unknown };
    expect(formatQuestion('task', free).text).toBe('pay asks: May I refund 40 €?');
    expect(taskDetails(asking)).toContain('asks: May I refund 40 €?');
    expect(taskDetails(asking)).toContain('npx --no-install cadre answer task pay ANSWER');
  });

  test('gets an answer that the next attempts receive', () => {
    const state = answered(asking);
    // The step may be retried in the next run.
    const handedBack = { attemptsUsed: 1, checkpoint: 'kept' };
    expect(stepState(state, 'pay')).toEqual({ kind: 'waiting', handedBack });
    expect(state.phase).toEqual({ kind: 'running' });
    expect(answersTo(state, 'pay')).toEqual([
      { kind: 'answered', name: 'refund', hash, answer: 'yes', by: 'ada', note: 'it is fair', at: 4000 },
    ]);
  });

  test('expires at the end of its time limit', () => {
    const [expired] = timerEvents(asking, 'answer to pay');
    expect(expired).toEqual({ type: 'questionExpired', step: 'pay' });
    const state = evolve(asking, expired as TaskEvent);
    expect(stepState(state, 'pay')).toMatchObject({ kind: 'waiting', handedBack: { checkpoint: 'kept' } });
    expect(answersTo(state, 'pay')).toEqual([{ kind: 'expired', name: 'refund', hash }]);
    expect(timerEvents(state, 'answer to pay')).toEqual([]);
  });

  test('keeps the usage of the calls before it, until a later attempt reports it again', () => {
    const spent = { model: 'test/model', tokens: 3, microUsd: 2, inputTokens: 2, cachedTokens: 0 };
    const rows = (calls: number) => [{ ...spent, calls, outputTokens: 1, unseen: 0 }];
    const asked = { agent: 'clerk', asked: { ...question, hash, attemptsUsed: 0 }, usage: rows(1) };
    const state = foldTask([...BEGUN, questionAskedEvent('pay', asked, undefined)]);
    expect(usageOf(state)).toEqual(rows(1));
    const done: TaskEvent = { type: 'stepCompleted', step: 'pay', output: { value: 1 }, usage: rows(2) };
    expect(usageOf(evolve(answered(state), done))).toEqual(rows(2));
  });

  test('is gone after it was withdrawn', () => {
    const state = evolve(asking, { type: 'questionWithdrawn', step: 'pay' });
    expect([stepState(state, 'pay').kind, state.phase.kind, openQuestions(state)]).toEqual([
      'waiting',
      'running',
      [],
    ]);
  });

  test('leaves nothing in the state when its step is done', () => {
    const done = evolve(answered(asking), { type: 'stepCompleted', step: 'pay', output: { value: 1 } });
    expect(done).not.toHaveProperty('answers');
  });

  test('that expired is asked again after `retry`, and earlier answers are kept', () => {
    const failure = { type: 'QuestionExpired', message: 'too late', final: true } as const;
    const events: TaskEvent[] = [
      { type: 'stepScheduled', step: 'pay', agent: 'clerk', term: 0 },
      { ...ASKS, name: 'another', hash: 'b' },
      { type: 'questionExpired', step: 'pay' },
      { type: 'stepParked', step: 'pay', failure },
      { type: 'stepResolved', step: 'pay', how: 'retry', note: '' },
    ];
    const state = foldTask(events, answered(asking));
    expect(answersTo(state, 'pay').map(({ name }) => name)).toEqual(['refund']);
  });

  test('of a terminated task waits to be asked again', () => {
    const origin = { kind: 'terminated', workflowId: 'task', runId: 'run', at: 1 } as const;
    const resumed = evolve(asking, { type: 'taskResumed', origin, snapshot: asking });
    expect(stepState(resumed, 'pay').kind).toBe('waiting');
  });
});

describe('an answer', () => {
  test.each([
    ['another step', { step: 'other' }, 'NotAsked', /"other" has no open question: waiting/],
    ['something else', { hash: 'c' }, 'NotAsked', /Read it again/],
    ['an answer that is not an option', { answer: 'maybe' }, 'InputInvalid', /`answer` to be yes or no/],
    ['another person', { by: 'bob' }, 'InputInvalid', /`by` to be ada/],
    ['nobody', { by: undefined }, 'InputInvalid', /`by` to be ada, got ""/],
  ])('of or to %s is rejected', (_what, other, type, message) => {
    const refused = expect.objectContaining({ type, message: expect.stringMatching(message) as string });
    const { by, ...rest } = { ...yes, ...other };
    expect(() => checkAnswer(asking, { ...rest, ...(by === undefined ? {} : { by }) })).toThrow(refused);
  });

  test('is rejected if all answers of the task would be too large for its state', () => {
    const given = { kind: 'answered', name: 'a', hash: 'b', by: '', note: '', at: 1 } as const;
    const answers = (bytes: number) => ({ other: [{ ...given, answer: 'x'.repeat(bytes) }] });
    const others = TASK_ANSWERS_MAXIMUM_BYTES - 1000;
    expect(() => checkAnswer({ ...asking, answers: answers(others) }, yes)).not.toThrow();
    expect(() => checkAnswer({ ...asking, answers: answers(others + 1000) }, yes)).toThrow(
      expect.objectContaining({ type: 'InputInvalid', message: expect.stringMatching(/524288 bytes/) }),
    );
  });

  test('is accepted if it is permitted', () => {
    expect(() => checkAnswer(asking, yes)).not.toThrow();
    const anything = foldTask([...BEGUN, { ...ASKS, options: undefined, from: undefined } as never]);
    expect(() => checkAnswer(anything, { step: 'pay', answer: 'forty', hash, note: '' })).not.toThrow();
  });

  test('to an approval is yes or no', () => {
    const approval = foldTask([...BEGUN.slice(0, 2), { type: 'approvalRequested', step: 'pay', hash }]);
    expect(() => checkAnswer(approval, { ...yes, by: 'bob' })).not.toThrow();
    expect(() => checkAnswer(approval, { ...yes, answer: 'maybe' })).toThrow(
      expect.objectContaining({ type: 'InputInvalid' }),
    );
  });
});

describe('the hash of a question', () => {
  test.each([
    ['name', { ...question, name: 'other' }],
    ['text', { ...question, question: 'May I refund 400 €?' }],
    ['options', { ...question, options: ['no', 'yes'] }],
    ['persons', { ...question, from: ['bob'] }],
    ['subject', { ...question, about: null }],
  ])('differs for another %s', (_what, other) => expect(questionHash(other)).not.toBe(hash));

  test('does not depend on the order of fields', () => {
    const { name, ...rest } = question;
    expect(questionHash({ ...rest, name })).toBe(hash);
  });
});

test.each<[unknown]>([
  [undefined],
  ['a text'],
  [{ leftOut: '70000 bytes of details' }],
  [{ ...question, hash }],
  [{ ...question, attemptsUsed: 0 }],
])('invalid details are read as no question: %j', (details) =>
  expect(readQuestionFailure(details)).toBeUndefined(),
);
