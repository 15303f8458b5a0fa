import { hostname, networkInterfaces } from 'node:os';
import { CadreError } from '../../core/errors/failures';
import { type ArtifactStore, FileArtifactStore } from '../../storage/artifact-store';
import { type Environment, artifactsFolder } from '../../storage/folders';

const LOOPBACK = /^(?:(?:.+\.)?localhost|127(?:\.\d+){3}|0\.0\.0\.0|::1?|)$/;

/**
 * Throws ConfigInvalid if `artifacts` is the folder that no variable has chosen, and Temporal is on another machine.
 * Such a worker probably runs in a container, whose files the next deployment discards.
 */
export function refuseDefaultFolder(
  artifacts: ArtifactStore,
  address: string | undefined,
  environment: Environment = process.env,
): void {
  if (environment['CADRE_ARTIFACTS'] || environment['CADRE_DATA']) return;
  if (!(artifacts instanceof FileArtifactStore) || artifacts.folder !== artifactsFolder(environment)) return;
  if (address === undefined || isThisMachine(address)) return;
  throw new CadreError(
    'ConfigInvalid',
    `Temporal is on another machine (${address}), but the artifact store is the default folder ${artifacts.folder}, which a new container or machine does not have. Set CADRE_ARTIFACTS to a PostgreSQL database or a bucket. If this machine keeps its files, set CADRE_DATA to the data folder`,
  );
}

function isThisMachine(address: string): boolean {
  const host = address
    .replace(/^\w+:\/\/+|:\d+$/g, '')
    .replace(/^\[|\]$/g, '')
    .toLowerCase();
  if (LOOPBACK.test(host) || host === hostname().toLowerCase()) return true;
  return Object.values(networkInterfaces()).some((list) => list?.some((one) => one.address === host));
}
