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
  /** Folders of the whole packages that only `optionalDependencies` lead to. */
  readonly optional: ReadonlySet<string>;
}

/** A package, and its place relative to the function's folder. */
interface Placement {
  readonly source: string;
  readonly target: string;
}

interface Layout {
  readonly placements: readonly Placement[];
  /** Folders of the optional packages that have no native code for the platform. */
  readonly leftOut: readonly string[];
}

/** Piscina's optional addon for thread priorities, which Cadre does not set. */
const PRIORITY_ADDON = '@napi-rs/nice';
const DEVELOPMENT_FILE = /\.(?:d\.[cm]?ts|[cm]?[jt]s\.map)$/;

/**
 * Copies `packages`, their dependencies and the SDK's native code into the function's `folder`, except for the packages
 * in the folders `omitted`. Throws ConfigInvalid if required native code for `platform` is not installed.
 */
export async function copyPackages(
  packages: Packages,
  folder: string,
  platform: Platform,
  omitted: readonly string[] = [],
): Promise<void> {
  await copySdkAddon(folder, platform);
  for (const { source, target } of (await layOutPackages(packages, platform, omitted)).placements) {
    if (packages.whole.has(source)) await copyPackage(source, join(folder, target), platform);
    else await copyUsedFiles(source, join(folder, target), packages.uses.get(source));
  }
}

/** Decides which packages a function for `platform` gets, and where. Throws ConfigInvalid as {@link copyPackages} does. */
export async function layOutPackages(
  packages: Packages,
  platform: Platform,
  omitted: readonly string[] = [],
): Promise<Layout> {
  const placements: Placement[] = [];
  const leftOut = new Set<string>();
  const hoisted = new Map(packages.imported);
  const place = async (source: string, target: string, inherited: Folders): Promise<void> => {
    if (omitted.includes(source)) return;
    if (packages.whole.has(source) && (await lacksAddon(source, platform))) {
      if (!packages.optional.has(source)) throw noAddon(source, platform);
      leftOut.add(source);
      return;
    }
    placements.push({ source, target });
    const nested = new Map(inherited);
    const missing: [source: string, target: string, nested: Folders][] = [];
    for (const [name, path] of listDependencies(source, packages)) {
      const visible = nested.get(name) ?? hoisted.get(name);
      if (visible === path || name === PRIORITY_ADDON || !supports(path, platform)) continue;
      // As in npm, a second version of a package is nested under the package that needs it.
      const isFirst = visible === undefined;
      (isFirst ? hoisted : nested).set(name, path);
      missing.push([path, join(isFirst ? '' : target, 'node_modules', name), isFirst ? new Map() : nested]);
    }
    for (const dependency of missing) await place(...dependency);
  };
  for (const [name, source] of packages.imported) await place(source, join('node_modules', name), new Map());
  return { placements, leftOut: [...leftOut] };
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

/** Returns true if a package has native code, but none for `platform`. */
async function lacksAddon(source: string, platform: Platform): Promise<boolean> {
  const usable = await Promise.all(addonsOf(source).map((file) => runsOn(file, platform)));
  return usable.length > 0 && !usable.includes(true);
}

async function copyPackage(source: string, target: string, platform: Platform): Promise<void> {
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
