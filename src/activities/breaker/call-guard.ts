/** Runs each call of a model agent through a breaker, so that a long step does not count as one slow call. */
import { isRefusal, isShortRefusal, readRefusal } from '../../core/breaker/refusal';
import { failureInfo } from '../../core/errors/failure-info';
import { isCadreError, isHandedBack } from '../../core/errors/failures';
import type { AttemptScope } from '../attempt/scope';
import { type Guard, type GuardedAttempt, runGuarded, withBegan } from './guard';
import type { AttemptCalls } from '../calls/recorded-calls';

export interface CallGuards {
  /** The breaker of a model agent. Absent if the whole attempt runs behind the agent's breaker, or if it has none. */
  readonly own?: Guard | undefined;
  /** Returns the breaker of a model to which the agent falls back. */
  readonly find?: ((model: string) => Promise<Guard | undefined>) | undefined;
}

export interface GuardedCall<Result> {
  /** The key of the breaker, if the agent chooses it per request. It replaces `fallback`. */
  readonly key?: string | undefined;
  /** Absent for the agent's first model. */
  readonly fallback?: string | undefined;
  /** Aborts a probe that hangs. Default: the attempt is aborted. */
  readonly abort?: ((reason: Error) => void) | undefined;
  readonly run: () => Promise<Result>;
}

/** The attempt that makes the calls. */
export interface CallingAttempt extends Required<GuardedAttempt> {
  readonly calls: AttemptCalls;
  /** In ms. */
  readonly timeLeft: number;
  restartTime(): void;
  end(error: unknown): void;
}

export class CallGuard {
  /** The errors that a breaker has seen or made. */
  private readonly seen = new Set<unknown>();
  private hasSucceeded = false;
  /** The latest key that the agent has chosen. */
  private key: string | undefined;

  /** `waited`: true if a breaker has refused the step before this attempt. */
  constructor(
    private readonly guards: CallGuards,
    private readonly scope: AttemptScope,
    private readonly attempt: CallingAttempt,
    private waited: boolean,
  ) {}

  /** Throws BreakerOpen, Paced, or the error of the call. */
  async run<Result>({ key, fallback, abort, run }: GuardedCall<Result>): Promise<Result> {
    const { attempt, guards } = this;
    this.key = key ?? this.key;
    const find = key === undefined ? guards.find : (guards.own?.withKey ?? guards.find);
    const other = key ?? fallback;
    const guard = other === undefined ? guards.own : await find?.(other);
    if (guard === undefined) return run();
    const guarded = {
      stepKey: attempt.stepKey,
      kept: () => attempt.kept(),
      abort: abort ?? ((reason: Error) => attempt.abort(reason)),
      onStoreWait: (listener: () => void) => attempt.onStoreWait(listener),
      readProgress: () => attempt.readProgress(),
    };
    attempt.restartTime();
    const scope = { ...this.scope, timeLimit: attempt.timeLeft };
    try {
      const result = await runGuarded(guard, scope, guarded, this.waited, run);
      this.waited = false;
      this.hasSucceeded = true;
      return result;
    } catch (error) {
      // `onOpen` would fail a healthy step halfway, or let another agent repeat its effects.
      if (this.hasSucceeded && guard.leaves && abort === undefined && isOpenBreaker(error)) return run();
      const thrown = this.withDetails(error);
      this.seen.add(thrown);
      throw thrown;
    }
  }

  /** Ends the attempt if `error` is a breaker's refusal. An agent cannot throw one itself. */
  endIfRefused(error: unknown): void {
    if (this.seen.has(error) && isCadreError(error) && isRefusal(error)) this.attempt.end(error);
  }

  /** Returns the failure of the attempt. The agent's `classify` also decides about the errors of its tools. */
  async classify(error: unknown): Promise<unknown> {
    const { own } = this.guards;
    if (own === undefined || this.seen.has(error) || this.scope.signal.aborted) return error;
    if (isHandedBack(failureInfo(error))) return error;
    try {
      if (own.classify?.(error) === undefined) return error;
    } catch {
      return error;
    }
    return this.run({ key: this.key, run: rejectWith(error) }).catch((thrown: unknown) => thrown);
  }

  private withDetails(error: unknown): unknown {
    if (isCadreError(error))
      return isRefusal(error) && this.attempt.calls.hasBegun ? withBegan(error) : error;
    // The breaker has copied a final failure. The conversation needs the original, for example after an overflow.
    const { cause } = error instanceof Error ? error : {};
    const isCopy = isCadreError(cause) && failureInfo(cause).final && failureInfo(error).type === cause.type;
    return isCopy ? cause : error;
  }
}

/** Returns true if a breaker has refused a call before it was sent, and not only for a moment. */
function isOpenBreaker(error: unknown): boolean {
  return (
    isCadreError(error) &&
    isRefusal(error) &&
    error.cause === undefined &&
    !isShortRefusal(readRefusal(error.details).why)
  );
}

function rejectWith(reason: unknown): () => Promise<never> {
  return () => Promise.reject(reason);
}
