import { chmodSync, mkdirSync, statSync } from 'node:fs';
import { homedir } from 'node:os';
import { join, resolve } from 'node:path';
import { CadreError } from '../core/errors/failures';

export type Environment = Readonly<Record<string, string | undefined>>;

/**
 * Returns the folder for permanent data of this machine: the embedded server's database, logs and artifacts.
 * It is `CADRE_DATA`, `$XDG_DATA_HOME/cadre` or `~/.local/share/cadre`, whichever is set first. The default
 * folder of this process is created, and closed to other users.
 */
export function dataFolder(environment: Environment = process.env): string {
  const path = folder(environment, 'CADRE_DATA', 'XDG_DATA_HOME', join('.local', 'share'));
  if (environment === process.env && !environment['CADRE_DATA']) makePrivate(path);
  return path;
}

/** Releases up to 0.7.0 have created the folder for all users. */
function makePrivate(path: string): void {
  try {
    mkdirSync(path, { recursive: true, mode: 0o700 });
    const { mode } = statSync(path);
    if ((mode & 0o077) !== 0) chmodSync(path, mode & 0o700);
  } catch {
    // A process with a read-only home may never use the folder. Otherwise, its first write reports the error.
  }
}

/**
 * Returns the folder for downloaded and built programs, which can be deleted at any time. It is
 * `CADRE_CACHE`, `$XDG_CACHE_HOME/cadre` or `~/.cache/cadre`, whichever is set first.
 */
export function cacheFolder(environment: Environment = process.env): string {
  return folder(environment, 'CADRE_CACHE', 'XDG_CACHE_HOME', '.cache');
}

/**
 * Returns the folder of the artifacts: `CADRE_ARTIFACTS`, or `artifacts` in the data folder. Throws
 * InputInvalid if `CADRE_ARTIFACTS` is not a folder. `openArtifacts` supports all kinds of stores.
 */
export function artifactsFolder(environment: Environment = process.env): string {
  const own = environment['CADRE_ARTIFACTS'];
  const scheme = /^[a-z][a-z0-9+.-]+:\/\//i.exec(own ?? '')?.[0];
  if (scheme !== undefined) {
    throw new CadreError('InputInvalid', `Expected CADRE_ARTIFACTS to be a folder, got ${scheme}…`);
  }
  return own ? toPath('CADRE_ARTIFACTS', own) : join(dataFolder(environment), 'artifacts');
}

/** Returns the file of the effect ledger: `CADRE_LEDGER`, or `ledger.db` in the data folder. */
export function ledgerFile(environment: Environment = process.env): string {
  const own = environment['CADRE_LEDGER'];
  return own ? toPath('CADRE_LEDGER', own) : join(dataFolder(environment), 'ledger.db');
}

/** A mistyped address would become a path, and its password would then appear in messages. */
function toPath(variable: string, value: string): string {
  if (!/:\/\/.*@|postgres(ql)?:\//i.test(value)) return resolve(value);
  throw new CadreError(
    'InputInvalid',
    `Expected ${variable} to be a path, or to start with postgres:// or s3://, got another address. Remove quotes and spaces around it`,
  );
}

function folder(environment: Environment, own: string, xdg: string, inHome: string): string {
  const [ownPath, xdgPath] = [environment[own], environment[xdg]];
  if (ownPath) return resolve(ownPath);
  if (xdgPath) return join(xdgPath, 'cadre');
  return join(environment['HOME'] || homedir(), inHome, 'cadre');
}
