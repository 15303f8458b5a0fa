// The team of docs/guides/five-patterns.md. `test:long` runs the commands of that guide.
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { codeBlocks } from '../docs/code-blocks';
import { ROOT } from '../support/cli';

const EXAMPLE = join(ROOT, 'examples', 'newsroom');

test.each(['cadre.config.ts', 'services.ts', 'newsroom.spec.ts', 'jest.config.json'])(
  'the guide shows %s of the example',
  (file) => {
    const shown = codeBlocks('docs/guides/five-patterns.md').find(
      ({ code, note }) => code.startsWith(`// ${file}\n`) || note === `file: ${file}`,
    );
    expect(shown?.code).toBe(readFileSync(join(EXAMPLE, file), 'utf8'));
  },
);

test("the example's Jest tests pass with its own configuration", () => {
  const jest = join(ROOT, 'node_modules', 'jest', 'bin', 'jest.js');
  const { status, stderr } = spawnSync(process.execPath, ['--experimental-vm-modules', jest, '--no-colors'], {
    cwd: EXAMPLE,
    encoding: 'utf8',
    timeout: 300_000,
  });
  expect(stderr).toMatch(/Tests: +5 passed, 5 total/);
  expect(status).toBe(0);
}, 330_000);
