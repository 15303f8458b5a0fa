/**
 * Tracks which reports a breaker has counted. Workers repeat reports that were not answered, and no call may
 * be counted twice.
 */

/**
 * The part of a report that repeats an earlier one: its number, and how many groups of calls and refusals it
 * contains.
 */
export interface Repeated {
  readonly turn: number;
  readonly groups: number;
  readonly refused: number;
  /** @internal Default 0. */
  readonly failedRetries?: number;
}

/** The counted parts of a report. `repeats`: the repeated reports that `calls` and `refused` begin with. */
interface Countable<Calls> {
  readonly calls: readonly Calls[];
  readonly refused: number;
  readonly failedRetries?: number;
  readonly holds?: { readonly worker: string; readonly turn: number };
  readonly repeats?: readonly Repeated[];
}

/** Numbers of the latest counted reports, by worker. The worker that reported last is at the end. */
export type CountedReports = readonly { readonly worker: string; readonly turns: readonly number[] }[];

const WORKERS_MAXIMUM = 200;
const TURNS_MAXIMUM = 30;

/** Returns the calls and refusals of `report` that no earlier report has counted. */
export function uncounted<Calls>(
  { calls, refused, holds, repeats = [] }: Countable<Calls>,
  counted: CountedReports = [],
): { readonly calls: readonly Calls[]; readonly refused: number } {
  const turns = counted.find(({ worker }) => worker === holds?.worker)?.turns ?? [];
  const repeated = repeats.reduce((sum, { groups }) => sum + groups, 0);
  const before = repeats.reduce((sum, part) => sum + part.refused, 0);
  const own = { turn: holds?.turn ?? 0, groups: calls.length - repeated, refused: refused - before };
  let first = 0;
  let total = 0;
  const fresh: Calls[] = [];
  for (const part of [...repeats, own]) {
    if (holds === undefined || !turns.includes(part.turn)) {
      fresh.push(...calls.slice(first, first + part.groups));
      total += part.refused;
    }
    first += part.groups;
  }
  return { calls: fresh, refused: total };
}

/** Returns the number of failed retries in `report` that no earlier report has counted. */
export function countNewRetries(
  { failedRetries = 0, holds, repeats = [] }: Countable<unknown>,
  counted: CountedReports = [],
): number {
  const turns = counted.find(({ worker }) => worker === holds?.worker)?.turns ?? [];
  if (holds !== undefined && turns.includes(holds.turn)) return 0;
  const known = repeats.filter(({ turn }) => turns.includes(turn));
  return known.reduce((rest, part) => rest - (part.failedRetries ?? 0), failedRetries);
}

/** Returns `counted` with these reports of `worker` added. */
export function withCounted(
  counted: CountedReports = [],
  worker: string,
  turns: readonly number[],
): CountedReports {
  const before = counted.find((one) => one.worker === worker)?.turns ?? [];
  const all = [...new Set([...before, ...turns])].sort((a, b) => a - b).slice(-TURNS_MAXIMUM);
  const others = counted.filter((one) => one.worker !== worker).slice(1 - WORKERS_MAXIMUM);
  return [...others, { worker, turns: all }];
}
