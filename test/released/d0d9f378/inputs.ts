/** Inputs of the stored data. The tests use some of them again. */

/** The stored data exists once per entry, in `NAME.tar.gz`. */
export const STORES = {
  stored: { postgres: false, encrypted: false },
  'stored-encrypted-postgres': { postgres: true, encrypted: true },
} as const;

export type StoreName = keyof typeof STORES;

export const TENANT = 'acme';

/** Returns the guests of a batch. The worker was killed in the third row. */
export function listGuests(batch: 'file' | 'list'): string[] {
  return ['1', '2', '3-hangs', '4'].map((row) => `${batch}-${row}`);
}

/** A batch of the command line. Like {@link LIST_BATCH}, it has no id. */
export const FILE_BATCH =
  'batch guests.csv --task greet --at-once 1 --out greeted.jsonl --no-worker --config team/cadre.config.ts'.split(
    ' ',
  );

export const LIST_BATCH = {
  task: 'greet',
  rows: listGuests('list').map((guest) => ({ guest })),
  atOnce: 1,
  tenant: TENANT,
};

/** Returns the options of a task that works for a user of the tenant. */
export function actFor(id: string) {
  return { tenant: TENANT, context: { user: { id } } };
}

const AGENTS: Record<string, string> = { handoff: 'desk', story: 'writer' };

/** Returns the options of a thread. Each thread has its own user, whose id is that of the thread. */
export function chooseOptions(thread: string) {
  return {
    ...actFor(thread),
    agent: AGENTS[thread] ?? 'concierge',
    owner: thread,
    ...(thread === 'stopped' ? { budget: { money: 50 } } : {}),
  };
}
