/** Decides which stores a worker on Lambda can use. */
import { CadreError } from '../../../core/errors/failures';
import { LOCAL_FUNCTIONS } from '../../../core/naming/names';
import type { Environment } from '../../../storage/folders';
import { isPostgresAddress } from '../../../storage/postgres/address';

export const POSTGRES_UNSUPPORTED =
  'Workers on Lambda do not support PostgreSQL for the artifacts or the ledger';

const FIXES = {
  CADRE_ARTIFACTS: 'Set CADRE_ARTIFACTS=s3://BUCKET/PREFIX',
  CADRE_LEDGER: "Remove CADRE_LEDGER to use the artifacts' bucket",
};

/** Throws ConfigInvalid unless the artifacts and the ledger are in a bucket, or the function runs locally. */
export function checkFunctionStores(environment: Environment = process.env): void {
  if (environment[LOCAL_FUNCTIONS] === '1') return;
  for (const [variable, fix] of Object.entries(FIXES)) {
    const address = environment[variable] || environment['CADRE_ARTIFACTS'];
    if (address?.startsWith('s3:')) continue;
    throw new CadreError(
      'ConfigInvalid',
      isPostgresAddress(address)
        ? `${POSTGRES_UNSUPPORTED}. ${fix}, or run the workers in containers`
        : `The artifacts and the ledger must be in a bucket, because a function loses its folders when it ends. ${fix}`,
    );
  }
}
