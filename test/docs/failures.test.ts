import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { FAILURES } from '../../src/core/errors/failures';
import { ROOT } from '../support/cli';

const rows = readFileSync(join(ROOT, 'docs', 'reference', 'errors.md'), 'utf8').split('\n');

test.each(Object.entries(FAILURES))(
  'docs/reference/errors.md explains the error %s and says whether it is retried',
  (type, { retryable }) => {
    const row = rows.find((line) => line.startsWith(`| \`${type}\` |`));
    expect(row).toMatch(retryable ? /\| yes \|$/ : /\| no \|$/);
  },
);
