import { readFileSync } from 'node:fs';
import { join } from 'node:path';

const read = (path: string): string => readFileSync(join(__dirname, '../..', path), 'utf8');
const changelog = read('CHANGELOG.md');
const upgrading = read('docs/upgrading.md');

/** Returns one column of the table under a heading, without links. */
function readColumn(page: string, heading: string, column: number): (string | undefined)[] {
  const section = page.split(`### ${heading}\n`)[1]?.split('\n#')[0] ?? '';
  const rows = section.replace(/\[(.*?)\]\(.*?\)/g, '$1').match(/^\| .*/gm) ?? [];
  return rows.slice(1).map((row) => row.split('|')[column]?.trim());
}

test('the changelog says what to do about each breaking change of 0.3.0', () => {
  expect(readColumn(changelog, 'Breaking', 3).filter(Boolean)).toHaveLength(19);
});

// Never raise these numbers. Make your change compatible instead.
test('the lists of breaking changes do not grow', () => {
  expect(readColumn(changelog, 'Breaking', 1)).toHaveLength(19);
  expect(readColumn(changelog, 'Check your project', 1)).toHaveLength(17);
  expect(changelog.split('\n### Breaking in 0.4.0\n')[1]?.split('\n#')[0]?.match(/^- /gm)).toHaveLength(6);
});

test('no later version has such a list', () => {
  expect(changelog.match(/^#+ .*\b(breaking|removed)\b.*/gim)).toEqual([
    '### Breaking in 0.4.0',
    '### Breaking',
  ]);
  expect(changelog.match(/^\|.* if you \|/gm)).toHaveLength(2);
  expect(upgrading).not.toMatch(/^\| if you \|/m);
  expect(upgrading).not.toMatch(/^#+ .*\bbreak(s|ing)?\b/im);
});
