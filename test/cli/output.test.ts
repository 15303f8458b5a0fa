import { Output, duration } from '../../src/cli-kit/output';

/** Returns the text that `use` writes to stdout. */
function captured(use: (output: Output) => void): string {
  let all = '';
  const write = jest.spyOn(process.stdout, 'write').mockImplementation((chunk) => {
    all += String(chunk);
    return true;
  });
  try {
    use(new Output(false));
  } finally {
    write.mockRestore();
  }
  return all;
}

const written = (text: string): string => captured((output) => output.line(text));

test.each([
  ['clears the screen', 'May I?\u001b[2J\u001b[1;1HYes', 'May I?[2J[1;1HYes'],
  [
    'moves the cursor back over other text',
    'May I delete it?\rMay I keep it?',
    'May I delete it?May I keep it?',
  ],
  ['begins with the one character for it', '\u009b2Jhello', '2Jhello'],
  ['sets the title', '\u001b]0;title\u0007hello', ']0;titlehello'],
])('untrusted text that %s cannot control the terminal', (_what, text, shown) => {
  expect(written(text)).toBe(`${shown}\n`);
});

test.each(['202A', '202B', '202C', '202D', '202E', '2066', '2067', '2068', '2069'])(
  'the bidirectional control character U+%s is shown as its code',
  (code) => {
    const text = `pay ${String.fromCodePoint(Number.parseInt(code, 16))}001`;
    expect(written(text)).toBe(`pay [U+${code}]001\n`);
    expect(captured((output) => output.text(text))).toBe(`pay [U+${code}]001`);
  },
);

test('a table stays aligned if a cell has a bidirectional control character', () => {
  const rows = [
    ['INPUT', 'OUTPUT'],
    ['a\u202eb', 'yes'],
  ];
  expect(captured((output) => output.table(rows))).toBe('\n  INPUT       OUTPUT\n  a[U+202E]b  yes\n');
});

test.each([
  ['a │ ✓ ✗ → …', 11],
  ['\u001b[31mred\u001b[39m', 3],
  ['Grüße', 5],
  ['語 😀', 5],
  ['e\u0301', 1],
])('in a table, %j takes %i columns', (text, width) => {
  const rows = [
    [text, 'a'],
    ['', 'b'],
  ];
  expect(captured((output) => output.table(rows))).toBe(`\n  ${text}  a\n  ${' '.repeat(width)}  b\n`);
});

test.each(['two\nlines\tand a tab', '\u001b[31mred\u001b[39m', 'Grüße 語 😀', 'שלום\u200f 👩\u200d💻'])(
  '%j is written as it is',
  (text) => {
    expect(written(text)).toBe(`${text}\n`);
  },
);

test.each([
  [80, '80 ms'],
  [1400, '1.4 s'],
  [59_960, '1 min 0 s'],
  [3_599_700, '1 h 0 min'],
])('a duration of %i ms is written as %s', (time, words) => {
  expect(duration(time)).toBe(words);
});
