import { join, relative } from 'node:path';


/** True in `npm run test:long` and the other long suites, which run every random round and every kill; false in `npm test`. */
export const LONG = process.env['CADRE_TEST_LONG'] === '1';

/** True if `npm run test:long` runs as a whole, and so leaves out the tests that CI runs. */
export const SKIPS_CI_TESTS = process.env['CADRE_TEST_SKIP_CI'] === '1';

/** If a file does nothing else differently in the long suite, its long tests run alone. */
function selectLong(define: jest.It): jest.It {
  if (!LONG) return define.skip;
  return define;
}

/** A test that `npm test` skips and `npm run test:long` runs. It must not depend on the tests before it. */
export const longTest = selectLong(test);

/** A long test that needs the tests before it. `npm run test:long` runs its whole file. */
export const dependentLongTest = LONG ? test : test.skip;

/** Like {@link longTest}, for `test.concurrent`. */
export const longConcurrent = selectLong(test.concurrent);
