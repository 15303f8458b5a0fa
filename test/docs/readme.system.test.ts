import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from '../support/cli';
import { codeBlocks } from './code-blocks';

const PATTERNS = ['leader election', 'sagas', 'circuit breakers', 'crdts', 'event sourcing'];

const read = (page: string): string => readFileSync(join(ROOT, page), 'utf8');

test.each(['README.md', 'docs/README.md'])('%s has a link for each of the five patterns', (page) => {
  const text = read(page).toLowerCase();
  expect(PATTERNS.filter((pattern) => !text.includes(`[${pattern}`))).toEqual([]);
});

test('the README has at most 150 lines', () => {
  expect(read('README.md').trimEnd().split('\n').length).toBeLessThanOrEqual(150);
});

test('the README shows the agent and the team of examples/trip', () => {
  const shown = codeBlocks('README.md').filter(({ language }) => language === 'ts');
  expect(shown.map(({ code }) => code)).toEqual([
    read('examples/trip/concierge.ts'),
    read('examples/trip/cadre.config.ts'),
  ]);
});
