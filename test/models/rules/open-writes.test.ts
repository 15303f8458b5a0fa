// The rows of the final check's table that depend on positions and outcomes. `final-check.test.ts` runs whole tasks.
import type { CallOutcome } from '../../../src/core/delegation/call-outcome';
import { type Judgement, judgeWork } from '../../../src/models/rules/judge-work';
import { findOpenWrites } from '../../../src/models/rules/open-writes';
import type { EndedCall } from '../../../src/storage/transcript/ended-call';

const OUTCOMES = {
  ok: { kind: 'completed' },
  failed: { kind: 'failed', effect: 'possible' },
  reported: { kind: 'failed', effect: 'possible', isReported: true },
  unanswered: { kind: 'unanswered' },
  skipped: { kind: 'skipped', after: 'failure' },
} satisfies Record<string, CallOutcome>;

/** `on:ok off:failed | on:ok` has two answers. Each call has its input and its outcome. */
function parseCalls(text: string): EndedCall[] {
  return text.split(' | ').flatMap((calls, answer) =>
    calls.split(' ').map((call): EndedCall => {
      const [input, outcome] = call.split(':') as [string, keyof typeof OUTCOMES];
      const ended = {
        name: 'write',
        input,
        answer,
        outcome: OUTCOMES[outcome],
        excerpt: { input, result: '' },
      };
      return outcome === 'ok' ? ended : { ...ended, isOpen: true };
    }),
  );
}

test.each<[calls: string, open: number, skipped: number]>([
  ['on:ok off:ok on:failed', 1, 0],
  ['a:failed a:ok', 0, 0],
  ['a:failed a:failed a:ok', 1, 0],
  ['a:failed | a:failed | a:ok', 0, 0],
  ['a:unanswered | a:ok', 0, 0],
  ['a:reported | a:ok', 0, 0],
  ['a:ok a:failed a:skipped', 2, 1],
  ['a:ok a:failed a:skipped | a:ok', 1, 1],
  ['a:ok a:failed a:skipped | a:ok | a:ok', 0, 0],
  ['a:failed b:skipped | a:ok', 1, 1],
  ['a:failed b:skipped | b:failed', 3, 0],
  ['a:failed b:skipped | a:failed b:skipped', 4, 1],
])('%s leaves %d open writes, and %d of them to send back', (calls, open, skipped) => {
  const found = findOpenWrites(parseCalls(calls));
  expect([found.open.length, found.skipped.length]).toEqual([open, skipped]);
});

test.each([
  ['failed', 0],
  ['reported', 0],
  ['unanswered', 1],
])('a completed `max` leaves a write that is %s open %d times', (outcome, open) => {
  expect(findOpenWrites(parseCalls(`a:${outcome} | b:ok`), () => true).open).toHaveLength(open);
});

test.each<[calls: string, hasEarlierTerms: boolean, Judgement]>([
  ['a:failed', false, 'unfinished'],
  ['a:reported', false, 'reported'],
  ['a:unanswered', false, 'unanswered'],
  ['a:unanswered | b:failed', false, 'unanswered'],
  ['a:unanswered', true, 'unfinished'],
  ['a:reported | b:ok', false, 'reported'],
  ['a:unanswered | b:ok', false, 'unanswered'],
])(
  '%s, with the terms of 0.8.0: %s, is judged %s if the model says no',
  async (calls, hasEarlierTerms, expected) => {
    const work = { ...findOpenWrites(parseCalls(calls)), cutOff: undefined, conflicts: [], hasEarlierTerms };
    const conversation = { settings: {}, transcript: { messages: [], view: { opening: 0 } } };
    expect(await judgeWork(conversation as never, work, () => Promise.resolve('no'), false)).toBe(expected);
  },
);
