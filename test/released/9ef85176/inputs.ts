/** Inputs of the stored data. The tests use some of them again. */

/** The stored data exists once per entry, in `NAME.tar.gz`. */
export const STORES = { stored: { encrypted: false }, 'stored-encrypted': { encrypted: true } } as const;

export type StoreName = keyof typeof STORES;

/** Rows run one at a time, so two have finished, the third was killed in its tool, and the last has not started. */
function listGuests(prefix: string): string[] {
  return ['1', '2', '3-hangs', '4'].map((name) => `${prefix}-${name}`);
}

export const MAPPED = listGuests('row');
export const CASES = listGuests('case');

export const CHAT = {
  agent: 'concierge',
  owner: 'ada',
  context: { user: { id: 'ada' } },
  budget: { calls: 50 },
} as const;
