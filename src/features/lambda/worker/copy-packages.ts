/** Copies the files that a function cannot bundle: native code, and packages that read their own files. */
import { constants, existsSync } from 'node:fs';
import { copyFile, mkdir, readFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { basename, dirname, join, relative } from 'node:path';
import { CadreError } from '../../../core/errors/failures';
import { addonsOf, dependenciesOf, filesOf, manifestOf } from './installed-package';
import type { PackageUse } from './trace-packages';

export interface Platform {
  readonly os: string;
  readonly cpu: string;
}

export const THIS_PLATFORM: Platform = { os: process.platform, cpu: process.arch };

/** Folders of installed packages, by their name in the function's `node_modules`. */
type Folders = ReadonlyMap<string, string>;

export interface Packages {
  /** The packages that the bundle imports. */
  readonly imported: Folders;
  /** Folders of the packages that get all their files and dependencies. The others get only what is in `uses`. */
  readonly whole: ReadonlySet<string>;
  readonly uses: ReadonlyMap<string, PackageUse>;
}

/** Piscina's optional addon for thread priorities, which Cadre does not set. */
const PRIORITY_ADDON = '@napi-rs/nice';
const DEVELOPMENT_FILE = /\.(?:d\.[cm]?ts|[cm]?[jt]s\.map)$/;

/**
 * Copies `packages`, their dependencies and the SDK's native code into the function's `folder`. Throws
 * ConfigInvalid if native code for `platform` is not installed.
 */
export async function copyPackages(packages: Packages, folder: string, platform: Platform): Promise<void> {
  await copySdkAddon(folder, platform);
  const hoisted = new Map(packages.imported);
  const place = async (source: string, target: string, inherited: Folders): Promise<void> => {
    if (packages.whole.has(source)) await copyPackage(source, target, platform);
    else await copyUsedFiles(source, target, packages.uses.get(source));
    const nested = new Map(inherited);
    const missing: [source: string, target: string, nested: Folders][] = [];
    for (const [name, path] of listDependencies(source, packages)) {
      const visible = nested.get(name) ?? hoisted.get(name);
      if (visible === path || name === PRIORITY_ADDON || !supports(path, platform)) continue;
      // As in npm, a second version of a package is nested under the package that needs it.
      const isFirst = visible === undefined;
      (isFirst ? hoisted : nested).set(name, path);
      missing.push([
        path,
        join(isFirst ? folder : target, 'node_modules', name),
        isFirst ? new Map() : nested,
      ]);
    }
    for (const dependency of missing) await place(...dependency);
  };
  for (const [name, source] of packages.imported)
    await place(source, join(folder, 'node_modules', name), new Map());
}

function listDependencies(source: string, { whole, uses }: Packages): Folders {
  const declared = whole.has(source) ? dependenciesOf(source) : [];
  return new Map([
    ...(uses.get(source)?.imports ?? []),
    ...declared.map(({ name, folder }) => [name, folder] as const),
  ]);
}

/** All of `@prisma/client` and its peers would take most of a function's size limit. */
async function copyUsedFiles(source: string, target: string, use: PackageUse | undefined): Promise<void> {
  for (const file of filesOf(source)) {
    const isNeeded = basename(file) === 'package.json' || use?.files.has(file);
    if (isNeeded) await copy(file, join(target, relative(source, file)));
  }
}

async function copyPackage(source: string, target: string, platform: Platform): Promise<void> {
  const usable = await Promise.all(addonsOf(source).map((file) => runsOn(file, platform)));
  if (usable.length > 0 && !usable.includes(true)) throw noAddon(source, platform);
  for (const file of filesOf(source)) {
    const isNeeded = file.endsWith('.node') ? await runsOn(file, platform) : !DEVELOPMENT_FILE.test(file);
    if (isNeeded) await copy(file, join(target, relative(source, file)));
  }
}

/** Parts of the folder names of the SDK's native code. */
const RUST_NAMES: Readonly<Record<string, string>> = {
  x64: 'x86_64',
  arm64: 'aarch64',
  linux: 'unknown-linux-gnu',
  darwin: 'apple-darwin',
  win32: 'pc-windows-msvc',
};

async function copySdkAddon(folder: string, platform: Platform): Promise<void> {
  const bridge = dirname(
    createRequire(require.resolve('@temporalio/worker')).resolve('@temporalio/core-bridge'),
  );
  const addon = join('releases', `${RUST_NAMES[platform.cpu]}-${RUST_NAMES[platform.os]}`, 'index.node');
  if (!existsSync(join(bridge, addon))) throw noAddon(bridge, platform);
  await copy(join(bridge, addon), join(folder, addon));
}

function noAddon(source: string, { os, cpu }: Platform): CadreError {
  return new CadreError(
    'ConfigInvalid',
    `Expected native code for ${os} on ${cpu} in ${source}, found none. Install the packages and build on that platform, for example in a container`,
  );
}

async function copy(source: string, target: string): Promise<void> {
  await mkdir(dirname(target), { recursive: true });
  await copyFile(source, target, constants.COPYFILE_FICLONE);
}

/** Applies the fields `os` and `cpu` of a package's manifest. */
function supports(folder: string, platform: Platform): boolean {
  const manifest = manifestOf(folder);
  return (['os', 'cpu'] as const).every((field) => {
    const list = [manifest[field] ?? []].flat();
    const value = platform[field];
    return list.includes(value) || list.every((entry) => entry.startsWith('!') && entry !== `!${value}`);
  });
}

/** Values of the field `e_machine` in the header of an ELF file, which is Linux's binary format. */
const ELF_MACHINES: Readonly<Record<string, number>> = { x64: 62, arm64: 183 };

async function runsOn(addon: string, { os, cpu }: Platform): Promise<boolean> {
  const buffer = await readFile(addon);
  const isElf = buffer.toString('latin1', 1, 4) === 'ELF';
  return os === 'linux' ? isElf && buffer.readUInt16LE(18) === ELF_MACHINES[cpu] : !isElf;
}
