/** Returns true while workers of earlier versions, which find no data under its owner, may continue our work. */
export function usesEarlierLayout(): boolean {
  return process.env['CADRE_FLAT_CALLS'] === '1';
}
