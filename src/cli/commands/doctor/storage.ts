/** Checks of `cadre doctor` on the artifact store, the stream store and the ledger of effects. */
import { randomUUID } from 'node:crypto';
import { constants } from 'node:fs';
import { access, mkdir } from 'node:fs/promises';
import { failureInfo } from '../../../core/errors/failure-info';
import type { Effect, EffectLedger, EffectStanding } from '../../../storage/ledger/effect-ledger';
import { artifactsFolder } from '../../../storage/folders';
import { openArtifacts } from '../../../storage/open-artifacts';
import { openLedger } from '../../../storage/ledger/open-ledger';
import { isPostgresAddress, parsePostgresAddress } from '../../../storage/postgres/address';
import { splitAdvice } from '../../../storage/postgres/address-advice';
import { PostgresArtifactStore } from '../../../storage/postgres/postgres-artifact-store';
import { PostgresLedger } from '../../../storage/postgres/postgres-ledger';
import { S3ArtifactStore } from '../../../storage/s3/s3-artifact-store';
import { S3Ledger } from '../../../storage/s3/s3-ledger';
import { openStreams } from '../../../storage/streams/open-streams';
import { checkDatabase } from './database';
import { type Finding, ok } from './finding';

export async function checkArtifacts(): Promise<Finding> {
  const artifacts = openArtifacts();
  if (artifacts instanceof PostgresArtifactStore) return checkDatabase('artifacts', artifacts.database);
  if (artifacts instanceof S3ArtifactStore) return checkBucket(artifacts);
  const folder = artifactsFolder();
  try {
    await mkdir(folder, { recursive: true });
    await access(folder, constants.W_OK);
    return ok('artifacts', folder);
  } catch {
    const fix = 'Set CADRE_ARTIFACTS to a folder that may be written.';
    return { check: 'artifacts', kind: 'failed', message: `cannot write to ${folder}`, fix };
  }
}

/** Reads a missing record, as workers do, and tests conditional writes. Throws ArtifactsUnavailable, ConfigInvalid. */
async function checkBucket(artifacts: S3ArtifactStore): Promise<Finding> {
  await artifacts.recall(`doctor/${randomUUID()}`);
  if ((await artifacts.ignoredConditions()).length === 0) return ok('artifacts', artifacts.location);
  const message = `${artifacts.location} overwrites existing objects: a call that two workers make at once is recorded twice`;
  const fix = 'Use a server that honours `If-None-Match: *` when an object is put.';
  return { check: 'artifacts', kind: 'failed', message, fix };
}

/** Checks the server in `CADRE_STREAMS`. Tasks and readers would only get slower without it. */
export async function checkStreams(): Promise<Finding> {
  const address = String(process.env['CADRE_STREAMS']);
  const streams = openStreams(openArtifacts());
  try {
    await streams.read('0', { after: undefined });
    if (isPostgresAddress(address))
      return ok('streams', parsePostgresAddress('CADRE_STREAMS', address).location);
    return ok('streams', new URL(address).host);
  } catch (error) {
    const fix = `Start the ${isPostgresAddress(address) ? 'PostgreSQL' : 'Redis'} server, or correct CADRE_STREAMS.`;
    const { message } = failureInfo(error);
    return { check: 'streams', kind: 'failed', message, fix, ...splitAdvice(message) };
  } finally {
    await streams.close();
  }
}

/** Opens the ledger as a worker does. Throws LedgerUnavailable, ConfigInvalid. */
export async function checkLedger(): Promise<Finding> {
  const ledger = openLedger();
  const store: EffectLedger = ledger;
  if (store instanceof PostgresLedger) return checkDatabase('ledger', store.database);
  if (ledger instanceof S3Ledger) return checkLedgerInBucket(ledger);
  try {
    await ledger.isTombstoned('doctor');
    return ok('ledger', ledger.path);
  } finally {
    await ledger.close();
  }
}

/**
 * Two clients write alternately. If the server ignores conditional writes, the second client's write is lost.
 */
async function checkLedgerInBucket(ledger: S3Ledger): Promise<Finding> {
  // This throws for a server that refuses conditional writes, and names the header.
  await ledger.ignoredConditions();
  const other = openLedger();
  const id = randomUUID();
  const begin = (by: EffectLedger, name: string, intent = id): Promise<EffectStanding> =>
    by.begin(effectOfDoctor(name), { id: intent, resolutions: 0, attemptAt: Date.now() });
  await begin(ledger, 'first');
  await begin(other, 'second');
  await begin(ledger, 'third');
  const { kind } = await begin(openLedger(), 'second', randomUUID());
  for (const name of ['first', 'second', 'third']) await ledger.withdraw(effectOfDoctor(name), id);
  if (kind === 'unknown') return ok('ledger', ledger.location);
  const message = `${ledger.location} overwrites what another worker has written: an effect could happen twice`;
  const fix = 'Use a server that honours `If-Match` when an object is put.';
  return { check: 'ledger', kind: 'failed', message, fix };
}

function effectOfDoctor(name: string): Effect {
  return { action: 'doctor', agent: 'doctor', name };
}
