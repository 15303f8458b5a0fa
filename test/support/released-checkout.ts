import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { mkdir, mkdtemp, rename, rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { cacheFolder } from '../../src/storage/folders';
import { ROOT } from './cli';

/** The commit of the last release. */
export const LAST_RELEASE = '8f14125f';

/** Time limit in ms for a hook that may have to build a release. */
export const RELEASE_BUILD_TIME = 600_000;

const run = promisify(execFile);

/**
 * Returns the folder of a built release, with its own dependencies. The first call builds it into the cache, which
 * needs the repository's history and the npm registry.
 */
export async function buildRelease(commit: string): Promise<string> {
  const folder = join(cacheFolder(), 'releases', commit);
  if (existsSync(folder)) return folder;
  await mkdir(dirname(folder), { recursive: true });
  const draft = await mkdtemp(`${folder}-`);
  try {
    const archive = join(draft, 'sources.tar');
    await run('git', ['archive', '--output', archive, commit], { cwd: ROOT });
    await run('tar', ['-xf', archive], { cwd: draft });
    await rm(archive);
    await run(process.execPath, ['scripts/build.js'], { cwd: draft });
    // Another test file may have finished the same build.
    await rename(draft, folder).catch((error: unknown) => existsSync(folder) || Promise.reject(error));
  } finally {
    await rm(draft, { recursive: true, force: true });
  }
  return folder;
}
