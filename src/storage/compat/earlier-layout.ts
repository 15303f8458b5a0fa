/**
 * Returns true while workers of earlier releases may continue our work. It is false unless an operator sets
 * `CADRE_FLAT_CALLS=1` during an upgrade.
 *
 * It covers more than the layout of the store. Those workers find a recorded call by its request, so prompts must also
 * stay as they were, and a step must use nothing that they cannot repeat.
 */
export function usesEarlierLayout(): boolean {
  return process.env['CADRE_FLAT_CALLS'] === '1';
}
