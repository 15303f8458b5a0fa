/** Wakes the election when a workflow of this worker requests a decision. */
import type { Client } from '@temporalio/client';
import type { InjectedSinks } from '@temporalio/worker';
import { wakeElection } from '../../client/election/ensure-election';
import type { ElectionSinks } from '../../core/election/election';
import { pause } from '../../util/waiting';

/** The leader may be stepping down during the first check, so some more follow each request. */
const CHECKS = 8;
/** Time in ms between two checks, however many decisions are requested. */
const CHECK_INTERVAL = 500;

interface WakeOptions {
  readonly client: Client;
  readonly cadre: string;
  readonly stopping: AbortSignal;
}

/** A call of the sink can be lost. A candidate then finds the waiting decision. */
export function makeWakeSink({ client, cadre, stopping }: WakeOptions): InjectedSinks<ElectionSinks> {
  let checksLeft = 0;
  let isChecking = false;
  const check = async (): Promise<void> => {
    isChecking = true;
    do {
      checksLeft -= 1;
      // After an outage, a candidate finds the waiting decision.
      await wakeElection(client, cadre).catch(() => undefined);
      await pause(CHECK_INTERVAL, stopping);
    } while (checksLeft > 0 && !stopping.aborted);
    isChecking = false;
  };
  const wake = (): void => {
    checksLeft = CHECKS;
    if (!isChecking) void check();
  };
  return { cadreElection: { wake: { fn: wake } } };
}
