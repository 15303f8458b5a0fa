import { blocksOfLines } from '../../../../../src/features/research/worker/documents/pdf-layout';
import { linesOfItems } from '../../../../../src/features/research/worker/documents/pdf-lines';
import { readPlainText } from '../../../../../src/features/research/worker/documents/plain-text';

/** Returns the items of rows with tabs between their cells. `shift` lowers each column by that many points. */
function itemsOf(rows: readonly string[], shift = 0) {
  return rows.flatMap((row, line) =>
    row.split('\t').map((str, column) => ({
      str,
      width: 5 * str.length,
      transform: [10, 0, 0, 10, 200 * column, 700 - 14 * line - shift * column],
    })),
  );
}

function read(...pages: ReturnType<typeof itemsOf>[]): string[] {
  return blocksOfLines(pages.flatMap((items, at) => linesOfItems(at + 1, items))).map(({ text }) => text);
}

describe('columns that are drawn row by row', () => {
  it.each([0, 7])('are read one after the other, with baselines %d points apart', (shift) => {
    const rows = [
      'The board met. The ferry\tmorning. Members of the',
      'leaves at seven in the\trowing club pay half.',
    ];
    expect(read(itemsOf(rows, shift))).toEqual([
      'The board met. The ferry leaves at seven in the morning. Members of the rowing club pay half.',
    ]);
  });

  it('may be three of different lengths, below a wide line', () => {
    const wide = 'These are the minutes of the meeting of the board in March.';
    const rows = [
      wide,
      'The ferry leaves\tThe crane is serviced\tMembers of the club',
      'the island at seven\tevery spring.\tpay half.',
      'in winter.',
    ];
    expect(read(itemsOf(rows))).toEqual([
      `${wide} The ferry leaves the island at seven in winter.`,
      'The crane is serviced every spring.',
      'Members of the club pay half.',
    ]);
  });

  it('stay rows in a table of sentences', () => {
    const rows = [
      'The pump does not start.\tReplace the main fuse.',
      'The lamp flickers.\tCharge the battery.',
    ];
    expect(read(itemsOf(rows))).toEqual(rows.map((row) => row.replace('\t', ' | ')));
  });
});

describe('labels and values in a PDF', () => {
  it('form rows in either drawing order', () => {
    const items = itemsOf(['Due\t11 June 2026', 'Customer:\tAda Berg', 'Total\t532.50', 'Thank you']);
    const rows = ['Due | 11 June 2026', 'Customer: | Ada Berg', 'Total | 532.50', 'Thank you'];
    expect(read(items)).toEqual(rows);
    expect(read(items.toSorted((a, b) => (a.transform[4] ?? 0) - (b.transform[4] ?? 0)))).toEqual(rows);
  });

  it('are separate without a wide gap, and are not page footers', () => {
    const pages = [1, 2, 3].map((page) => [`VAT ${page}.00`, `TOTAL ${5 * page}.00`]);
    expect(read(...pages.map((rows) => itemsOf(rows)))).toEqual(pages.flat());
  });
});

describe('wrapped lines of PDF and text files', () => {
  it.each([
    ['medical certi-\nficate', 'medical certificate'],
    ['certi\u00AD\nficate', 'certificate'],
    ['No WAR-\nRANTY', 'No WARRANTY'],
    ['low-\npressure hoses', 'low-pressure hoses'],
    ['the low-\nest tide', 'the lowest tide'],
    ['on-call or on-\ncall', 'on-call or on-call'],
    ['lowland or low-\nland', 'lowland or lowland'],
    ['up-to-\ndate', 'up-to-date'],
    ['a 30-\nday limit', 'a 30-day limit'],
    ['Schleswig-\nHolstein', 'Schleswig-Holstein'],
    ['pre-\nand post-war', 'pre- and post-war'],
    ['数据\n库', '数据库'],
    ['The fee is 20.00\nDanish crowns.', 'The fee is 20.00 Danish crowns.'],
  ])('%j is read as %j', (text, expected) => {
    expect(read(itemsOf(text.split('\n')))).toEqual([expected]);
    expect(readPlainText(text).map((block) => block.text)).toEqual([expected]);
  });
});
