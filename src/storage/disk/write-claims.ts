/**
 * Claims to continue writing under the id of a saved replica, as files in the machine's temporary folder.
 *
 * 1. The file name of a claim is a hash of the replica's id, its number of writes, the machine and the
 *    machine's last start.
 * 2. A process takes a claim by removing its file, so only one process can take it.
 * 3. Losing a claim is harmless: the next writer gets a new id. So do not back up claims.
 */
import { lstatSync, mkdirSync, readFileSync, readdirSync, rmSync, unlinkSync, writeFileSync } from 'node:fs';
import { hostname, tmpdir, userInfo } from 'node:os';
import { join } from 'node:path';
import type { Dot } from '../../core/crdt/causal-context';
import { digest } from '../../util/digest';

/** Maximum number of claims. When it is reached, the folder is emptied. */
const CLAIMS_MAXIMUM = 1000;

/**
 * Leaves a claim to write after `last`. Returns false if that is not possible, for example on a read-only
 * disk.
 */
export function leaveClaim(last: Dot): boolean {
  return succeeds(() => {
    const folder = claimsFolder();
    mkdirSync(folder, { mode: 0o700, recursive: true });
    const owner = lstatSync(folder).uid;
    if (process.getuid !== undefined && owner !== process.getuid()) throw new Error('The folder is not ours');
    const others = readdirSync(folder);
    if (others.length >= CLAIMS_MAXIMUM) {
      for (const other of others) rmSync(join(folder, other), { force: true });
    }
    writeFileSync(join(folder, nameOf(last)), '', { flag: 'wx', mode: 0o600 });
  });
}

/** Takes the claim to write after `last`. Returns false if there is none or another process has taken it. */
export function takeClaim(last: Dot): boolean {
  return succeeds(() => unlinkSync(join(claimsFolder(), nameOf(last))));
}

function succeeds(action: () => void): boolean {
  try {
    action();
    return true;
  } catch {
    return false;
  }
}

function claimsFolder(): string {
  return join(tmpdir(), `cadre-replicas-${userInfo().username}`);
}

function nameOf([replica, counter]: Dot): string {
  const text = JSON.stringify([replica, counter, hostname(), lastStart()]);
  return digest(text, 32);
}

/**
 * Returns a value that changes with each start of the machine, on Linux. Without it, a restored disk could
 * contain valid old claims.
 */
function lastStart(): string {
  try {
    return readFileSync('/proc/sys/kernel/random/boot_id', 'utf8');
  } catch {
    return '';
  }
}
