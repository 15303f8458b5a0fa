/** One execution of a task's function: its context, its open calls and its end. */
import { createHash } from 'node:crypto';
import type { StandardSchemaV1 } from '@standard-schema/spec';
import type { Duration } from '@temporalio/common';
import { type CallRecord, RUN_STEP } from '../../core/delegation/types';
import { MESSAGE_NAME } from '../../core/delegation/waits';
import { CadreError } from '../../core/errors/failures';
import { PERSON } from '../../core/naming/names';
import { omitUndefined } from '../../core/values/omit-undefined';
import { readQuestion } from '../questions/ask';
import { CallMatcher, type MatchedCall, invalidCall } from '../delegation/call-matcher';
import type { StopOptions } from '../delegation/call';
import { durationMs } from '../definition/policy-fields';
import type { AgentLike } from '../tasks/step';
import type { ReceiveOptions, RunContext } from './run-context';
import { Bursts } from './bursts';
import { RACE_QUESTION, choosesUndo, makeRaceQuestion } from './race-question';
import { UnreadFailures } from './unread-failures';
import { RunOutput } from './run-output';
import { type UnrecordedRead, warnOfRead } from './unrecorded-reads';
import type { ScopeFields } from '../../core/task/task-scope';
import type { Replay } from '../../core/delegation/pass';

export type Settled = { readonly value: unknown } | { readonly error: unknown };

type CallArguments = Parameters<CallMatcher['call']>;

type RunOperations = Omit<RunContext, keyof ScopeFields>;

/** A call whose promise is pending. */
export interface OpenCall {
  readonly id: string;
  /** Number of the burst in which the function made the call. */
  readonly burst: number;
  /** Present if the call is neither a wait nor a question. */
  readonly isAgent?: true;
  readonly isPivot?: true;
  readonly signal?: AbortSignal;
  readonly promise: Promise<unknown>;
  /** Name and schema of the awaited message. */
  readonly message?: string;
  readonly schema?: StandardSchemaV1;
  /** Returns true if only races that are decided wait for the call. */
  readonly hasLost: () => boolean;
  readonly settle: (result: Settled) => void;
}

/** The call of an agent whose output was delivered. */
interface CompletedCall extends Pick<CallRecord, 'id' | 'agent' | 'undoable'> {
  readonly promise: Promise<unknown>;
  readonly value: unknown;
}

/** The question about the calls that may have lost a race. */
interface RaceDoubt {
  /** The id of the question's step. */
  readonly step: string;
  readonly calls: readonly string[];
  answer?: Settled;
}

export const WAIT_MAXIMUM = 10 * 365 * 24 * 60 * 60 * 1000;

export class TaskFunction {
  readonly matcher: CallMatcher;
  readonly open = new Map<string, OpenCall>();
  readonly output = new RunOutput();
  /** Estimated size of the values that the function may hold, in bytes. */
  bytes = 0;
  private readonly bursts = new Bursts();
  private readonly completed: CompletedCall[] = [];
  /** Settles when the function has ended. */
  private result: Promise<unknown> | undefined;
  private doubt: RaceDoubt | undefined;
  /** The signals of the calls that have failed, by their errors. */
  private readonly signals = new Map<unknown, AbortSignal>();
  private burst = 0;
  private clock: number;
  /** No sleep begins before this time. Otherwise the first deadlines of a late start would be over at once. */
  private readonly startedAt: number;
  private draws = 0;
  private readonly unreadFailures = new UnreadFailures();
  private returned: Settled | undefined;
  /** An invalid use of the context. It ends the function, even if the function catches it. */
  private misuse: Settled | undefined;

  constructor(
    readonly task: string,
    private readonly seed: string,
    readonly since: number,
    recorded: readonly CallRecord[],
    /** The time of this execution's start, in ms since 1970. */
    private readonly replayedAt: number,
    { called, untrusted, startedAt = since }: Pick<Replay, 'called' | 'untrusted' | 'startedAt'> = {},
  ) {
    this.matcher = called
      ? new CallMatcher(called.step, `${called.step}.`, recorded, called.untrusted)
      : new CallMatcher(RUN_STEP, '', recorded, untrusted);
    this.clock = since;
    this.startedAt = startedAt;
  }

