/** The counts to which the option `calls` of a model agent applies. Histories and transcripts store them, so only add fields. */

/** The calls of one tool or delegate. */
export interface CallTally {
  readonly name: string;
  /** Calls that count towards `min`. */
  readonly completed: number;
  /** Calls that count towards `max`: those that have completed, or may have had an effect. */
  readonly started: number;
}

/** A call of an earlier try that may have had an effect, which no undo takes back. */
export interface RemainingCall {
  readonly name: string;
  readonly work: 'completed' | 'started';
  /** Present if the same call gets this one's result: the key of its record, or the id of its step. */
  readonly key?: string;
}

/** The work of a step before the retries of its row. */
export interface Leftovers {
  /** The journals with its tool calls. `action`: an idempotency key. */
  readonly tries: readonly { readonly agent: string; readonly action: string }[];
  /** Its calls of delegates that the row's state no longer has. */
  readonly calls: readonly RemainingCall[];
}

/** Returns the sums by name, in the order in which the names first occur. */
export function sumTallies(tallies: readonly CallTally[]): CallTally[] {
  const sums = new Map<string, CallTally>();
  for (const { name, completed, started } of tallies) {
    const sum = sums.get(name) ?? { completed: 0, started: 0 };
    sums.set(name, { name, completed: sum.completed + completed, started: sum.started + started });
  }
  return [...sums.values()];
}
