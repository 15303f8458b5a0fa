// Tests the checks that the demo of several machines makes after a run. `fleet-demo.long.test.ts` runs the
// demo.
import { check } from '../../examples/fleet/check';

const STEPS = ['reserve', 'charge', 'send'];
const ORDERS = [
  { id: 'good', steps: STEPS },
  { id: 'bad', steps: STEPS, fails: { step: 'send', when: 'before' } },
];
const effects = (saga: string, what: string, ...steps: string[]) =>
  steps.map((step) => ({ saga, what, step }));
const DONE = [...effects('good', 'done', ...STEPS), ...effects('bad', 'done', 'reserve', 'charge')];
const UNDONE = effects('bad', 'undone', 'charge', 'reserve');
const ENDS = { good: 'done', bad: 'undone' };

function problems(found: object[], ends: Record<string, string> = ENDS): string[] {
  const rules = check({ orders: ORDERS, ends: new Map(Object.entries(ends)), effects: found });
  return Object.values(rules).flatMap((rule) => rule.problems);
}

test('a correct run has no problems', () => {
  expect(problems([...DONE, ...UNDONE])).toEqual([]);
});

test.each<[string, object[], Record<string, string>, string]>([
  [
    'an effect that happened twice',
    [...DONE, ...effects('good', 'done', 'send'), ...UNDONE],
    ENDS,
    'good: expected reserve, charge, send; got reserve, charge, send, send',
  ],
  [
    'an effect that is missing',
    [...DONE.slice(1), ...UNDONE],
    ENDS,
    'good: expected reserve, charge, send; got charge, send',
  ],
  [
    'an effect that was not undone',
    [...DONE, ...UNDONE.slice(1)],
    ENDS,
    'bad, undone: expected charge, reserve; got reserve',
  ],
  [
    'undoing in the order of the effects',
    [...DONE, ...UNDONE.toReversed()],
    ENDS,
    'bad, undone: expected charge, reserve; got reserve, charge',
  ],
  [
    'undoing that begins too early',
    [...UNDONE, ...DONE],
    ENDS,
    'bad: an effect happened after the compensation started',
  ],
  ['a saga without an end', [...DONE, ...UNDONE], { bad: 'undone' }, 'good: expected done, got no end'],
  [
    'a saga that should have failed',
    [...DONE, ...UNDONE],
    { good: 'done', bad: 'done' },
    'bad: expected undone, got done',
  ],
])('finds %s', (_what, found, ends, problem) => {
  expect(problems(found, ends)).toEqual([problem]);
});
