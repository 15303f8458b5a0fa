/** Inspects installed packages, to decide if a function can bundle them. */
import { existsSync, readFileSync, readdirSync, realpathSync } from 'node:fs';
import { dirname, isAbsolute, join, resolve, sep } from 'node:path';

type Versions = Readonly<Record<string, string>>;

export interface Manifest {
  readonly version?: string;
  readonly type?: string;
  readonly cpu?: readonly string[];
  readonly os?: readonly string[];
  readonly dependencies?: Versions;
  readonly optionalDependencies?: Versions;
  readonly peerDependencies?: Versions;
}

export interface InstalledPackage {
  readonly name: string;
  readonly folder: string;
}

/** Its peers, Prisma's CLI and TypeScript, only generate code. With them, a function exceeds AWS's size limit. */
const PRISMA_CLIENT = '@prisma/client';
const PACKAGES = `${sep}node_modules${sep}`;

/** Returns the package that contains `file`, or undefined for a file of the project. */
export function packageOf(file: string): InstalledPackage | undefined {
  if (!file.includes(PACKAGES)) return undefined;
  const end = file.lastIndexOf(PACKAGES) + PACKAGES.length;
  const [first = '', second = ''] = file.slice(end).split(sep);
  const name = first.startsWith('@') ? `${first}/${second}` : first;
  return { name, folder: join(file.slice(0, end), name) };
}

export function manifestOf(folder: string): Manifest {
  const file = join(folder, 'package.json');
  return existsSync(file) ? (JSON.parse(readFileSync(file, 'utf8')) as Manifest) : {};
}

/** Returns the installed dependencies of the package in `folder`, including optional ones and peers. */
export function dependenciesOf(folder: string): InstalledPackage[] {
  const { dependencies, optionalDependencies, peerDependencies } = manifestOf(folder);
  const peers = packageOf(folder)?.name === PRISMA_CLIENT ? {} : peerDependencies;
  const names = Object.keys({ ...dependencies, ...optionalDependencies, ...peers });
  return names.flatMap((name) => findPackage(name, folder) ?? []);
}

/** Returns the package that a module in `folder` imports as `name`, or undefined if it is not installed. */
export function findPackage(name: string, folder: string): InstalledPackage | undefined {
  const path = join(folder, 'node_modules', name);
  if (existsSync(path)) return { name, folder: realpathSync.native(path) };
  return folder === dirname(folder) ? undefined : findPackage(name, dirname(folder));
}

/** Returns true if `specifier` is a relative path. `.prisma/client` is a package. */
export function isRelativePath(specifier: string): boolean {
  return /^\.\.?(?:\/|$)/.test(specifier);
}

/** Returns the installed package that `specifier` names in a module of `folder`. Ignores aliases and linked folders. */
export function findImportedPackage(specifier: string, folder: string): InstalledPackage | undefined {
  const isPath = isRelativePath(specifier) || isAbsolute(specifier);
  const found = isPath
    ? packageOf(resolve(folder, specifier))
    : findPackage(/^(?:@[^/]+\/)?[^/]*/.exec(specifier)?.[0] ?? '', folder);
  if (found === undefined || !existsSync(found.folder)) return undefined;
  const real = realpathSync.native(found.folder);
  return packageOf(real) === undefined ? undefined : { name: found.name, folder: real };
}

export function isScript(file: string): boolean {
  return /\.[cm]?js$/.test(file);
}

/** Returns the files of the package in `folder`, without those of nested packages. */
export function filesOf(folder: string): string[] {
  return readdirSync(folder, { withFileTypes: true }).flatMap((entry) => {
    const path = join(folder, entry.name);
    if (entry.isFile()) return [path];
    return entry.isDirectory() && entry.name !== 'node_modules' ? filesOf(path) : [];
  });
}

/** Returns the native addons of a package, and those of its per-platform dependencies. */
export function addonsOf(folder: string): string[] {
  return [folder, ...platformPackagesOf(folder)].flatMap(filesOf).filter((file) => file.endsWith('.node'));
}

function platformPackagesOf(folder: string): string[] {
  return dependenciesOf(folder)
    .map((dependency) => dependency.folder)
    .filter((path) => manifestOf(path).cpu !== undefined);
}
