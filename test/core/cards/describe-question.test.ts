// The cards of all kinds of questions. Those of tools come from the functions that ask them, so a new sentence fails here.
import type { Ask, Question as Asked } from '../../../src/activities/questions/ask';
import { describeQuestion } from '../../../src/core/cards/describe-question';
import type { LoadedEffect, WaitFacts } from '../../../src/core/cards/wait-facts';
import type { TaskEvent } from '../../../src/core/event-log/event';
import { foldTask } from '../../../src/core/event-log/fold';
import { UNDO_IS_LATE } from '../../../src/core/saga/late-undos';
import { type Question, openQuestions } from '../../../src/core/task/details';
import { addDoubtNote } from '../../../src/models/gate/doubt-notes';
import { addPartialWorkNote } from '../../../src/models/gate/partial-work-rule';
import { warnOfRepeat } from '../../../src/models/tools/forked-writes';
import { warnOfReplaced } from '../../../src/models/tools/replaced-writes';
import {
  ADDRESS_ADVICE,
  addAlwaysNote,
  addRepeatNote,
  approveAfterAgentText,
  approveAfterUntrusted,
  approveCall,
  formatReadAdvice,
} from '../../../src/models/tools/tool-approval';
import { step } from '../../support/agents';

const INPUT = { order: 'A-17' };
const REQUEST = { tool: 'refund', toolCallId: 'call_1', input: INPUT };
const failure = { type: 'Error', message: 'the bank is closed' };
const context = { user: 'ada', accessToken: 'secret-1', bank: { api_key: 'secret-2' } };

const stateAfter = (...events: TaskEvent[]) =>
  foldTask([
    {
      type: 'taskStarted',
      root: 'lamp/run',
      goal: 'refund a lamp',
      tenant: 'acme',
      context: context as never,
    },
    {
      type: 'planned',
      plan: { steps: [{ ...step('pay', 'payer'), kind: 'retryable' }] },
      policies: {},
      by: 'caller',
      term: 0,
    },
    ...events,
  ]);

const describe = (wait: Question, more: Partial<WaitFacts> = {}) =>
  describeQuestion({
    task: 'lamp',
    state: stateAfter(),
    wait,
    since: 1,
    call: { name: 'payer', input: INPUT },
    earlier: { effects: [], omitted: 0 },
    ...more,
  });

type Approve = (asking: { ask: Ask; decide: () => void }) => Promise<unknown>;

async function describeTool(approve: Approve, more: Partial<WaitFacts> = {}) {
  let asked: Asked | undefined;
  const ask: Ask = async (question) => {
    asked = question;
    return { answer: 'yes', by: '', note: '', at: 0 };
  };
  await approve({ ask, decide: () => undefined });
  const { about, answerWithin: _within, ...stored } = asked as Asked;
  return describe(
    { ...stored, kind: 'question', step: 'pay', purpose: 'toolApproval', hash: 'h' },
    { about, ...more },
  );
}

const withNote =
  (add: (ask: Ask) => Ask): Approve =>
  (asking) =>
    approveCall({ ...asking, ask: add(asking.ask) }, REQUEST, false);
const afterText =
  (origin: string, advice?: string): Approve =>
  (asking) =>
    approveAfterUntrusted(asking, REQUEST, origin, advice);
const READ_ADVICE = formatReadAdvice('refund', { mayBeRead: true });
const OUTSIDE = 'may come from outside';

