import { PAGES } from './pages';
import { hasPrograms, matchesOutput, runPrograms } from './programs';

const FIRST = 'docs/getting-started.md';

test('the programs of Getting started print what the page shows', async () => {
  expect(hasPrograms(FIRST)).toBe(true);
  expect(await runPrograms(FIRST)).toEqual([]);
}, 600_000);

test('every guide has a program that is run', () => {
  expect(PAGES.filter((page) => page.startsWith('docs/guides/') && !hasPrograms(page))).toEqual([]);
});

test.each([
  ['✓ done in 3.3 s\n', '✓ done in 12 s\n', true],
  ['a\n...\nd …!\n', 'a\nb\nc\nd e!\n', true],
  ['a\nc\n', 'a\nb\nc\n', false],
  ['2 calls, $0.01\n', '3 calls, $0.01\n', false],
  ['', 'a warning\n', false],
])('the output %j on a page matches %j: %s', (shown, actual, matches) => {
  expect(matchesOutput(shown, actual)).toBe(matches);
});
