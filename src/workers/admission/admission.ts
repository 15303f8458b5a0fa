/** Decides whether a worker may poll: it must agree with the record of its team, and no other release may poll. */
import type { Client } from '@temporalio/client';
import { keyringOf } from '../../client/extensions/extend-client';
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
import { type PooledAgent, findOtherReleases } from './other-releases';

/** Pause in ms between two checks of a waiting worker. */
const CHECK_INTERVAL = 2000;

export interface Applicant {
  readonly client: Client;
  readonly cadre: string;
  readonly agents: readonly PooledAgent[];
  readonly artifacts: ArtifactStore;
  /** Present for a worker with a version. Its tasks keep their release, so it ignores the generation. */
  readonly deployment?: object;
}

/**
 * Checks the worker against the record, and adds its store, key and generation to it. Returns the workers of other
 * releases that it must wait for. Throws StoreMismatch, EncryptionKeyMissing and ReleaseOutdated.
 */
export async function requestAdmission(applicant: Applicant): Promise<readonly string[]> {
  const { client, cadre, agents, artifacts, deployment } = applicant;
  const hasKey = keyringOf(client) !== undefined;
  let awaited: readonly string[] = [];
  const record = await changeTeamRecord(client, cadre, async (current): Promise<TeamRecord> => {
    // The team may have been encrypted before it had a record.
    if (current === undefined && !hasKey && (await hasEncryptedTask(client, cadre)))
      return { encrypted: true };
    const refusal =
      (deployment === undefined ? compareGeneration(cadre, current) : undefined) ??
      compareKey(cadre, current, hasKey) ??
      (await compareStore(cadre, current, artifacts)) ??
      (current?.store === undefined ? await findLostChats(client, cadre, artifacts) : undefined);
    if (refusal !== undefined) throw refusal;
    const takesOver = deployment === undefined && current?.generation !== GENERATION;
    awaited = takesOver ? await findOtherReleases(client, cadre, agents) : [];
    const setsGeneration = takesOver && awaited.length === 0;
    const isFirstTakeover = setsGeneration && current !== undefined && current.generation === undefined;
    const isFirstVersion = deployment !== undefined && current?.store === undefined;
    const hadUnversionedWorkers = isFirstVersion && (await hasUnversionedWorkers(client, cadre));
    return {
      ...(isFirstTakeover && { tookOverAt: Date.now() }),
      ...(hadUnversionedWorkers && { hadUnversionedWorkers }),
      ...current,
      store: current?.store ?? (await ensureStoreId(artifacts)),
      encrypted: hasKey,
      ...(setsGeneration && { generation: GENERATION }),
    };
  });
  const refusal = compareKey(cadre, record, hasKey);
  if (refusal !== undefined) throw refusal;
  return awaited;
}

/**
 * Repeats {@link requestAdmission} until the worker may poll, or until `signal` aborts. Calls `onWait` each time the
 * reason for the wait changes. Throws its refusals.
 */
export async function waitForAdmission(
  applicant: Applicant,
  signal: AbortSignal,
  onWait: (reason: string) => void,
): Promise<void> {
  let reason: string | undefined;
  while (!signal.aborted) {
    const awaited = await requestAdmission(applicant).catch((error: unknown) => {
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

function isRefusal(type: string): boolean {
  return ['StoreMismatch', 'EncryptionKeyMissing', 'ReleaseOutdated', 'ConfigInvalid'].includes(type);
}

function formatWait(workers: readonly string[]): string {
  return `The worker takes no work until these workers of another release of Cadre have stopped: ${workers.join(', ')}. A worker on another machine counts for 70 s after its last poll`;
}
