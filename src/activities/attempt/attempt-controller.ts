/** Aborts an attempt's agent. Many agents never read their signal, and making one takes time, so it is made on first use. */
export class AttemptController {
  /** The failure that has ended the attempt, such as a question to a person. Undefined if there is none. */
  endedBy: unknown;
  private made: AbortController | undefined;
  private readonly unfollow: (() => void)[] = [];

  /** `sources`: the signals that also abort the agent, until {@link stop}. */
  constructor(private readonly sources: readonly (AbortSignal | undefined)[]) {}

  get signal(): AbortSignal {
    return this.controller.signal;
  }

  abort(reason: unknown): void {
    this.controller.abort(reason);
  }

  /** Ends the attempt with `error`, even if the agent catches it. */
  end(error: unknown): void {
    this.endedBy ??= error;
    this.abort(error);
  }

  stop(): void {
    for (const unfollow of this.unfollow) unfollow();
  }

  private get controller(): AbortController {
    if (this.made === undefined) {
      this.made = new AbortController();
      for (const source of this.sources) if (source !== undefined) this.follow(source);
    }
    return this.made;
  }

  /** Costs less than `AbortSignal.any`. */
  private follow(source: AbortSignal): void {
    const abort = (): void => this.abort(source.reason);
    if (source.aborted) return abort();
    source.addEventListener('abort', abort, { once: true });
    this.unfollow.push(() => source.removeEventListener('abort', abort));
  }
}