  get now(): number {
    return this.clock;
  }

  get unrecordedRead(): UnrecordedRead | undefined {
    return this.bursts.unrecordedRead;
  }

  /** Returns how the function has ended, or undefined if it waits for a call or for the question about its races. */
  end(): Settled | undefined {
    if (this.doubt === undefined) return this.readOwnEnd();
    const { answer } = this.doubt;
    return answer === undefined || 'error' in answer ? answer : this.returned;
  }

  /** Returns false if the function has ended. After its return, only the question about its races can get a result. */
  accepts(id: string): boolean {
    return this.end() === undefined && (this.doubt?.step ?? id) === id;
  }

  /** Returns the calls that were open at the return, while a person decides about the function's races. */
  listAbandoned(): OpenCall[] {
    const { doubt } = this;
    return doubt === undefined ? [] : [...this.open.values()].filter(({ id }) => id !== doubt.step);
  }

  private readOwnEnd(): Settled | undefined {
    const { misuse, returned } = this;
    if (misuse !== undefined) return misuse;
    if (returned === undefined) {
      const waitsForCall = this.open.size > 0;
      if (waitsForCall) return undefined;
      // No call is open, so the function waits for something that a replay cannot deliver.
      return { error: this.foreignAwait() };
    }
    if ('error' in returned) return returned;
    // A rejection that the function has neither awaited nor caught fails it, although it has returned.
    const isAborted = (error: unknown): boolean => this.signals.get(error)?.aborted === true;
    return this.bursts.unhandled(isAborted) ?? this.unreadFailures.findError(returned.value) ?? returned;
  }

  get waitsForPivot(): boolean {
    return [...this.open.values()].some(({ isPivot }) => isPivot);
  }

  /** Returns the open calls whose signals have aborted. */
  listAborted(): string[] {
    return [...this.open.values()].filter(({ signal }) => signal?.aborted).map(({ id }) => id);
  }

  /**
   * Returns the completed calls of agents whose outputs have only lost races, and those that a person wants undone.
   * `undelivered`: the calls that have completed, although their promises may be pending.
   */
  listLosers(undelivered: readonly string[] = []): string[] {
    const { bursts } = this;
    const settled = this.completed.filter(
      ({ promise, value }) => bursts.hasOnlyLost(promise) && !bursts.hasRelayed(value),
    );
    const raced = undelivered.length === 0 ? undefined : this.findRaced();
    const pending = undelivered.filter((id) => {
      const call = this.open.get(id);
      return (
        call?.isAgent && (call.hasLost() || bursts.hasOnlyLost(call.promise) || raced?.has(call.promise))
      );
    });
    const { answer, calls = [] } = this.doubt ?? {};
    const chosen = answer !== undefined && 'value' in answer && choosesUndo(answer.value) ? calls : [];
    return [...settled.map(({ id }) => id), ...pending, ...chosen];
  }

  /** Returns the undoable calls whose outputs a handler has received, but which lead only to losers of races. */
  listDoubted(): CompletedCall[] {
    const { bursts } = this;
    const raced = this.findRaced();
    return this.completed.filter(
      ({ undoable, promise, value }) =>
        undoable && raced.has(promise) && !bursts.hasOnlyLost(promise) && !bursts.hasRelayed(value),
    );
  }

  private findRaced(): Set<Promise<unknown>> {
    const open = [...this.open.values()];
    const pivots = open.filter(({ isPivot }) => isPivot).map(({ promise }) => promise);
    const goals = this.returned !== undefined && this.result !== undefined ? [this.result] : pivots;
    return this.bursts.findRaced(
      goals,
      open.map(({ promise }) => promise),
    );
  }

