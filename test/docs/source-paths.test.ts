import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from '../support/cli';

test.each(['docs/design.md', 'CONTRIBUTING.md'])('the source files that %s names exist', (page) => {
  const text = readFileSync(join(ROOT, page), 'utf8');
  const paths = [...text.matchAll(/`(?:src\/)?((?!test\/)[\w-]+\/[\w/.-]+\.ts)`/g)].map(
    ([, path = '']) => path,
  );
  expect(paths.length).toBeGreaterThan(10);
  expect(paths.filter((path) => !existsSync(join(ROOT, 'src', path)))).toEqual([]);
});
