// The written manual stays short, and describes only today's product. README.md says where each fact belongs.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from '../support/cli';
import { PAGES } from './pages';

const GENERATED = /^docs\/reference\/(api\b|(commands|errors|sizes)\.md)/;
const MANUAL = PAGES.filter((page) => page.startsWith('docs/'));
const WRITTEN = MANUAL.filter((page) => !GENERATED.test(page));

const read = (page: string): string => readFileSync(join(ROOT, page), 'utf8');
const countWords = (page: string): number => read(page).trim().split(/\s+/).length;

function findWordLimit(page: string): number {
  if (page.startsWith('docs/guides/')) return 3100;
  return page.startsWith('docs/reference/') ? 3800 : 5000;
}

test.each(WRITTEN)('%s stays within its limit of words', (page) => {
  expect(countWords(page)).toBeLessThanOrEqual(findWordLimit(page));
});

test('the written reference has at most 52,000 words', () => {
  const counts = WRITTEN.filter((page) => page.startsWith('docs/reference/')).map(countWords);
  expect(counts.reduce((sum, count) => sum + count)).toBeLessThanOrEqual(52_000);
});

test.each(['README.md', ...MANUAL.filter((page) => page !== 'docs/upgrading.md')])(
  '%s names no release of Cadre, except in the name of the packed file',
  (page) => {
    // Only the benchmarks' lines of versions name other packages before their version 1.
    const text = read(page).replaceAll(/^Versions: .*$/gm, '');
    expect(text.match(/(?<![\w.-])0\.\d+\.0\b(?!\.\d)/g) ?? []).toEqual([]);
  },
);