  /** Asks a person if the function has returned with doubted calls. A recorded question keeps its place in a replay. */
  private askAboutRaces(): void {
    if (this.returned === undefined || this.doubt !== undefined) return;
    const end = this.readOwnEnd();
    if (end === undefined || 'error' in end) return;
    const doubted = this.listDoubted();
    if (doubted.length === 0 && !this.matcher.hasOwnQuestion(RACE_QUESTION)) return;
    const { id } = this.matcher.askOwnQuestion(RACE_QUESTION, makeRaceQuestion(this.task, doubted));
    const doubt: RaceDoubt = { step: id, calls: doubted.map((call) => call.id) };
    this.doubt = doubt;
    this.open.set(id, {
      id,
      burst: this.burst,
      promise: Promise.resolve(),
      hasLost: () => false,
      settle: (answer) => void (doubt.answer = answer),
    });
  }

  /** Returns the names of messages for which only losers of a race wait. */
  lostMessages(): string[] {
    const lost = new Map<string, boolean>();
    for (const { message, hasLost } of this.open.values())
      if (message !== undefined && lost.get(message) !== false) lost.set(message, hasLost());
    return [...lost.keys()].filter((name) => lost.get(name));
  }

  start(run: (context: RunOperations) => unknown): Promise<void> {
    const ended = (settled: Settled): void => {
      this.returned = this.bursts.isActive ? settled : { error: this.foreignAwait() };
    };
    return this.runBurst(() => {
      this.result = new Promise((resolve) => resolve(run(this.context))).then(
        (value) => ended({ value }),
        (error: unknown) => ended({ error }),
      );
    });
  }

  /** Settles the promise of a call at the time `at`, and runs the function until it waits again. */
  deliver(record: CallRecord, result: Settled, at: number): Promise<void> {
    const call = this.open.get(record.id);
    this.open.delete(record.id);
    if (call?.signal && 'error' in result) this.signals.set(result.error, call.signal);
    this.matcher.received(record);
    this.clock = at;
    this.burst += 1;
    const watched = this.unreadFailures.watch(record, result, call?.hasLost);
    if (call?.isAgent && 'value' in watched) {
      const { id, agent, undoable } = record;
      this.completed.push({ id, agent, ...omitUndefined({ undoable }), promise: call.promise, ...watched });
    }
    return this.runBurst(() => call?.settle(watched));
  }

  private async runBurst(start: () => void): Promise<void> {
    await this.bursts.take(start);
    if (this.unrecordedRead !== undefined) warnOfRead(this.task, this.unrecordedRead);
    this.askAboutRaces();
  }

  private readonly context = {
    call: (who: CallArguments[0], input: unknown, all?: CallArguments[2] & StopOptions) => {
      const { signal, ...options } = all ?? {};
      const isPivot = ('kind' in options && options.kind === 'pivot') || undefined;
      const match = (): MatchedCall => {
        const call = this.matcher.call(who, input, options);
        if (signal !== undefined) this.checkSignal('name' in who ? who.name : 'vote', signal, isPivot);
        return call;
      };
      return this.pending(match, { isAgent: true, ...omitUndefined({ signal, isPivot }) });
    },
    map: (...call: Parameters<CallMatcher['map']>) =>
      this.pending(() => this.matcher.map(...call), { isAgent: true }),
    sleep: (duration: Duration) => this.pending(() => this.sleep(duration)).then(() => undefined),
    ask: (question: string | object) => this.pending(() => this.ask(question)),
    receive: (message: string, options: ReceiveOptions = {}) =>
      this.pending(() => this.receive(message, options), {
        message,
        ...omitUndefined({ schema: options.schema }),
      }),
    stream: this.output.stream,
    now: () => this.clock,
    random: () =>
      createHash('sha256')
        .update(`${this.seed}/${this.draws++}`)
        .digest()
        .readUIntBE(0, 6) /
      2 ** 48,
  } as RunOperations;

