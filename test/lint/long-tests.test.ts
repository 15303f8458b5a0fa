import { globSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';

const read = (file: string): string => readFileSync(join(__dirname, '..', file), 'utf8');
const shortened = globSync('**/*.test.ts', { cwd: join(__dirname, '..') }).filter((file) =>
  /^import .*support\/long-test';$/m.test(read(file)),
);

test.each(shortened)('the long suite runs the tests that %s leaves out of CI', (file) => {
  const long = file.replace(/(\.system)?\.test\.ts$/, '.long.test.ts');
  expect(read(long)).toContain(`import './${basename(file, '.ts')}';`);
});
