import { exec } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { copyFile, cp, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { CadreError } from '../core/errors/failures';
import { PACKAGE } from '../util/package-folders';

interface Manifest {
  readonly version: string;
  readonly files: readonly string[];
  readonly dependencies: Readonly<Record<string, string>>;
  readonly devDependencies: Readonly<Record<string, string>>;
}

export function cadreManifest(): Manifest {
  return JSON.parse(readFileSync(join(PACKAGE, 'package.json'), 'utf8')) as Manifest;
}

export function tarballName(): string {
  return `cadre-${cadreManifest().version}.tgz`;
}

/**
 * Packs the running Cadre into `folder`, without network access. Returns false if the tarball already exists.
 * Throws ConfigInvalid if npm fails.
 */
export async function packCadre(folder: string): Promise<boolean> {
  const name = tarballName();
  if (existsSync(join(folder, name))) return false;
  const copy = await mkdtemp(join(tmpdir(), 'cadre-pack-'));
  try {
    await copyPackage(copy);
    await promisify(exec)('npm pack --offline --no-update-notifier --loglevel=error', { cwd: copy }).catch(
      (cause: Error) => {
        const message = `Cannot write ${name}. Check that npm is on PATH. ${cause.message.trim()}`;
        throw new CadreError('ConfigInvalid', message, { cause });
      },
    );
    await copyFile(join(copy, name), join(folder, name));
    return true;
  } finally {
    await rm(copy, { recursive: true, force: true });
  }
}

/** Copies the published files. Omits the scripts, because `prepare` only works in a clone. */
async function copyPackage(to: string): Promise<void> {
  const manifest = cadreManifest();
  // `dist/bundles` contains the workflows of the project that ran `cadre build`.
  const filter = (path: string): boolean =>
    path !== join(PACKAGE, 'dist', 'bundles') && !['node_modules', '.env'].includes(basename(path));
  for (const entry of [...manifest.files, 'README.md', 'LICENSE']) {
    const path = entry.includes('*') ? dirname(entry) : entry;
    if (existsSync(join(PACKAGE, path)))
      await cp(join(PACKAGE, path), join(to, path), { recursive: true, filter });
  }
  await writeFile(join(to, 'package.json'), JSON.stringify({ ...manifest, scripts: undefined }, null, 2));
}