  /** Opens a call, and returns the promise that {@link deliver} settles. */
  private pending(
    match: () => MatchedCall,
    awaited?: Pick<OpenCall, 'isAgent' | 'isPivot' | 'signal' | 'message' | 'schema'>,
  ): Promise<unknown> {
    let settle: OpenCall['settle'] = () => undefined;
    const promise = new Promise((resolve, reject) => {
      settle = (result) => ('error' in result ? reject(result.error) : resolve(result.value));
    });
    // An earlier misuse has ended the function, so it opens no more calls.
    if (this.misuse !== undefined) return promise;
    try {
      // Code that runs outside a burst was woken by something else, such as a timer or I/O.
      if (!this.bursts.isActive) throw this.foreignAwait();
      const { id } = match();
      const hasLost = (): boolean => this.bursts.hasLost(promise);
      this.open.set(id, { id, burst: this.burst, ...awaited, promise, settle, hasLost });
    } catch (error) {
      // The promise stays pending, because the function could catch a rejection and continue.
      this.misuse = { error };
    }
    return promise;
  }

  /** Throws CallInvalid. */
  private checkSignal(name: string, signal: unknown, isPivot: true | undefined): void {
    if (!(signal instanceof AbortSignal))
      throw invalidCall(name, '`signal`', 'the `signal` of an AbortController', signal);
    if (isPivot)
      throw new CadreError(
        'CallInvalid',
        `The call of ${name} is a pivot, which cannot be stopped: remove its \`signal\``,
      );
    if (this.bursts.hasTimerSignal)
      throw new CadreError(
        'CallInvalid',
        `The \`signal\` of the call of ${name} cannot come from \`AbortSignal.timeout\`, whose timer does not wake a task: abort a controller after \`sleep\`, or set \`policy.scheduleToClose\``,
      );
  }

  private sleep(duration: Duration): MatchedCall {
    const ms = waitMs('sleep', 'the duration', duration);
    const shown = typeof duration === 'number' ? `${ms} ms` : duration;
    return this.matcher.wait('sleep', { ms }, `for ${shown}`, {
      until: Math.max(this.clock, this.startedAt) + ms,
    });
  }

  private ask(given: string | object): MatchedCall {
    const { name, ...question } = readQuestion({
      name: 'ask',
      ...(typeof given === 'string' ? { question: given } : given),
    });
    return this.matcher.call({ name: PERSON } as AgentLike, question, { id: name });
  }

  private receive(message: string, { schema, within, ...unknown }: ReceiveOptions): MatchedCall {
    if (typeof message !== 'string' || !MESSAGE_NAME.test(message))
      throw invalidCall('receive', 'the name', 'up to 63 letters, digits, ".", ":", "_" or "-"', message);
    if (schema !== undefined && typeof schema['~standard']?.validate !== 'function')
      throw invalidCall('receive', '`schema`', 'a Standard Schema', schema);
    if (Object.keys(unknown).length > 0)
      throw invalidCall('receive', 'the options', '`schema` and `within`', Object.keys(unknown));
    // In a fork the clock is that of the original task, but the time limit starts again.
    const since = Math.max(this.clock, this.replayedAt);
    const until = within === undefined ? undefined : since + waitMs('receive', '`within`', within);
    return this.matcher.wait('receive', { message }, `the message "${message}"`, {
      message,
      ...omitUndefined({ until }),
    });
  }

  private foreignAwait(): CadreError {
    return new CadreError(
      'CallInvalid',
      `The function \`run\` of the task "${this.task}" awaits a promise that is not from its context: move I/O into an agent, and use \`sleep\` instead of a timer`,
    );
  }
}

/** A negative duration counts as 0, so that `sleep(deadline - now())` works after the deadline. */
function waitMs(name: string, field: string, duration: Duration): number {
  const ms = durationMs(duration);
  if (ms <= WAIT_MAXIMUM) return Math.max(0, Math.ceil(ms));
  throw invalidCall(name, field, "milliseconds or a duration such as '2 days', up to 10 years", duration);
}
