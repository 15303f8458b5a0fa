/** True in `npm run test:long` and the other long suites, which run every random round and every kill; false in `npm test`. */
export const LONG = process.env['CADRE_TEST_LONG'] === '1';

/** The number of rounds, cases or kills: `long` in `npm run test:long`, `short` in `npm test`. */
export function rounds(short: number, long: number): number {
  return LONG ? long : short;
}

/** Parameters for `fc.assert`. `npm test` repeats the cases of one seed; `npm run test:long` draws new ones. */
export function cases(short: number, long: number): { readonly numRuns: number; readonly seed?: number } {
  return LONG ? { numRuns: long } : { numRuns: short, seed: 20_261_218 };
}

/** A test that `npm test` skips and `npm run test:long` runs. */
export const longTest = LONG ? test : test.skip;

/** The same for `test.concurrent`. */
export const longConcurrent = LONG ? test.concurrent : test.concurrent.skip;
