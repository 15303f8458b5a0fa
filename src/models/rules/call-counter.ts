/**
 * Counts the calls of one conversation, and applies the option `calls` to them.
 *
 * 1. The counts before an answer are in the transcript. Its own calls are added when all of them have ended.
 * 2. A call takes its place under `max` before it asks a person or starts. A place that becomes free serves only a later
 *    answer, so no decision depends on which call ends first.
 * 3. A call that an earlier attempt has begun keeps its place.
 * 4. The step fails as soon as a `min` is out of reach, so that it has no further effects and asks no further questions.
 * 5. If a function decides the `effect` of a tool's calls, only its writes count.
 */
import { type CallTally, type RemainingCall, sumTallies } from '../../core/delegation/call-tally';
import type { CallCount } from '../../core/delegation/work-report';
import { CadreError } from '../../core/errors/failures';
import { countOf } from '../../core/text/count-of';
import { oneLine } from '../../core/text/one-line';
import type { LoopState } from '../../storage/transcript/entries';
import type { CallRoom } from '../gate/types';
import type { RequestedCall } from '../loop/open-step';
import { type CallRules, formatRange } from './call-rules';
import { wording } from '../../util/wording';

/** A call that has ended, and does not count towards `min`. */
export interface IncompleteCall {
  readonly name: string;
  readonly requested: RequestedCall | undefined;
  readonly reason: string;
  readonly mayHaveEffect: boolean;
  /** True if a person has refused the call, or has not approved it in time. */
  readonly isRefused?: boolean;
  /** True for a delegate that was cut off. The transcript counts it as done. */
  readonly isCutOff?: boolean;
}

/** The calls that count for a conversation, although it has not made them. */
export interface InheritedCalls {
  /** The agent's counts before it handed the conversation over. */
  readonly handed: readonly CallTally[];
  readonly remaining: readonly RemainingCall[];
}

interface OpenAnswer {
  /** The name of each call. */
  readonly names: readonly string[];
  /** The names of the calls that count towards `max`. */
  readonly admitted: Map<object, string>;
  readonly incomplete: IncompleteCall[];
  readonly reused: RemainingCall[];
}

const REASON_LENGTH = 500;

export class CallCounter {
  /** Present if a `min` is out of reach. */
  failure: CadreError | undefined;
  private answer = openAnswer([], []);
  private readonly handed: readonly CallTally[];
  private readonly remaining: RemainingCall[];

  /**
   * `names`: all tools and delegates of the agent.
   * `mayHaveHappened`: returns true if an incomplete call of a tool may have had its effect, which a person will judge.
   */
  constructor(
    readonly rules: CallRules,
    private readonly names: readonly string[],
    private readonly transcript: { readonly state: LoopState },
    { handed, remaining }: InheritedCalls,
    private readonly mayHaveHappened: (name: string) => boolean,
  ) {
    this.handed = handed;
    this.remaining = [...remaining];
  }

  addRemaining(calls: readonly RemainingCall[]): void {
    this.remaining.push(...calls);
  }

  /** The counts before the open answer. */
  get totals(): CallTally[] {
    const remaining = this.listRemaining().map(({ name, work }) => ({
      name,
      completed: work === 'completed' ? 1 : 0,
      started: 1,
    }));
    return sumTallies([...this.handed, ...remaining, ...readOwnTotals(this.transcript.state)]);
  }

  /** The number of completed calls for each name of the agent. */
  get completed(): Record<string, number> {
    const none = this.names.map((name) => ({ name, completed: 0, started: 0 }));
    return Object.fromEntries(sumTallies([...none, ...this.totals]).map((one) => [one.name, one.completed]));
  }

  /** The number of calls that all `min` still need. */
  get missing(): number {
    return [...this.rules.keys()].reduce((sum, name) => sum + this.countMissing(name), 0);
  }

