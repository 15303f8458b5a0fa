import { Client } from '@temporalio/client';
import type { NativeConnection } from '@temporalio/worker';
import { extendClient, extensionsOf, keyringOf } from '../../client/extensions/extend-client';
import { Leader } from '../../client/election/leader';
import type { ArtifactStore } from '../../storage/artifact-store';
import type { EffectLedger } from '../../storage/ledger/effect-ledger';
import { encryptArtifacts } from '../../storage/encryption/encrypt-artifacts';
import { encryptLedger } from '../../storage/encryption/encrypt-ledger';
import { openLedger } from '../../storage/ledger/open-ledger';
import type { TemporalExtensions } from '../../storage/temporal-extensions';
import { extendConnection } from './extend-connection';
import { UnreadableActivities } from './unreadable-activities';

export interface ExtendedWorker {
  /** Connection for all Temporal workers of the cadre. */
  readonly connection: NativeConnection;
  readonly client: Client;
  readonly extensions: TemporalExtensions;
  readonly artifacts: ArtifactStore;
  readonly ledger: EffectLedger;
}

interface WorkerSettings extends TemporalExtensions {
  readonly concurrency?: number;
  readonly connection: NativeConnection;
  readonly client?: Client;
  readonly artifacts: ArtifactStore;
  readonly ledger?: EffectLedger;
  readonly agents: readonly { readonly name: string }[];
}

/**
 * Applies the extensions in `options`, and those of its client, to the connection, the client and the stores.
 * Throws ConfigInvalid, KeyServiceUnavailable.
 */
export async function extendWorker(
  options: WorkerSettings,
  { cadre, namespace }: { readonly cadre: string; readonly namespace: string },
): Promise<ExtendedWorker> {
  const { connection, agents, artifacts, concurrency, ledger = openLedger() } = options;
  const client = extendClient(options.client ?? new Client({ connection, namespace }), options, cadre);
  const extensions = extensionsOf(client);
  const keyring = keyringOf(client);
  // Load the keys now. Without them, the worker could not even report a failure.
  await keyring?.seal(new Uint8Array(), '');
  const unreadable = new UnreadableActivities(
    agents.map(({ name }) => name),
    // Another candidate may have the key. Without an election, there is nothing to resign from.
    () => void new Leader(client, cadre).resign().catch(() => undefined),
  );
  return {
    connection: extendConnection(connection, { ...extensions, cadre, keyring, unreadable, concurrency }),
    client,
    extensions,
    artifacts: encryptArtifacts(artifacts, keyring),
    ledger: encryptLedger(ledger, keyring),
  };
}
