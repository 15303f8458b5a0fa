/** Combines the two proofs of a worker's death: its socket on this machine, and its lock in PostgreSQL. */
import type { Client } from '@temporalio/client';
import type { NoteRemover, NoteStore } from '../../activities/attempt/attempt-note';
import type { AttemptAddress } from '../../activities/attempt/scope';
import type { ArtifactStore } from '../../storage/artifact-store';
import { layersOf } from '../../storage/encryption/overlay';
import { isPostgresStore } from '../../storage/postgres/postgres-artifact-store';
import { DeathWatch } from './death-watch';
import { endLostAttempts } from './end-lost-attempts';
import { LockWatch } from './lock-watch';

interface WatchedTeam {
  readonly address: string | undefined;
  readonly namespace: string;
  readonly cadre: string;
}

export class DeathWatches implements NoteStore {
  private readonly local: DeathWatch;
  private readonly remote: LockWatch | undefined;

  constructor(client: Client, artifacts: ArtifactStore, { address, namespace, cadre }: WatchedTeam) {
    this.local = new DeathWatch([address, namespace, cadre].join('/'), (lost, signal) =>
      endLostAttempts(client, lost, signal),
    );
    if (!isPostgresStore(artifacts)) return;
    this.remote = new LockWatch({
      database: artifacts.database,
      keyring: layersOf(artifacts).keyring,
      // Machines may reach one server at different addresses.
      team: `${namespace}/${cadre}`,
      onLost: (lost, signal) => endLostAttempts(client, lost, signal, { mayBeCutOff: true }),
    });
  }

  /** Never rejects. */
  openLocal(): Promise<void> {
    return this.local.open();
  }

  /** Call it when the store has accepted this worker, because it writes to the database. */
  openRemote(): void {
    this.remote?.open();
  }

  keepWatching(): void {
    this.remote?.keepWatching();
  }

  addNote(address: AttemptAddress, onCutOff?: (isCutOff: boolean) => void): NoteRemover {
    const removeLocal = this.local.addNote(address);
    const removeRemote = this.remote?.addNote(address, onCutOff);
    return async (options) => {
      try {
        removeLocal?.();
      } finally {
        await removeRemote?.(options);
      }
    };
  }

  /** Never rejects. */
  async close(): Promise<void> {
    this.local.close();
    await this.remote?.close();
  }
}
