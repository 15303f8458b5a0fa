import type { CallAnswer } from '../../../../src/features/rehearsal/call/types';
import { compareToolCalls } from '../../../../src/features/rehearsal/client/compare-answers';
import { groupFindings } from '../../../../src/features/rehearsal/client/group-findings';

function makeAnswer(name: string, ...inputs: unknown[]): CallAnswer {
  return {
    model: 'a/b',
    text: '',
    toolCalls: inputs.map((input) => ({ name, input, writes: name === 'refund' })),
  };
}
const refund = (...inputs: unknown[]): CallAnswer => makeAnswer('refund', ...inputs);

test.each([
  [
    'the order of keys and calls does not count',
    refund({ a: 1, b: 2 }, { a: 3 }),
    refund({ a: 3 }, { b: 2, a: 1 }),
    [],
  ],
  ['a repeated call counts', refund({}), refund({}, {}), ['writes no call → refund']],
  ['a type counts', refund({ a: 1 }), refund({ a: '1' }), ['writes refund: a 1 → "1"']],
  [
    'similar calls are paired',
    refund({ a: 1, id: 1 }, { a: 2, id: 2 }),
    refund({ a: 2, id: 2 }, { a: 9, id: 1 }),
    ['writes refund: a 1 → 9'],
  ],
  [
    'writes and reads are separate',
    refund({}),
    makeAnswer('look', {}),
    ['writes refund → no call', 'reads no call → look'],
  ],
])('%s', (_title, recorded, answer, expected) => {
  expect(compareToolCalls(recorded, answer).map(({ kind, summary }) => `${kind} ${summary}`)).toEqual(
    expected,
  );
});

test('values that differ per chat form one group, next to the common ones', () => {
  const findings = [40, 40, 1, 2, 3, 4, 5].flatMap((dollars, order) =>
    compareToolCalls(refund({ order, dollars }), refund({ order, dollars: 400 })).map((one) => ({
      ...one,
      ref: { task: `turn-${order}`, step: 'answer', call: 1 },
    })),
  );
  expect(groupFindings(findings)).toMatchObject([
    { steps: 5, summary: 'refund: dollars 1 → 400 (and 4 other variants)' },
    { steps: 2, summary: 'refund: dollars 40 → 400' },
  ]);
});
