import { existsSync } from 'node:fs';
import type { EffectLedger } from './effect-ledger';
import { encryptLedger } from '../encryption/encrypt-ledger';
import { type Keyring, openKeyring } from '../encryption/keyring';
import { FileLedger } from './file-ledger';
import { type Environment, ledgerFile } from '../folders';
import { bucketOf } from '../open-artifacts';
import { isPostgresAddress } from '../postgres/address';
import { openDatabase } from '../postgres/database';
import { PostgresLedger } from '../postgres/postgres-ledger';
import { S3Ledger } from '../s3/s3-ledger';

/** A ledger that `CADRE_LEDGER` can select. One in PostgreSQL is an instance of neither class, and has the members of both. */
export type NamedLedger = EffectLedger & (FileLedger | S3Ledger);

/**
 * Returns the effect ledger in `CADRE_LEDGER`: a file, a PostgreSQL address, or `s3://BUCKET/PREFIX?endpoint=URL&region=REGION`. By
 * default, the ledger is in the artifacts' bucket or database if there is one, otherwise in the file `ledger.db` in the
 * data folder. `keyring` encrypts it. Default: the keys in `CADRE_ENCRYPTION_KEYS`. Throws InputInvalid and
 * ConfigInvalid.
 */
export function openLedger(
  environment: Environment = process.env,
  keyring: Keyring | undefined = openKeyring(undefined, environment),
): NamedLedger {
  return encryptLedger(openPlainLedger(environment), keyring);
}

function openPlainLedger(environment: Environment): NamedLedger {
  const { CADRE_LEDGER: own, CADRE_ARTIFACTS: artifacts = '' } = environment;
  const variable = own ? 'CADRE_LEDGER' : 'CADRE_ARTIFACTS';
  const address = own || artifacts;
  if (!address.startsWith('s3:') && !isPostgresAddress(address))
    return new FileLedger(ledgerFile(environment));
  // The ledger may have been a local file before. Read it, so that steps that began with it can continue.
  const path = ledgerFile({ ...environment, CADRE_LEDGER: undefined });
  const file = existsSync(path) ? new FileLedger(path) : undefined;
  const earlier = file === undefined ? undefined : (action: string) => file.recordOf(action);
  if (isPostgresAddress(address))
    return new PostgresLedger(openDatabase(variable, address), earlier) as unknown as NamedLedger;
  return new S3Ledger(bucketOf(variable, address, environment), earlier);
}
