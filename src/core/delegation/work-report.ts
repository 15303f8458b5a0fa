/**
 * The real ending of a step, by the records. A calling model gets this next to the step's answer, which may claim anything.
 * Histories store these types, so only add fields.
 */
import { omitUndefined } from '../values/omit-undefined';
import { jsonBytes } from '../values/json';

/** The reason why a model had to answer without tools. */
export type CutOff = 'maxSteps' | 'sameCalls' | 'refusedCalls' | 'repairs' | 'taskFull';

/** The reason why a model began no write: it had nothing that writes, or it used none of that. Its steps are judged separately. */
export type NoWrites = 'readOnly' | 'idle';

export const CALL_OUTCOMES = ['done', 'failed', 'refused'] as const;
export type CountedOutcome = (typeof CALL_OUTCOMES)[number];

/** The calls of one tool or delegate. `name` is absent for undeclared tools, and for those that do not fit into a report. */
export type CallCount = { readonly [Outcome in CountedOutcome]?: number } & {
  readonly name?: string;
  /** Number of the calls in `done` that did not run, and got an earlier result. Absent up to 0.8.0. */
  readonly reused?: number;
  /** Number of the calls in `refused` that a person has stopped. Absent up to 0.8.0. */
  readonly stopped?: number;
};

/** The ending of a step that completed, but not cleanly. It has only declared names and counts. */
export interface WorkReport {
  readonly cutOff?: CutOff;
  /** Present if the model gave no answer after a write. */
  readonly silent?: true;
  /** Present if the work is unfinished. Such a step completes only in a chat turn, or if a model has called it. */
  readonly unfinished?: true;
  /** @internal Present with `unfinished` if a write has completed. */
  readonly partlyDone?: true;
  /** @internal Present with `unfinished` if no write has completed, but a failed one may have had an effect. */
  readonly uncertain?: true;
  /** @internal Present with `unfinished` if a write has got no answer, and still holds up others. */
  readonly unanswered?: true;
  /** @internal Present with `unfinished` if the records do not decide whether the work is complete. */
  readonly inDoubt?: true;
  /** In the order of their first calls. */
  readonly calls: readonly CallCount[];
  /** Present if an earlier release began the conversation. The counts lack its calls. */
  readonly partial?: true;
}

/** A {@link WorkReport} with the facts of the task's state. */
export interface StepReport extends WorkReport {
  readonly agent: string;
  /** Present for a step below the one that was asked for: the agent that called it. */
  readonly caller?: string;
  /** The agent in the plan, if another one has taken over. */
  readonly replaced?: string;
  /** Present if a person has skipped the step. */
  readonly skipped?: true;
  /** Present if the step could write, but neither it nor a step below it began a write. */
  readonly idle?: true;
}

/** The reports of a step and its calls. `more`: the number of those that are left out. */
export interface StepReports {
  readonly listed: readonly StepReport[];
  readonly more?: number;
}

/** Each step of a task can have a report in its state, so they must be small. */
const COUNTS_MAXIMUM_BYTES = 400;

export function hasUnfinishedCalls({ failed, refused }: CallCount): boolean {
  return failed !== undefined || refused !== undefined;
}

/** Returns the sums by name, in the order in which the names first occur. */
export function addCounts(before: readonly CallCount[], added: readonly CallCount[]): CallCount[] {
  const sums = new Map<string | undefined, CallCount>();
  for (const count of [...before, ...added]) {
    const sum = { ...omitUndefined({ name: count.name }), ...sums.get(count.name) };
    for (const outcome of [...CALL_OUTCOMES, 'reused', 'stopped'] as const) {
      if (count[outcome] !== undefined) sum[outcome] = (sum[outcome] ?? 0) + count[outcome];
    }
    sums.set(count.name, sum);
  }
  return [...sums.values()];
}

/** Merges the counts that do not fit into a report. Those with unfinished calls keep their names first. */
export function limitCounts(counts: readonly CallCount[]): CallCount[] {
  const ranked = [...counts.filter(hasUnfinishedCalls), ...counts.filter((one) => !hasUnfinishedCalls(one))];
  const named: CallCount[] = [];
  for (const count of ranked) {
    if (count.name !== undefined && jsonBytes([...named, count]) <= COUNTS_MAXIMUM_BYTES) named.push(count);
  }
  const others = counts.filter((one) => !named.includes(one)).map(({ name: _name, ...numbers }) => numbers);
  return addCounts(
    counts.filter((one) => named.includes(one)),
    others,
  );
}
