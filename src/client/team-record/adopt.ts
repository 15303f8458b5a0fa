/** Changes the record of a team, so that it accepts this process. */
import type { Client } from '@temporalio/client';
import { inputInvalid } from '../../core/errors/failures';
import { omitUndefined } from '../../core/values/omit-undefined';
import type { ArtifactStore } from '../../storage/artifact-store';
import { ensureStoreId } from '../../storage/store-id';
import { refuseUnknownOptions } from '../../core/errors/ignored-options';
import { ActiveWorkers } from '../deployment/active-workers';
import { keyringOf } from '../extensions/extend-client';
import { CachedRecord } from './cached-record';
import { refuseOtherStores } from './other-stores';
import { compareGeneration, compareKey, compareStore } from './refusals';
import { type TeamRecord, changeTeamRecord, readTeamRecord } from './team-record';

/** A part of a team's record. */
export type AdoptedField = 'store' | 'encryption' | 'generation';

export const ADOPTED_FIELDS: readonly AdoptedField[] = ['store', 'encryption', 'generation'];

export interface AdoptOptions {
  /**
   * The parts of the record to change. `store` names this client's store. `encryption` marks the team as encrypted
   * only if this client has a key. `generation` is cleared, so the next worker sets its own. Default: no change.
   */
  readonly confirm?: readonly AdoptedField[];
  /** Pools whose workers must also have stopped before the store changes. Default: none, because the server does not list them. */
  readonly pools?: readonly string[];
}

export interface Adoption {
  /** The record after the call. Absent if no worker has written one. */
  readonly record?: TeamRecord;
  /** The parts that the call has changed. */
  readonly adopted: readonly AdoptedField[];
  /** The reasons why the record still refuses this process. */
  readonly differences: readonly { readonly field: AdoptedField; readonly message: string }[];
}

/** Throws InputInvalid. Throws StoreMismatch if `store` is confirmed while a worker with another store runs. */
export async function adopt(
  client: Client,
  cadre: string,
  artifacts: ArtifactStore,
  options: AdoptOptions,
): Promise<Adoption> {
  refuseUnknownOptions('client.adopt', options, { confirm: true, pools: true });
  const { confirm = [], pools = [] } = options;
  if (!Array.isArray(confirm) || !confirm.every((field: AdoptedField) => ADOPTED_FIELDS.includes(field)))
    throw inputInvalid('`confirm`', 'a list of "store", "encryption" and "generation"', confirm);
  if (!Array.isArray(pools) || !pools.every((pool) => typeof pool === 'string'))
    throw inputInvalid('`pools`', 'a list of names', pools);
  const adoptStore = async (record: TeamRecord | undefined): Promise<string> => {
    await refuseOtherStores(new ActiveWorkers(client, cadre, pools), record, artifacts);
    return ensureStoreId(artifacts);
  };
  const before = await readTeamRecord(client, cadre);
  if (before === undefined) {
    if (!confirm.includes('store')) return { adopted: [], differences: [] };
    // The first worker accepts a store that has an id.
    await adoptStore(undefined);
    return { adopted: ['store'], differences: [] };
  }
  const hasKey = keyringOf(client) !== undefined;
  await changeTeamRecord(client, cadre, async (current = before) => {
    const { generation, ...others } = current;
    return {
      ...others,
      ...(confirm.includes('store') && { store: await adoptStore(current) }),
      ...(confirm.includes('encryption') && { encrypted: hasKey }),
      ...(!confirm.includes('generation') && omitUndefined({ generation })),
    };
  });
  const record = (await CachedRecord.of(client, cadre).refresh()) ?? before;
  const isChanged = {
    store: record.store !== before.store,
    encryption: record.encrypted !== before.encrypted,
    generation: record.generation !== before.generation,
  };
  const refusals = {
    store: await compareStore(cadre, record, artifacts),
    encryption: compareKey(cadre, record, hasKey),
    generation: compareGeneration(cadre, record),
  };
  return {
    record,
    adopted: ADOPTED_FIELDS.filter((field) => confirm.includes(field) && isChanged[field]),
    differences: ADOPTED_FIELDS.flatMap((field) => {
      const refusal = refusals[field];
      return refusal === undefined ? [] : [{ field, message: refusal.message }];
    }),
  };
}
