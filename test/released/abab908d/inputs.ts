/** Inputs of the stored data. The tests pass some of them again. */
import type { BatchOptions } from 'cadre/client';

/** The stored data exists once per entry, in `NAME.tar.gz`. */
export const STORES = {
  stored: { encrypted: false, inBucket: false },
  'stored-encrypted': { encrypted: true, inBucket: false },
  'stored-encrypted-bucket': { encrypted: true, inBucket: true },
} as const;

export type StoreName = keyof typeof STORES;

/** A PNG image of one pixel. */
export const PHOTO =
  'iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAYAAAAfFcSJAAAADUlEQVR42mNk+M9QDwADhgGAWjR9awAAAABJRU5ErkJggg==';

/** Twelve finished rows make enough calls for a budget block. Two rows run at once, so the last two have not started. */
export const ROWS = [
  ...Array.from({ length: 12 }, (_, index) => `row-${index + 1}`),
  'row-note-hangs',
  'row-model-hangs',
  'row-15',
  'row-16',
];

export const BATCH: BatchOptions = {
  id: 'greetings',
  task: 'greet',
  rows: ROWS.map((guest) => ({ guest })),
  atOnce: 2,
  budget: { calls: 200, money: 100 },
};
