import { readFileSync } from 'node:fs';
import { join } from 'node:path';

const read = (path: string): string => readFileSync(join(__dirname, '../..', path), 'utf8');
const changelog = read('CHANGELOG.md');
const upgrading = read('docs/upgrading.md');

const readSection = (page: string, heading: string): string =>
  page.split(`\n### ${heading}\n`)[1]?.split('\n#')[0] ?? '';

/** Returns the column "do this" of the table that the upgrade to a version has. */
function readSteps(version: string): (string | undefined)[] {
  const rows = readSection(upgrading, `Check your project for ${version}`).match(/^\| .*/gm) ?? [];
  return rows.slice(1).map((row) => row.split('|')[2]?.trim());
}

const listBreakingChanges = (version: string): string[] =>
  readSection(changelog, `Breaking in ${version}`).match(/^- .*/gm) ?? [];

test('the page on upgrading says what to do about each breaking change of 0.3.0', () => {
  expect(readSteps('0.3.0').filter(Boolean)).toHaveLength(listBreakingChanges('0.3.0').length);
});

// Never raise these numbers. Make your change compatible instead.
test('the lists of breaking changes do not grow', () => {
  expect(readSteps('0.2.0')).toHaveLength(17);
  expect(listBreakingChanges('0.3.0')).toHaveLength(19);
  expect(listBreakingChanges('0.4.0')).toHaveLength(6);
});

test('no later version has such a list', () => {
  expect(changelog.match(/^#+ .*\b(breaking|removed)\b.*/gim)).toEqual([
    '### Breaking in 0.4.0',
    '### Breaking in 0.3.0',
  ]);
  expect(changelog).not.toMatch(/^\|.* if you \|/m);
  expect(upgrading.match(/^\| if you \|/gm)).toHaveLength(2);
  expect(upgrading).not.toMatch(/^#+ .*\bbreak(s|ing)?\b/im);
});

test('each released version has a date', () => {
  const headings = changelog.match(/^## (?!Unreleased$).*/gm) ?? [];
  expect(headings.length).toBeGreaterThanOrEqual(5);
  expect(headings.filter((heading) => !/^## \d+\.\d+\.\d+ - \d{4}-\d\d-\d\d$/.test(heading))).toEqual([]);
});
