/**
 * Checks that all workers share the ledger. Workers on other machines cannot reach a ledger in a local file,
 * so an effect that is retried there would happen twice.
 */
import type { Client } from '@temporalio/client';
import { describeQueue, formatMachine, isOnThisMachine, parseIdentity } from '../../client/deployment/queue';
import { CadreError } from '../../core/errors/failures';
import type { EffectLedger } from '../../storage/ledger/effect-ledger';
import { FileLedger } from '../../storage/ledger/file-ledger';
import { pause } from '../../util/waiting';

/**
 * Returns the other machines whose workers have polled `queues` in the last 70 s. Ignores the worker `own`.
 * Returns an empty list if the server does not report pollers.
 */
export async function otherHosts(client: Client, queues: readonly string[], own?: string): Promise<string[]> {
  const workers = (await identities(client, queues)).flatMap((identity) =>
    identity === own ? [] : (parseIdentity(identity) ?? []),
  );
  return [...new Set(workers.filter((worker) => !isOnThisMachine(worker)).map(formatMachine))].sort();
}

async function identities(client: Client, queues: readonly string[]): Promise<string[]> {
  const described = await Promise.all(
    queues.map((queue) => describeQueue(client, queue, 'activity').catch(() => ({ pollers: [] }))),
  );
  return described.flatMap(({ pollers }) => pollers.map(({ identity }) => identity));
}

/**
 * Throws LedgerNotShared if `ledger` is a local file and workers on other machines run agents of `queues`.
 */
export async function checkLedgerReach(
  client: Client,
  ledger: EffectLedger,
  queues: readonly string[],
  own?: string,
): Promise<void> {
  if (!(ledger instanceof FileLedger)) return;
  const hosts = await otherHosts(client, queues, own);
  if (hosts.length === 0) return;
  throw new CadreError(
    'LedgerNotShared',
    `Workers on ${hosts.join(', ')} run the same agents but cannot reach the ledger ${ledger.path} on this machine: an effect that is retried there could happen twice`,
  );
}

/** Pause in ms before each check whether the server lists this worker, and the maximum number of checks. */
const LOOK_INTERVAL = 500;
const LOOKS_MAXIMUM = 60;

/**
 * Repeats the check when the server lists this worker. Workers that start at the same time cannot see each
 * other before that. With the second check, at least one of them sees the other.
 */
export class StartingLedgerCheck {
  private readonly stopping = new AbortController();

  constructor(
    private readonly client: Client,
    private readonly ledger: EffectLedger,
    private readonly queues: readonly string[],
    private readonly identity: string,
  ) {}

  /** Rejects with LedgerNotShared. */
  async run(): Promise<void> {
    if (!(this.ledger instanceof FileLedger)) return;
    const { signal } = this.stopping;
    // If the server does not answer, the call must not keep the worker from stopping.
    const stopped = new Promise<void>((resolve) => {
      if (signal.aborted) resolve();
      signal.addEventListener('abort', () => resolve());
    });
    await Promise.race([this.check(signal), stopped]);
  }

  shutdown(): void {
    this.stopping.abort();
  }

  private async check(signal: AbortSignal): Promise<void> {
    for (let look = 0; look < LOOKS_MAXIMUM && !signal.aborted; look += 1) {
      await pause(LOOK_INTERVAL, signal);
      if (signal.aborted || !(await identities(this.client, this.queues)).includes(this.identity)) continue;
      return checkLedgerReach(this.client, this.ledger, this.queues, this.identity);
    }
  }
}