  /** Returns the paragraphs for the instructions. They are short, because a long text distracts a weak model. */
  describeRules(): string[] {
    if (this.rules.size === 0) return [];
    const ranges = [...this.rules].map(([name, range]) => {
      const { completed } = this.findTotal(name);
      return `${name} ${formatRange(range)}${completed === 0 ? '' : ` (${completed} already completed)`}`;
    });
    return [wording(`Tool calls for this request: ${ranges.join(', ')}.`, { calls: [...this.rules] })];
  }

  /** Returns a text such as `hotel (1 more call)`, or an empty one. */
  describeMissing(except: readonly string[] = []): string {
    return [...this.rules.keys()]
      .filter((name) => this.countMissing(name) > 0 && !except.includes(name))
      .map((name) => `${name} (${countOf(this.countMissing(name), 'more call')})`)
      .join(', ');
  }

  /** Must run before the calls of an answer start. `begun`: those that an earlier attempt has begun. */
  expect(names: readonly string[], begun: readonly RequestedCall[]): void {
    this.answer = openAnswer(names, begun);
  }

  /** Returns what the gate needs to know. `key`: that of the remaining call whose result this one would get. */
  findRoom(
    name: string,
    requested: RequestedCall | undefined,
    key: string | undefined,
    isHandoff: boolean,
  ): CallRoom {
    const { admitted, reused, names } = this.answer;
    const { min = 0, max = Infinity } = this.rules.get(name) ?? {};
    const taken = this.findTotal(name).started + this.countAdmitted(name) - countNamed(reused, name);
    const isCounted =
      (requested !== undefined && admitted.has(requested)) || this.findRemaining(key) !== undefined;
    return {
      min,
      max,
      isUnmet: this.countMissing(name) > 0,
      fits: isCounted || taken < max,
      missing: this.describeMissing(isHandoff ? [] : names),
    };
  }

  /** Counts a call that has passed the gate towards its `max`. */
  admit(name: string, requested: RequestedCall | undefined, key: string | undefined): void {
    const same = this.findRemaining(key);
    if (same !== undefined) this.answer.reused.push(same);
    this.answer.admitted.set(requested ?? {}, name);
  }

  private findRemaining(key: string | undefined): RemainingCall | undefined {
    return key === undefined ? undefined : this.listRemaining().find((one) => one.key === key);
  }

  /** Notes the end of an admitted call. Sets {@link failure} if its `min` is now out of reach. */
  noteIncomplete(call: IncompleteCall): void {
    const { admitted, incomplete } = this.answer;
    // A read by an `effect` function has taken no place.
    if (call.requested ? !admitted.has(call.requested) : this.countAdmitted(call.name) === 0) return;
    incomplete.push(call);
    const { name, requested = {} } = call;
    // The first calls of an answer are the required ones. If one of those fails later, `finishAnswer` judges this one again.
    const alike = [...admitted.keys()].filter((one) => admitted.get(one) === name);
    if (alike.indexOf(requested) < this.countMissing(name)) this.failIfRefused(name, incomplete);
    if (!this.isReachable(name)) this.failOutOfReach(name, call.reason);
  }

  /** Adds the calls of the open answer to the transcript. Must run before `state.calls` gets their `counts`. */
  finishAnswer(counts: readonly CallCount[]): void {
    const { state } = this.transcript;
    const { admitted, incomplete, reused } = this.answer;
    state.tallies = sumTallies([
      ...readOwnTotals(state),
      ...counts.flatMap(({ name, done = 0 }) => (name ? [{ name, completed: done, started: 0 }] : [])),
      ...[...admitted.values()].map((name) => ({ name, completed: 0, started: 1 })),
      ...incomplete.map(({ name, isCutOff, mayHaveEffect }) => ({
        name,
        completed: isCutOff ? -1 : 0,
        started: mayHaveEffect ? 0 : -1,
      })),
    ]);
    for (const { key = '' } of reused) state.reusedCalls = [...(state.reusedCalls ?? []), key];
    this.answer = openAnswer([], []);
    for (const name of this.rules.keys())
      if (this.countMissing(name) > 0) this.failIfRefused(name, incomplete);
  }

