import { formatChangedCalls } from '../../../src/format/changed-calls';

function show(before: unknown, now: unknown, instructions = ['', '']): string {
  const [old = '', fresh = ''] = instructions;
  const call = { before: { input: before, instruction: old }, now: { input: now, instruction: fresh } };
  return formatChangedCalls([{ caller: 'run', step: 'pay', agent: 'payer', ...call }]).join('\n');
}

test('the preview shows every difference of a long input, and leaves out its equal ends', () => {
  const text = (word: string, amount: number): string =>
    `${'a'.repeat(900)} ${word} ${'b'.repeat(900)} ${amount} ${'c'.repeat(900)}`;
  expect(show(text('Pay', 10), text('Send', 99))).toMatch(
    /old input: …a{79} Pay b{900} 10 c{79}…\n {2}new input: …a{79} Send b{900} 99 c{79}…$/,
  );
});

test('the preview says so if it cuts off differences', () => {
  expect(show('a'.repeat(3000), 'b'.repeat(3000))).toContain('--json has the rest, which may differ too');
});

test('the preview shows a changed instruction, and names a changed id', () => {
  expect(show(1, 1, ['Pay', 'Send'])).toContain('old instruction: "Pay"\n  new instruction: "Send"');
  expect(show(1, 1)).toContain('Only its `id` has changed');
});
