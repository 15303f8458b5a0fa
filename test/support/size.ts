/** True with `--soak`, which runs the same tests with more seeds, rows, kills and paths. No release waits for it. */
export const SOAK = process.env['CADRE_TEST_SOAK'] === '1';

/** Returns the number of rounds, rows or kills: `soak` with `--soak`, and otherwise `usual`. */
export function rounds(usual: number, soak: number): number {
  return SOAK ? soak : usual;
}

/** Returns parameters for `fc.assert`. A usual run repeats the cases of one seed, and `--soak` draws new ones. */
export function cases(usual: number, soak: number): { readonly numRuns: number; readonly seed?: number } {
  return SOAK ? { numRuns: soak } : { numRuns: usual, seed: 20_261_218 };
}
