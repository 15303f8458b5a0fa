import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from '../support/cli';
import { isInCi, isInLongTests } from './define-cells';
import { PATHS, PATH_IDS, type PathId } from './paths';
import { GUARANTEES } from './rows';
import type { Guarantee } from './rows/guarantee';

const PAGE = join(ROOT, 'test', 'guarantees', 'README.md');
const TABLE = /(?<=<!-- table -->\n\n)[^]*(?=\n\n<!-- end of table -->)/;

/** Returns the table in Markdown, followed by its numbered notes. */
function formatTable(): string {
  const notes: string[] = [];
  const numberOf = (note: string): number => notes.indexOf(note) + 1 || notes.push(note);
  const cell = ({ except, broken }: Guarantee, path: PathId): string => {
    if (except?.[path] !== undefined) return `– (${numberOf(except[path])})`;
    return broken?.[path] === undefined ? '✓' : `✗ (${numberOf(`Known fault: ${broken[path]}`)})`;
  };
  const rows = [
    ['guarantee', ...PATH_IDS.map((path) => PATHS[path].title)],
    ['---', ...PATH_IDS.map(() => ':-:')],
    ...GUARANTEES.map((row) => [`**${row.name}.** ${row.claim}`, ...PATH_IDS.map((path) => cell(row, path))]),
  ];
  return [
    ...rows.map((row) => `| ${row.join(' | ')} |`),
    '',
    ...notes.map((note, index) => `${index + 1}. ${note}`),
  ].join('\n');
}

test('the README shows the table that the tests run (CADRE_TEST_UPDATE=1 rewrites it)', () => {
  if (process.env['CADRE_TEST_UPDATE'] === '1')
    writeFileSync(PAGE, readFileSync(PAGE, 'utf8').replace(TABLE, formatTable));
  expect(TABLE.exec(readFileSync(PAGE, 'utf8'))?.[0]).toBe(formatTable());
});

test('a release runs each guarantee on at least one path', () => {
  const isRun = (row: Guarantee): boolean =>
    PATH_IDS.some(
      (path) => row.except?.[path] === undefined && (isInCi(row, path) || isInLongTests(row, path)),
    );
  expect(GUARANTEES.filter((row) => !isRun(row))).toEqual([]);
});
