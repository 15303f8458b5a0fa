/**
 * The calls of other agents in one attempt: `context.call`.
 *
 * 1. A call without a result never resolves, so `catch` and `finally` do not see the suspension.
 * 2. The attempt is suspended when its running effects and recorded calls have ended.
 * 3. An agent that does not repeat its earlier calls starts no new ones, and does not complete.
 * 4. Calls fail in the same order in each attempt. A failure that nothing awaits fails the agent.
 */
import { AsyncLocalStorage } from 'node:async_hooks';
import { callError } from '../../core/delegation/call-results';
import type { CallRecord } from '../../core/delegation/types';
import { CadreError } from '../../core/failures';
import type { Suspension } from '../../core/task/activity-payloads';
import { load } from '../../storage/stored-values';
import type { CallAgent } from './call';
import { CallMatcher } from './call-matcher';
import { CallPromise } from './call-promise';
import { codeChanged } from './code-changed';
import { type CallDependencies, prepareCalls } from './prepare-calls';

/** Many agents may delegate at once, so their inputs get little room in the state. */
const INLINE_BYTES = 384;

/** The result of {@link AgentCalls.untilSuspended} if the agent waits for a call. */
export const SUSPENDED = Symbol('suspended');

/** The attempt whose effect or recorded call runs the current code. */
const INSIDE = new AsyncLocalStorage<AgentCalls>();

export class AgentCalls {
  /** Failures that wait for their turn. */
  private readonly failing: { readonly position: number; readonly fail: () => void }[] = [];
  private readonly errors = new Map<CallPromise, unknown>();
  private madeMatcher: CallMatcher | undefined;
  private waits = false;
  private busy = 0;
  private suspend: () => void = () => undefined;

  constructor(
    private readonly step: string,
    private readonly recorded: readonly CallRecord[],
    private readonly untrusted: () => string | undefined,
    private readonly dependencies: CallDependencies,
  ) {}

  private get matcher(): CallMatcher {
    if (this.madeMatcher === undefined) {
      this.madeMatcher = new CallMatcher(this.step, `${this.step}.`, this.recorded, this.untrusted());
      for (const record of this.recorded) if (record.result !== undefined) this.madeMatcher.received(record);
    }
    return this.madeMatcher;
  }

  readonly call = ((...call: Parameters<CallMatcher['call']>): Promise<unknown> => {
    let record: CallRecord | undefined;
    const result = new CallPromise((resolve) => {
      record = this.match(...call);
      resolve(this.resultOf(record));
    });
    result.isTrusted = record?.trusted === true;
    // The agent may await another call first.
    result.watch((error) => this.errors.set(result, error));
    return result;
  }) as CallAgent;

  /** Runs an effect or a recorded call. The attempt is not suspended before its end, so it cannot call agents. */
  uninterrupted<Result>(work: () => Promise<Result>): Promise<Result> {
    return this.track(INSIDE.run(this, work));
  }

  /** Delays the suspension until `work` has ended. */
  private track<Result>(work: Promise<Result>): Promise<Result> {
    this.busy += 1;
    const ended = (): void => {
      this.busy -= 1;
      this.suspendIfIdle();
    };
    work.then(ended, ended);
    return work;
  }

  /** Resolves to the agent's output, or to {@link SUSPENDED}. Rejects with its error, or with CodeChanged. */
  async untilSuspended(acting: Promise<unknown>): Promise<unknown> {
    const output = await new Promise((resolve, reject) => {
      this.suspend = () => resolve(SUSPENDED);
      acting.then((value) => (this.waits ? undefined : resolve(value)), reject);
    });
    const missing = this.recorded.length === 0 ? undefined : this.matcher.missing()[0];
    if (missing === undefined && output !== SUSPENDED && this.madeMatcher !== undefined)
      await this.throwUnawaited();
    if (missing === undefined || (output === SUSPENDED && this.matcher.added.length === 0)) return output;
    throw await codeChanged(`Step "${this.step}"`, missing, this.matcher.added, this.dependencies.artifacts);
  }

  async suspension(): Promise<Suspension> {
    const at = Date.now();
    return {
      ...(await prepareCalls([...this.matcher.added], this.dependencies, () => INLINE_BYTES)),
      since: at,
      delivered: this.recorded
        .filter(({ result }) => result !== undefined)
        .map(({ id }) => ({ step: id, at })),
    };
  }

  private async throwUnawaited(): Promise<void> {
    do await new Promise((resolve) => setImmediate(resolve));
    while (this.failing.length > 0);
    for (const [{ isAwaited }, error] of this.errors) if (!isAwaited) throw error;
  }

  private match(...[who, input, options]: Parameters<CallMatcher['call']>): CallRecord | undefined {
    const { matcher } = this;
    if (INSIDE.getStore() === this)
      throw new CadreError(
        'CallInvalid',
        'An agent cannot be called inside `once` or `calls.run`: call it outside, because the task already records the call',
      );
    if (options !== undefined && 'kind' in options && options.kind === 'pivot')
      throw new CadreError(
        'CallInvalid',
        'A delegate cannot be a pivot: call it from the function `run` of a task',
      );
    return matcher.call(who, input, options).record;
  }

  private async resultOf(record: CallRecord | undefined): Promise<unknown> {
    if (record?.result === undefined) {
      this.waits = true;
      this.suspendIfIdle();
      return new Promise(() => undefined);
    }
    if ('output' in record.result) return this.track(load(this.dependencies.artifacts, record.result.output));
    await this.track(this.turnToFail(record));
    throw callError(record, record.result.failure);
  }

  /** Lets earlier failures go first, so that `Promise.all` rejects with the same one as in the last attempt. */
  private turnToFail(record: CallRecord): Promise<void> {
    const { position = this.recorded.length + this.recorded.indexOf(record) } = record;
    setImmediate(() =>
      this.failing
        .sort((a, b) => a.position - b.position)
        .shift()
        ?.fail(),
    );
    return new Promise((fail) => this.failing.push({ position, fail }));
  }

  private suspendIfIdle(): void {
    if (this.waits) setImmediate(() => (this.busy === 0 ? this.suspend() : undefined));
  }
}

/** Rejects every call. For agents that lead, vote or undo. */
export const refuseCall: CallAgent = () =>
  Promise.reject(
    new CadreError(
      'CallInvalid',
      'Only an agent that runs a step of a task can call other agents; in a test, use `callTask`',
    ),
  );
