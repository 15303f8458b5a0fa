/**
 * Tracks the calls that a framework makes in one attempt. Frameworks catch errors, retry, and show errors of tools
 * to the model, so an error that is only thrown would not end the attempt.
 *
 * 1. The first failure ends the attempt, and no call starts after it.
 * 2. Running calls finish first, so that the next attempt finds their records.
 * 3. A tool fails if a call inside it fails. It has no record then, even if it caught the error.
 * 4. An aborted attempt fails, even if the framework returns a partial result.
 */
import { AsyncLocalStorage } from 'node:async_hooks';
import type { ModelScope } from '../../activities/attempt/attempt-models';

interface Failed {
  readonly error: unknown;
}

interface RunningTool {
  readonly of: OpenCalls;
  failed?: Failed;
}

const TOOL = new AsyncLocalStorage<RunningTool>();

export class OpenCalls {
  /** Running calls outside of tools. These promises never reject. */
  private readonly running = new Set<Promise<unknown>>();
  private readonly notedFailures = new Set<unknown>();
  private failed: Failed | undefined;

  constructor(private readonly scope: Pick<ModelScope, 'context' | 'end'>) {
    const { signal } = scope.context;
    const end = (): void => scope.end(signal.reason);
    if (signal.aborted) end();
    else signal.addEventListener('abort', end, { once: true });
  }

  /** Keeps new calls from starting after an error that is never harmless, such as that of an approval function. */
  noteFailure(error: unknown): void {
    this.notedFailures.add(error);
    this.failed ??= { error };
  }

  /** Makes a call. Its error ends the attempt if it is a noted failure, or if `isHarmless` returns false for it. */
  async run<Result>(call: () => Promise<Result>, isHarmless: (error: unknown) => boolean): Promise<Result> {
    const store = TOOL.getStore();
    const tool = store?.of === this ? store : undefined;
    try {
      // A running tool may finish its work, unless its own call has failed.
      const failed = tool === undefined ? this.failed : tool.failed;
      if (failed !== undefined) throw failed.error;
      return await (tool === undefined ? this.track(call()) : call());
    } catch (error) {
      if (!this.notedFailures.has(error) && isHarmless(error)) throw error;
      this.failed ??= { error };
      if (tool === undefined) {
        await Promise.all(this.running);
        this.scope.end(this.failed.error);
      } else tool.failed ??= { error };
      throw error;
    }
  }

  /** Runs the function of a tool. Throws the failure of a call inside it. */
  async insideTool(run: () => unknown): Promise<unknown> {
    const tool: RunningTool = { of: this };
    const [outcome] = await Promise.allSettled([TOOL.run(tool, async () => run())]);
    if (tool.failed !== undefined) throw tool.failed.error;
    if (outcome.status === 'rejected') throw outcome.reason;
    return outcome.value;
  }

  private track<Result>(call: Promise<Result>): Promise<Result> {
    const ended: Promise<unknown> = Promise.allSettled([call]).then(() => this.running.delete(ended));
    this.running.add(ended);
    return call;
  }
}