  /** Throws if a `min` is out of reach. `offered`: the tools and delegates that the model can call. */
  checkReach(offered: readonly string[]): void {
    for (const name of this.rules.keys()) {
      if (this.countMissing(name) === 0) continue;
      if (!offered.includes(name)) this.failOutOfReach(name, 'It is not among the active tools');
      if (!this.isReachable(name)) this.failOutOfReach(name, 'An earlier call began, but did not complete');
    }
    if (this.failure !== undefined) throw this.failure;
  }

  /** Returns the failure of the step, with the counts. */
  makeFailure(type: 'WorkIncomplete' | 'RequiredCallRefused', problem: string): CadreError {
    const counts = [...this.rules].map(([name, range]) => {
      const parallel = this.countAdmitted(name) - countNamed(this.answer.incomplete, name);
      const count = `${name} ${this.findTotal(name).completed} of ${formatRange(range)}`;
      return parallel > 0 ? `${count} (${parallel} more requested in parallel)` : count;
    });
    return new CadreError(
      type,
      counts.length === 0 ? problem : `${problem}. Completed calls: ${counts.join(', ')}`,
    );
  }

  private failIfRefused(name: string, calls: readonly IncompleteCall[]): void {
    const refused = calls.find((call) => call.name === name && call.isRefused);
    // A person may refuse a second try because the first has happened.
    if (refused === undefined || this.mayHaveHappened(name)) return;
    const problem = `A required call of ${name} was not approved: ${oneLine(refused.reason, REASON_LENGTH)}`;
    this.failure ??= this.makeFailure('RequiredCallRefused', problem);
  }

  private failOutOfReach(name: string, reason: string): void {
    const problem = `The required calls of ${name} can no longer complete: ${oneLine(reason, REASON_LENGTH)}`;
    this.failure ??= this.makeFailure('WorkIncomplete', problem);
  }

  /** Returns false if incomplete calls have left too few places under `max`. */
  private isReachable(name: string): boolean {
    const { min = 0, max = Infinity } = this.rules.get(name) ?? {};
    const { started, completed } = this.findTotal(name);
    if (completed >= min) return true;
    const wasted = this.answer.incomplete.filter(({ mayHaveEffect }) => mayHaveEffect);
    // The same call would keep such work from being undone, and get its result.
    const reusable = this.listRemaining().filter(({ work, key }) => work === 'started' && key !== undefined);
    const lost = started - completed + countNamed(wasted, name) - countNamed(reusable, name);
    return max - lost >= min;
  }

  /** Returns the remaining calls that have not become calls of this conversation. */
  private listRemaining(): RemainingCall[] {
    const { reusedCalls = [] } = this.transcript.state;
    return this.remaining.filter(({ key }) => key === undefined || !reusedCalls.includes(key));
  }

  private findTotal(name: string): CallTally {
    return this.totals.find((one) => one.name === name) ?? { name, completed: 0, started: 0 };
  }

  private countMissing(name: string): number {
    return Math.max(0, (this.rules.get(name)?.min ?? 0) - this.findTotal(name).completed);
  }

  private countAdmitted(name: string): number {
    return [...this.answer.admitted.values()].filter((one) => one === name).length;
  }
}

function openAnswer(names: readonly string[], begun: readonly RequestedCall[]): OpenAnswer {
  const counted = begun.filter((requested) => requested.begun?.decided?.effect !== 'read');
  const admitted = new Map(counted.map((requested) => [requested, requested.call.toolName]));
  return { names, admitted, incomplete: [], reused: [] };
}

function readOwnTotals({ tallies, calls = [] }: LoopState): readonly CallTally[] {
  if (tallies !== undefined) return tallies;
  // A deployment has added the rule to an open conversation. Each failed call may have had an effect.
  return calls.flatMap(({ name, done = 0, failed = 0 }) =>
    name === undefined ? [] : [{ name, completed: done, started: done + failed }],
  );
}

function countNamed(calls: readonly { readonly name: string }[], name: string): number {
  return calls.filter((call) => call.name === name).length;
}
