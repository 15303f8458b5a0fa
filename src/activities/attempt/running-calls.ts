/**
 * Tracks the recorded calls and effects of an attempt, so that none of them outlives it. Otherwise a payment could run
 * next to its own retry, or land after its compensation.
 *
 * 1. When the agent has returned or thrown, the attempt waits for its running calls.
 * 2. The agent begins no further call, but a running call can still make its nested calls.
 */
import { AsyncLocalStorage } from 'node:async_hooks';
import { CadreError } from '../../core/errors/failures';

/** Wraps the function of a call, so that the calls that it makes count as nested. */
export type MarkNested = <Args extends unknown[], Result>(
  run: (...args: Args) => Result,
) => (...args: Args) => Result;

/** The call whose function runs the current code. */
const CURRENT = new AsyncLocalStorage<symbol>();

export class RunningCalls {
  /** These promises never reject. */
  private readonly running = new Map<symbol, Promise<unknown>>();
  private isClosed = false;

  /** True in the function of a call that has not ended. */
  get isInsideCall(): boolean {
    const current = CURRENT.getStore();
    return current !== undefined && this.running.has(current);
  }

  /** Makes a call. Rejects with CallInvalid if the agent has ended. */
  track<Result>(name: string, call: (markNested: MarkNested) => Promise<Result>): Promise<Result> {
    if (this.isClosed && !this.isInsideCall) return Promise.reject(calledTooLate(name));
    const id = Symbol(name);
    const result = call(
      (run) =>
        (...args) =>
          CURRENT.run(id, run, ...args),
    );
    this.running.set(
      id,
      Promise.allSettled([result]).then(() => this.running.delete(id)),
    );
    return result;
  }

  /** Refuses further calls of the agent, and resolves when all running calls have ended. */
  async close(): Promise<void> {
    this.isClosed = true;
    while (this.running.size > 0) await Promise.all(this.running.values());
  }
}

function calledTooLate(name: string): CadreError {
  return new CadreError(
    'CallInvalid',
    `The call of "${name}" did not begin, because its attempt has ended. Await each call before the agent returns`,
  );
}
