/** The counts to which the option `calls` of a model agent applies. Histories and transcripts store them, so only add fields. */

/** The calls of one tool or delegate. */
export interface CallTally {
  readonly name: string;
  /** Calls that count towards `min`. */
  readonly completed: number;
  /** Calls that count towards `max`: those that have completed, or may have had an effect. */
  readonly started: number;
}

/** The way in which a call counts that an earlier try has left behind. */
export type RemainingWork = 'completed' | 'started';

/** Returns the sums by name, in the order in which the names first occur. */
export function sumTallies(tallies: readonly CallTally[]): CallTally[] {
  const sums = new Map<string, CallTally>();
  for (const { name, completed, started } of tallies) {
    const sum = sums.get(name) ?? { completed: 0, started: 0 };
    sums.set(name, { name, completed: sum.completed + completed, started: sum.started + started });
  }
  return [...sums.values()];
}
