import type { LocalRun } from '../../../activities/local-run/local-run';

/** Stops a range in one of three ways, from the gentlest to the hardest. The first reason counts. */
export class RangeStop {
  /** Present if no further row may start. */
  stopped: { readonly reason: unknown } | undefined;
  private readonly runs = new Set<LocalRun>();
  private readonly paused = new AbortController();

  /** Aborts when no further attempt may start. */
  get signal(): AbortSignal {
    return this.paused.signal;
  }

  /** Lets the running rows end. */
  drain(reason: unknown): void {
    this.stopped ??= { reason };
  }

  /** Lets the running attempts end. */
  pause(reason: unknown): void {
    this.drain(reason);
    this.paused.abort(reason);
    for (const run of this.runs) run.pause(reason);
  }

  /** Aborts the running attempts. See {@link LocalRun.interrupt}. */
  interrupt(reason: unknown, all: boolean): void {
    this.pause(reason);
    for (const run of this.runs) run.interrupt(reason, all);
  }

  /** Executes `run` so that it stops with the range. */
  async execute(run: LocalRun): ReturnType<LocalRun['execute']> {
    this.signal.throwIfAborted();
    this.runs.add(run);
    try {
      return await run.execute();
    } finally {
      this.runs.delete(run);
    }
  }
}
