import { type EffectRow, effectId, parseEffectId } from '../../../../src/features/undo/core/effect-rows';
import { formatEffectTable } from '../../../../src/features/undo/cli/effect-table';

const row: EffectRow = { id: '', run: 'turn', time: 0, tool: 'refund', outcome: 'undone' };

test('a table of thousands of large rows is short, and shows amounts and the effects that stay', () => {
  const input = { note: 'x'.repeat(100_000), reason: 'y'.repeat(500), memo: 'z'.repeat(500), dollars: 975 };
  const lines = formatEffectTable([
    ...Array.from({ length: 3000 }, () => ({ ...row, input })),
    { ...row, tool: 'mail', outcome: 'stays', reason: 'it has no `compensate`' },
  ]);
  expect(lines).toHaveLength(29);
  expect(Math.max(...lines.map(({ length }) => length))).toBeLessThan(160);
  expect(lines[2]).toContain('dollars=975');
  expect(lines.slice(-2).join('\n')).toMatch(/mail.*stays.*\n {2}2,?975 more rows.*--out/);
});

test('control characters in any cell stay text', () => {
  const text = '\u001b[31m\n\u009b\u202e';
  const lines = formatEffectTable([{ ...row, user: text, tool: text, input: { [text]: text } }]);
  expect(lines.join('')).not.toMatch(/[\p{Cc}\u202e]/u);
  expect(lines[2]).toContain('\\u001b[31m');
});

test('the columns stay aligned after wide characters and combining accents', () => {
  const [, ...lines] = formatEffectTable(['山田太郎', 'Zoe\u0308', '🙂'].map((user) => ({ ...row, user })));
  expect(lines.map((line) => /(?<=RUN +|turn +)\S.*(?=TOOL|refund)/.exec(line)?.[0])).toEqual([
    'OWNER     ',
    '山田太郎  ',
    'Zoe\u0308       ',
    '🙂        ',
  ]);
});

test('the id of a row starts with a word, and is read without letter case', () => {
  const [token, key] = ['1e10'.repeat(5), '000000000001'];
  const id = effectId(token, key);
  expect([Number(id), id]).toEqual([Number.NaN, expect.stringMatching(/^effect-[\w-]+$/)]);
  expect([` ${id.toUpperCase()} `, id.slice(0, -1)].map(parseEffectId)).toEqual([{ token, key }, undefined]);
});
