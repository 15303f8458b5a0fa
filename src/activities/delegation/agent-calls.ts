/**
 * The calls of other agents in one attempt: `context.call`.
 *
 * 1. A call without a result never resolves, so `catch` and `finally` do not see the suspension.
 * 2. The attempt is suspended when its running effects and recorded calls have ended.
 * 3. An agent that does not repeat its earlier calls starts no new ones, and does not complete.
 */
import { callError } from '../../core/delegation/call-results';
import type { CallRecord } from '../../core/delegation/types';
import { CadreError } from '../../core/failures';
import type { Suspension } from '../../core/task/activity-payloads';
import { load } from '../../storage/stored-values';
import type { CallAgent } from './call';
import { CallMatcher } from './call-matcher';
import { codeChanged } from './code-changed';
import { type CallDependencies, prepareCalls } from './prepare-calls';

/** Many agents may delegate at once, so their inputs get little room in the state. */
const INLINE_BYTES = 384;

/** The result of {@link AgentCalls.untilSuspended} if the agent waits for a call. */
export const SUSPENDED = Symbol('suspended');

export class AgentCalls {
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
    const result = this.resultOf(...call);
    // The agent may await another call first.
    result.catch(() => undefined);
    return result;
  }) as CallAgent;

  /** Delays the suspension until `work` has ended. */
  track<Result>(work: Promise<Result>): Promise<Result> {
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
    const missing = this.recorded.length === 0 ? undefined : this.matcher.missing();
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

  private async resultOf(...[who, input, options]: Parameters<CallMatcher['call']>): Promise<unknown> {
    if (options !== undefined && 'kind' in options && options.kind === 'pivot')
      throw new CadreError(
        'CallInvalid',
        'A delegate cannot be a pivot: call it from the function `run` of a task',
      );
    const { record } = this.matcher.call(who, input, options);
    if (record?.result === undefined) {
      this.waits = true;
      this.suspendIfIdle();
      return new Promise(() => undefined);
    }
    if ('failure' in record.result) throw callError(record, record.result.failure);
    return this.track(load(this.dependencies.artifacts, record.result.output));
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
