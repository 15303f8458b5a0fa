/** Finds Node 24, which AI SDK 7 users have. On an older Node, it comes from conda-forge. */
import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { cacheFolder } from '../../src/storage/folders';

const FOLDER = join(cacheFolder(), 'bin', 'node-24');
const INSTALLED = join(FOLDER, 'bin', 'node');
const IS_RUNNING = Number.parseInt(process.versions.node, 10) >= 24;

export function hasNode24(): boolean {
  return IS_RUNNING || existsSync(INSTALLED) || spawnSync('micromamba', ['--version']).status === 0;
}

export function findNode24(): string {
  if (IS_RUNNING) return process.execPath;
  const options = ['-y', '-q', '-p', FOLDER, '--override-channels', '-c', 'conda-forge'];
  if (!existsSync(INSTALLED))
    execFileSync('micromamba', ['create', ...options, 'nodejs=24'], { stdio: 'pipe' });
  return INSTALLED;
}
