// Compiles and runs the programs in the manual of the last release against today's build.
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { compileCodeBlocks } from '../docs/code-blocks';
import { hasPrograms, runPrograms } from '../docs/programs';
import { ROOT } from '../support/cli';
import { LAST_RELEASE } from '../support/released-checkout';
import { MANUAL_BREAKS, type ManualBreak } from './manual-breaks';

const git = (...args: string[]): string => execFileSync('git', args, { cwd: ROOT, encoding: 'utf8' });
const readReleased = (file: string): string => git('show', `${LAST_RELEASE}:${file}`);

const PAGES = git('ls-tree', '-r', '--name-only', LAST_RELEASE, 'README.md', 'docs')
  .split('\n')
  .filter((file) => file.endsWith('.md'));
const PAGES_WITH_PROGRAMS = PAGES.filter((page) => hasPrograms(page, readReleased));
const AS_LISTED = { unlistedProblems: [], breaksThatStillWork: [] };

function compare(problems: readonly string[], breaks: readonly ManualBreak[]) {
  return {
    unlistedProblems: problems.filter((problem) => !breaks.some(({ at }) => problem.startsWith(at))),
    breaksThatStillWork: breaks.filter(({ at }) => !problems.some((problem) => problem.startsWith(at))),
  };
}

function listBrokenCommands(page: string): ManualBreak[] {
  return MANUAL_BREAKS.filter(({ check, at }) => check === 'runs' && at.startsWith(`${page}:`));
}

test('each listed break has its line in the changelog, above the last release', () => {
  const { version } = JSON.parse(readReleased('package.json')) as { version: string };
  const [later = '', released] = readFileSync(join(ROOT, 'CHANGELOG.md'), 'utf8').split(`\n## ${version} - `);
  expect(released).toBeDefined();
  expect(MANUAL_BREAKS.filter(({ changelog }) => changelog === '' || !later.includes(changelog))).toEqual([]);
});

test('each listed command is on a page whose programs run', () => {
  const commands = MANUAL_BREAKS.filter(({ check }) => check === 'runs');
  expect(new Set(PAGES_WITH_PROGRAMS.flatMap(listBrokenCommands))).toEqual(new Set(commands));
});

test('the code of the manual compiles, except for the listed breaks', () => {
  const breaks = MANUAL_BREAKS.filter(({ check }) => check === 'compiles');
  expect(compare(compileCodeBlocks(PAGES, readReleased), breaks)).toEqual(AS_LISTED);
}, 600_000);

test.each(PAGES_WITH_PROGRAMS)(
  'the programs of %s print what the page shows, except for the listed breaks',
  async (page) => {
    expect(compare(await runPrograms(page, readReleased), listBrokenCommands(page))).toEqual(AS_LISTED);
  },
  600_000,
);
