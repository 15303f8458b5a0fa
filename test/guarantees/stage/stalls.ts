/** The faults that close no connection, and a backend with a real bucket or database on which they happen. */
import { setTimeout as delay } from 'node:timers/promises';
import { CadreClient } from '../../../src/assembly/cadre-client';
import { connect } from '../../../src/client/connection/connection';
import { openArtifacts } from '../../../src/storage/open-artifacts';
import { startDevServer } from '../../support/dev-server';
import type { StoreServer } from '../../support/shared-stores';
import type { Backend, StartBackend } from './backend';
import { TcpProxy } from '../../support/tcp-proxy';

export type Stall = 'frozen worker' | 'paused server' | 'store outage';

/** Times in ms: the pause of the server, and the further time for which the workers' requests are held back. */
const PAUSE = 6000;
const HELD = 2000;
/** Time in ms after a pause in which a worker would learn of a timeout, and abort its calls. */
const AFTER_PAUSE = 5000;
/** Longer than the 20 s for which the client of a bucket repeats a request. */
const OUTAGE = 25_000;

export async function startSharedBackend(
  options: Parameters<StartBackend>[0],
  startStore: () => Promise<StoreServer>,
): Promise<Backend> {
  const [{ address, namespace, pid, stop }, store] = await Promise.all([
    startDevServer(options),
    startStore(),
  ]);
  const temporal = await connect({ address, namespace, configured: true });
  const proxy = await TcpProxy.listen(address);
  const artifacts = openArtifacts(store.environment);
  return {
    environment: { TEMPORAL_ADDRESS: proxy.address, ...store.environment },
    workers: 1,
    client: async (cadre) => new CadreClient(temporal, { cadre, artifacts }),
    startWorkers: async (cli, config) => [await cli.worker('--config', config)],
    async stall(kind, release) {
      if (kind === 'paused server') {
        proxy.set('blackhole');
        process.kill(pid, 'SIGSTOP');
        await delay(PAUSE);
        process.kill(pid, 'SIGCONT');
        // Waiting heartbeats could otherwise arrive before the server's timers fire, and hide a short timeout.
        await delay(HELD);
        proxy.set('pass');
        await delay(AFTER_PAUSE);
        release();
      } else {
        await store.kill();
        release();
        await delay(OUTAGE);
        await store.restart();
      }
    },
    async close() {
      await temporal.connection.close();
      await Promise.all([proxy.close(), stop(), store.close()]);
    },
  };
}
