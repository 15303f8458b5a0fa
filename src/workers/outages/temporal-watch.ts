/** Reports the outages of Temporal. The SDK retries its polls without a word, so an idle worker must ask. */
import type { Client } from '@temporalio/client';
import { GRPC_STATUS, answers, hasStatus } from '../../client/connection/grpc-status';
import { failureInfo } from '../../core/errors/failure-info';
import { oneLine } from '../../core/text/one-line';
import { OUTAGES } from '../../util/outage-log';
import type { WorkerPart } from '../worker-parts';

/** Pause between two probes, in ms. */
export const PROBE_INTERVAL = 10_000;
/** Time limit of a probe in ms. It outlasts the client's retries, so that the error names the cause. */
const PROBE_TIME_LIMIT = 15_000;
const CAUSE_MAXIMUM_LENGTH = 300;

/** Never delays a shutdown. Its probe, `GetSystemInfo`, reaches no workflow and is no action that Temporal Cloud bills. */
export class TemporalWatch implements WorkerPart {
  private readonly stopping = new AbortController();
  private timer: NodeJS.Timeout | undefined;

  constructor(private readonly client: Client) {}

  run(): Promise<void> {
    this.schedule();
    return Promise.resolve();
  }

  shutdown(): void {
    this.stopping.abort();
    clearTimeout(this.timer);
  }

  private schedule(): void {
    if (this.stopping.signal.aborted) return;
    this.timer = setTimeout(() => void this.check(), PROBE_INTERVAL).unref();
  }

  private async check(): Promise<void> {
    const cause = await this.probe();
    if (this.stopping.signal.aborted) return;
    if (cause === undefined) OUTAGES.noteSuccess('The connection to Temporal');
    else OUTAGES.noteFailure('The connection to Temporal', cause);
    this.schedule();
  }

  /** Returns the reason why the server does not answer, or undefined if it does. */
  private async probe(): Promise<string | undefined> {
    const { client } = this;
    const { signal } = this.stopping;
    const ask = (): Promise<unknown> =>
      client.withDeadline(Date.now() + PROBE_TIME_LIMIT, () => client.workflowService.getSystemInfo({}));
    // The SDK leaves a listener on the signal of each call.
    const call = new AbortController();
    const abort = (): void => call.abort();
    signal.addEventListener('abort', abort);
    try {
      await client.withAbortSignal(call.signal, ask);
      return undefined;
    } catch (error) {
      if (signal.aborted || hasStatus(error, GRPC_STATUS.unimplemented)) return undefined;
      // A frozen process misses its deadline too.
      if (await answers(client)) return undefined;
      return oneLine(failureInfo(error).message, CAUSE_MAXIMUM_LENGTH);
    } finally {
      signal.removeEventListener('abort', abort);
    }
  }
}
