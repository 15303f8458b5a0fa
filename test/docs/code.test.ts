import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { ROOT } from '../support/cli';
import { CODE_FOLDER, writeCodeBlocks } from './code-blocks';
import { PAGES } from './pages';

test('the code of the documents compiles against the types of the package', () => {
  writeCodeBlocks(PAGES);
  const compiler = join(ROOT, 'node_modules', 'typescript', 'bin', 'tsc');
  const { stdout } = spawnSync(process.execPath, [compiler, '--project', CODE_FOLDER, '--pretty', 'false'], {
    cwd: CODE_FOLDER,
    encoding: 'utf8',
  });
  const errors = stdout.replace(
    /^(.+\.md)\/(\d+)\/[\w.-]+\((\d+),\d+\)/gm,
    (_, page: string, first: string, line: string) => `${page}:${Number(first) + Number(line) - 1}`,
  );
  expect(errors).toBe('');
});
