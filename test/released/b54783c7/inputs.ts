/** Inputs of the stored data. The tests use some of them again. */

/** A group of stored tasks or threads, with its own tests. */
export type Part = 'writes' | 'additions' | 'requests' | 'knowledge' | 'chats' | 'defaults';

interface Store {
  readonly parts: readonly Part[];
  readonly postgres?: boolean;
  readonly encrypted?: boolean;
  /** The variable that was `1` for the release's worker and client. The tests never set it. */
  readonly variable?: string;
}

/** The tests erase a user after `chats`, so `knowledge`, which reads that user's data, comes first. */
const MAIN_PARTS: readonly Part[] = ['knowledge', 'chats', 'requests', 'writes', 'additions'];

/** Each entry is an archive, `NAME.tar.gz`. */
const stores = {
  stored: { parts: MAIN_PARTS },
  'stored-encrypted-postgres': { parts: MAIN_PARTS, postgres: true, encrypted: true },
  'stored-flat-calls': { parts: ['knowledge', 'chats', 'requests'], variable: 'CADRE_FLAT_CALLS' },
  'stored-earlier-knowledge': { parts: ['knowledge'], variable: 'CADRE_EARLIER_KNOWLEDGE' },
  'stored-earlier-defaults': { parts: ['defaults'] },
} as const;

export type StoreName = keyof typeof stores;

export const STORES: Record<StoreName, Store> = stores;

/** An answer that is too large for a task's state, except with flat calls. */
export const REVIEW = 'Lovely. '.repeat(400).trim();

/** The guests of the batch. The worker was killed in the third row. */
export const ROWS = ['repeated-1', 'repeated-2', 'repeated-3-hangs', 'repeated-4'];

/** Returns the tenant and the user of a task or a thread. An id with a tenant's name belongs to that tenant's `ada`. */
export function actFor(id: string) {
  const tenant = /acme|globex/.exec(id)?.[0];
  return tenant === undefined ? { context: { user: { id } } } : { tenant, context: { user: { id: 'ada' } } };
}

export function chooseOptions(thread: string) {
  const actor = actFor(thread);
  return {
    ...actor,
    agent: 'concierge',
    owner: actor.context.user.id,
    ...(thread === 'thrifty' ? { budget: { calls: 2 } } : {}),
  };
}
