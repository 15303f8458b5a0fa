import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from '../support/cli';
import { PAGES } from './pages';

/** Returns the TypeScript files that a page names, relative to `src`. */
function listSourcePaths(page: string): string[] {
  const text = readFileSync(join(ROOT, page), 'utf8');
  return [...text.matchAll(/`(?:src\/)?((?!test\/)[\w-]+\/[\w/.-]+\.ts)`/g)].map(([, path = '']) => path);
}

test.each(['docs/design.md', 'src/README.md'])('%s names more than ten source files', (page) => {
  expect(listSourcePaths(page).length).toBeGreaterThan(10);
});

test.each(['docs/design.md', 'CONTRIBUTING.md', ...PAGES.filter((page) => page.startsWith('src/'))])(
  'the source files that %s names exist',
  (page) => {
    expect(listSourcePaths(page).filter((path) => !existsSync(join(ROOT, 'src', path)))).toEqual([]);
  },
);
