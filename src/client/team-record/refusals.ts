/** Compares a process with the record of its team. Each function returns the refusal, or undefined if both agree. */
import { CadreError } from '../../core/errors/failures';
import { GENERATION } from '../../core/team/generation';
import type { ArtifactStore } from '../../storage/artifact-store';
import { locationOf, readStoreId } from '../../storage/store-id';
import type { TeamRecord } from './team-record';

export async function compareStore(
  cadre: string,
  record: TeamRecord | undefined,
  artifacts: ArtifactStore,
): Promise<CadreError | undefined> {
  if (record?.store === undefined) return undefined;
  const id = await readStoreId(artifacts);
  if (id === record.store) return undefined;
  const found = id === undefined ? 'has no id, so no worker of this release has used it' : `has the id ${id}`;
  return new CadreError(
    'StoreMismatch',
    `The team "${cadre}" keeps its data in the store ${record.store}, but ${locationOf(artifacts) ?? 'the store of this process'} ${found}`,
  );
}

export function compareKey(
  cadre: string,
  record: TeamRecord | undefined,
  hasKey: boolean,
): CadreError | undefined {
  if (hasKey || record?.encrypted !== true) return undefined;
  return new CadreError(
    'EncryptionKeyMissing',
    `The team "${cadre}" is encrypted, but this process has no keys, so it would write clear text. Set CADRE_ENCRYPTION_KEYS, or end the encryption with \`cadre adopt encryption\``,
  );
}

export function compareGeneration(cadre: string, record: TeamRecord | undefined): CadreError | undefined {
  const generation = record?.generation ?? 0;
  if (generation <= GENERATION) return undefined;
  return new CadreError(
    'ReleaseOutdated',
    `The team "${cadre}" runs on generation ${generation} of Cadre, but this process has the older generation ${GENERATION}`,
  );
}
