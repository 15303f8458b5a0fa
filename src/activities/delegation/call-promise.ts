/** The promise that `context.call` returns. */
export class CallPromise extends Promise<unknown> {
  static override readonly [Symbol.species] = Promise;
  /** True once the agent has awaited the promise. `await` calls `then` only for a subclass. */
  isAwaited = false;
  /** True if the result contains no untrusted text. It may come from another agent than the called one. */
  isTrusted = false;

  // oxlint-disable-next-line unicorn/no-thenable -- this class is a promise.
  override then<Fulfilled = unknown, Rejected = never>(
    onFulfilled?: ((value: unknown) => Fulfilled | PromiseLike<Fulfilled>) | null,
    onRejected?: ((reason: unknown) => Rejected | PromiseLike<Rejected>) | null,
  ): Promise<Fulfilled | Rejected> {
    this.isAwaited = true;
    return super.then(onFulfilled, onRejected);
  }

  /** Observes a rejection, without counting as an `await`. */
  watch(onRejected: (error: unknown) => void): void {
    super.then(undefined, onRejected);
  }
}