test.each<[string, Approve, string[], number]>([
  ['its own approval', withNote((ask) => ask), [], 0],
  ['its approval after untrusted text', (asking) => approveCall(asking, REQUEST, true), [OUTSIDE], 0],
  [
    "a tool's text",
    afterText('the result of the tool mail.read'),
    ['outside: the result of the tool mail.read.'],
    1,
  ],
  ["a step's text", afterText('the output of the step one'), [OUTSIDE], 1],
  ['other text', afterText('an attachment'), [OUTSIDE], 1],
  ['an address', afterText('an attachment', READ_ADVICE + ADDRESS_ADVICE), [OUTSIDE, 'private data'], 2],
  [
    "another agent's text",
    (asking) => approveAfterAgentText(asking, 'refund', JSON.stringify(INPUT)),
    [OUTSIDE],
    0,
  ],
  ['a repeat', withNote((ask) => addRepeatNote(ask, READ_ADVICE)), ['insists on repeating'], 2],
  ['a fork', withNote((ask) => warnOfRepeat(ask, false)), ['original task. Compare'], 0],
  ['the fork of an open task', withNote((ask) => warnOfRepeat(ask, true)), ['was still running'], 0],
  ['a replacement', withNote((ask) => warnOfReplaced(ask, 'clerk')), ['agent clerk, which has failed'], 0],
  ['partial work', withNote(addPartialWorkNote), ['only part of its work'], 0],
  [
    'all doubts',
    withNote((ask) =>
      addDoubtNote(ask, {
        unanswered: [{ tool: 'charge' }],
        repeatsUnanswered: true,
        repeatsReported: true,
        followsRegenerate: true,
      }),
    ),
    ['call of charge got no reply', 'equal call got no reply', 'happened anyway', 'asked for a new answer'],
    0,
  ],
])(
  'the card of a tool that asks because of %s keeps the advice apart',
  async (_cause, approve, warnings, advice) => {
    const card = await describeTool(approve);
    expect(card).toMatchObject({
      title: 'May the tool refund run with this input?',
      warnings: warnings.map((text) => expect.stringContaining(text)),
      details: [{ label: 'Input of refund', value: INPUT }],
      answers: [
        { answer: 'yes', label: 'Approve' },
        { answer: 'no', label: 'Refuse', effect: expect.stringContaining('refund does not run') },
      ],
    });
    expect(card.advice).toHaveLength(advice);
    expect(JSON.stringify({ ...card, advice: [] })).not.toMatch(/`|call_1/);
  },
);

test('the answer always says what it allows', async () => {
  const scope = 'all tools that the server shop calls read-only';
  const card = await describeTool((asking) =>
    approveCall({ ...asking, scope, ask: addAlwaysNote(asking.ask, { scope }) }, REQUEST, false),
  );
  expect(card.warnings).toEqual([]);
  expect(card.answers?.at(-1)).toMatchObject({ answer: 'always', effect: expect.stringContaining(scope) });
});

test('an unknown sentence of a stored question stays on the card', async () => {
  const approve = withNote((ask) => (asked) => ask({ ...asked, question: `${asked.question} It is large.` }));
  expect((await describeTool(approve)).warnings).toEqual(['It is large.']);
});

test.each<[string, Partial<LoadedEffect>, boolean]>([
  ['an equal call', {}, true],
  ['another input', { input: { order: 'B' } }, false],
  ['an undone call', { undo: 'undone' }, false],
  ['a failed call', { outcome: 'threw' }, false],
])('after %s, the card says whether an approval repeats it', async (_title, change, repeats) => {
  const effect = {
    name: 'refund',
    input: INPUT,
    result: 40,
    outcome: 'completed',
    undo: 'none',
    ...change,
  } as const;
  const card = await describeTool(
    withNote((ask) => ask),
    { earlier: { effects: [effect], omitted: 0 } },
  );
  expect(card.warnings.join().includes('it runs a second time')).toBe(repeats);
  expect(card.earlierCalls).toMatchObject([{ name: 'refund', result: 40 }]);
});

test('a card names the tenant and the user, and hides credentials', () => {
  const card = describe({ kind: 'approval', step: 'pay', hash: 'h' });
  expect(card).toMatchObject({ tenant: 'acme', context: { user: 'ada' }, link: '?task=lamp&step=pay' });
  expect(JSON.stringify(card)).not.toContain('secret');
});

test('a question whose data cannot be read offers no answer, but a parked step does', () => {
  const unreadable = 'ArtifactMissing: it is gone';
  expect(describe({ kind: 'approval', step: 'pay', hash: 'h' }, { unreadable })).toMatchObject({
    answers: [],
    details: [],
    advice: [unreadable],
  });
  const parked = {
    kind: 'parked',
    step: 'pay',
    failure,
    undoing: false,
    answers: ['retry', 'accept'],
  } as const;
  expect(describe(parked, { unreadable }).answers).toMatchObject([{ answer: 'retry' }]);
});

test.each<[string, Partial<Question & { kind: 'parked' }>, string]>([
  ['pay has run out of attempts', {}, 'retry skip fail'],
  [
    'Check whether pay has had its effect',
    { failure: { ...failure, type: 'OutcomeUnknown' } },
    'retry skip fail',
  ],
  [
    'Check whether pay has had its effect',
    { failure: { ...failure, type: 'RecordsMissing' } },
    'retry skip fail',
  ],
  ['The task has no room for more steps', { failure: { ...failure, type: 'TaskFull' } }, 'retry skip fail'],
  [
    'pay has changed its calls',
    { failure: { ...failure, type: 'CodeChanged', changes: [] } },
    'retry skip fail accept',
  ],
  ['pay cannot be undone', { undoing: true }, 'retry skip release'],
  ['pay is not undone yet', { undoing: true, failure: UNDO_IS_LATE }, 'release'],
  ['The task cannot save its knowledge', { isSave: true }, 'retry skip'],
])('the card "%s" says what each answer does', (title, change, offered) => {
  const answers = offered.split(' ') as never;
  const card = describe({ kind: 'parked', step: 'pay', failure, undoing: false, answers, ...change });
  expect(card.title).toBe(title);
  expect(card.answers?.map(({ answer, effect, needsNote }) => [answer, effect !== '', needsNote])).toEqual(
    offered.split(' ').map((answer) => [answer, true, answer === 'retry' ? undefined : true]),
  );
  expect(JSON.stringify({ ...card, advice: [] })).not.toContain('`');
});

test('each parking of a step has its own hash', () => {
  const parked: TaskEvent = { type: 'stepParked', step: 'pay', failure };
  const retried: TaskEvent = { type: 'stepResolved', step: 'pay', how: 'retry', note: '' };
  const hashes = [[parked], [parked, retried, parked]].map((events) => {
    const state = stateAfter(...events);
    return describe(openQuestions(state)[0] as Question, { state }).hash;
  });
  expect(new Set(hashes).size).toBe(2);
});

test('the card of a changed question shows the answer that an acceptance would reuse', () => {
  const [before, now] = ['Pay $10?', 'Pay $20?'].map((question) => ({
    input: { question },
    instruction: '',
  }));
  const changed = { caller: 'pay', step: 'check', agent: 'person', before, now, result: { answer: 'yes' } };
  const changes = { ...failure, type: 'CodeChanged', changes: [] };
  const card = describe(
    { kind: 'parked', step: 'pay', failure: changes, undoing: false, answers: ['accept'] },
    { changedCalls: [changed as never] },
  );
  expect(card.warnings).toEqual([expect.stringContaining('the old answer counts for the new question')]);
  expect(card.details).toContainEqual({ label: 'Recorded answer', value: { answer: 'yes' } });
});

test('the card of an uncertain effect counts the tries that people have allowed', () => {
  const parked: TaskEvent = {
    type: 'stepParked',
    step: 'pay',
    failure: { ...failure, type: 'OutcomeUnknown' },
  };
  const state = stateAfter(parked, { type: 'stepResolved', step: 'pay', how: 'retry', note: '' }, parked);
  expect(describe(openQuestions(state)[0] as Question, { state }).warnings.at(-1)).toContain(
    'up to 2 such effects',
  );
});
