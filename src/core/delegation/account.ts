/**
 * The *account* of earlier work: the calls that were undone, and those that stay. Models read the same sentences after a
 * failed delegate, a replacement, and a failed turn or job. They contain only declared names, so they are trusted text.
 *
 * `work-sources.ts` takes the facts from a task's state, and `storage/calls/read-account.ts` adds those of the journals.
 */

/** The names of tools and agents by the fate of their calls. A name occurs once per call. */
export interface Account {
  readonly undone: readonly string[];
  /** Calls whose undo has not ended. */
  readonly pending: readonly string[];
  readonly stays: readonly string[];
  /** Calls that may have had an effect, which no undo takes back. */
  readonly unknown: readonly string[];
}

const FATES = ['undone', 'pending', 'stays', 'unknown'] as const;
const LABELS: Readonly<Record<keyof Account, string>> = {
  undone: 'These calls were undone and have no effect',
  pending: 'These calls are still to be undone, so do not rely on them',
  stays: 'These calls ran, so check their effects before you rely on them or repeat them',
  unknown: 'These calls may have had an effect, so check before you repeat them',
};

/** A regular expression for the start of each sentence. */
export const ACCOUNT_START = `(?:${Object.values(LABELS).join('|')})`;

/** Returns no sentence for an empty account. */
export function formatAccount(account: Account): string[] {
  return FATES.filter((fate) => account[fate].length > 0).map(
    (fate) => `${LABELS[fate]}: ${formatNames(account[fate])}.`,
  );
}

/** Returns true if a second try cannot double any of the work. */
export function isWhollyUndone({ pending, stays, unknown }: Account): boolean {
  return pending.length + stays.length + unknown.length === 0;
}

function formatNames(names: readonly string[]): string {
  const counts = new Map<string, number>();
  for (const name of names) counts.set(name, (counts.get(name) ?? 0) + 1);
  return [...counts].map(([name, count]) => (count === 1 ? name : `${name} (${count} calls)`)).join(', ');
}
