/** Decides whether a worker may poll: it must agree with the record of its team, and no other release may poll. */
import type { Client } from '@temporalio/client';
import { ActiveWorkers, LISTED_AFTER_STOP, listPools } from '../../client/deployment/active-workers';
import { keyringOf } from '../../client/extensions/extend-client';
import { refuseOtherStores } from '../../client/team-record/other-stores';
import { hasUnversionedWorkers } from '../../client/team-record/read-upgrade';
import { compareGeneration, compareKey, compareStore } from '../../client/team-record/refusals';
import { type TeamRecord, changeTeamRecord } from '../../client/team-record/team-record';
import { isCadreError } from '../../core/errors/failures';
import { GENERATION } from '../../core/team/generation';
import type { ArtifactStore } from '../../storage/artifact-store';
import { ensureStoreId } from '../../storage/store-id';
import { pause } from '../../util/waiting';
import { hasEncryptedTask } from './encrypted-task';
import { findLostChats } from './lost-chats';
import { findOtherReleases } from './other-releases';
import { RecordTimes } from './record-times';

/** Pause in ms between two checks of a waiting worker. */
const CHECK_INTERVAL = 2000;

export interface Applicant {
  readonly client: Client;
  readonly cadre: string;
  readonly agents: readonly { readonly pool?: string | undefined }[];
  readonly artifacts: ArtifactStore;
  /** Present for a worker with a version. Its tasks keep their release, so it ignores the generation. */
  readonly deployment?: object;
  /** Present for a function. */
  readonly lifetime?: number;
}

export class Admission {
  /** Id of the worker's store, once the record has accepted it. */
  store: string | undefined;
  private readonly workers: ActiveWorkers;
  private readonly times: RecordTimes;

  constructor(private readonly applicant: Applicant) {
    const { client, cadre, agents, artifacts } = applicant;
    this.workers = new ActiveWorkers(client, cadre, listPools(agents));
    this.times = new RecordTimes(artifacts, client.options.namespace, cadre);
  }

  /**
   * Checks the worker against the record, and adds its store, key and generation to it. Returns the workers of other
   * releases that it must wait for. Throws StoreMismatch, EncryptionKeyMissing and ReleaseOutdated.
   */
  async request(): Promise<readonly string[]> {
    const { client, cadre, artifacts, deployment, lifetime } = this.applicant;
    const hasKey = keyringOf(client) !== undefined;
    let awaited: readonly string[] = [];
    let createdAt: number | undefined;
    const record = await changeTeamRecord(client, cadre, async (found, time): Promise<TeamRecord> => {
      createdAt = time;
      // The team may have been encrypted before it had a record.
      if (found === undefined && !hasKey && (await hasEncryptedTask(client, cadre)))
        return { encrypted: true };
      await this.check(found, hasKey);
      const isFirst = found?.store === undefined;
      const times = isFirst ? await this.times.read() : undefined;
      const takesOver = deployment === undefined && found?.generation !== GENERATION;
      awaited = takesOver ? await findOtherReleases(this.workers) : [];
      const setsGeneration = takesOver && awaited.length === 0;
      const isFirstTakeover =
        setsGeneration && (found ?? times) !== undefined && found?.generation === undefined;
      const isFirstVersion = deployment !== undefined && isFirst;
      const hadUnversionedWorkers = isFirstVersion && (await hasUnversionedWorkers(client, cadre));
      return {
        ...(isFirstTakeover && { tookOverAt: Date.now() }),
        ...(hadUnversionedWorkers && { hadUnversionedWorkers }),
        ...times,
        ...found,
        store: found?.store ?? (await ensureStoreId(artifacts)),
        encrypted: hasKey,
        ...(setsGeneration && { generation: GENERATION }),
      };
    });
    const refusal = compareKey(cadre, record, hasKey);
    if (refusal !== undefined) throw refusal;
    this.store = record?.store;
    // Functions start too often for another request, so only the one that creates the record makes it.
    const keepsTimes = awaited.length === 0 && (lifetime === undefined || createdAt === undefined);
    if (record !== undefined && keepsTimes) await this.times.keep(record, createdAt ?? Date.now());
    return awaited;
  }

  /**
   * Repeats {@link request} until the worker may poll, or until `signal` aborts. Calls `onWait` each time the reason for
   * the wait changes. Throws its refusals.
   */
  async wait(signal: AbortSignal, onWait: (reason: string) => void): Promise<void> {
    let reason: string | undefined;
    while (!signal.aborted) {
      const awaited = await this.request().catch((error: unknown) => {
        // An outage must not end a worker that has reported ready.
        if (reason === undefined || (isCadreError(error) && isRefusal(error.type))) throw error;
        return undefined;
      });
      if (awaited?.length === 0) return;
      const current = awaited && formatWait(awaited);
      if (current !== undefined && current !== reason) onWait((reason = current));
      await pause(CHECK_INTERVAL, signal);
    }
  }

  private async check(current: TeamRecord | undefined, hasKey: boolean): Promise<void> {
    const { client, cadre, artifacts, deployment } = this.applicant;
    const refusal =
      (deployment === undefined ? compareGeneration(cadre, current) : undefined) ??
      compareKey(cadre, current, hasKey) ??
      (await compareStore(cadre, current, artifacts)) ??
      (current?.store === undefined ? await findLostChats(client, cadre, artifacts) : undefined);
    if (refusal !== undefined) throw refusal;
    if (current?.store === undefined) await refuseOtherStores(this.workers, current, artifacts);
  }
}

function isRefusal(type: string): boolean {
  return ['StoreMismatch', 'EncryptionKeyMissing', 'ReleaseOutdated', 'ConfigInvalid'].includes(type);
}

function formatWait(workers: readonly string[]): string {
  return `The worker takes no work until these workers of another release of Cadre have stopped: ${workers.join(', ')}. ${LISTED_AFTER_STOP}`;
}
