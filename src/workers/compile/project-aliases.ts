/**
 * Resolves the aliases that TypeScript accepts, but that jiti, esbuild or webpack miss: the `paths` of referenced
 * projects, and `imports` in package.json that name compiled files. Each tool tries its own resolution first.
 */
import { existsSync, statSync } from 'node:fs';
import { dirname, isAbsolute, join, relative, resolve, sep } from 'node:path';
import { isRecord } from '../../core/values/json';
import { readJsonFile } from '../../util/files/text-file';
import { type Project, findNearest, includesFile, readProjects } from './tsconfig';

interface PackageImports {
  readonly folder: string;
  readonly imports: Readonly<Record<string, unknown>>;
}

const EXTENSIONS = ['.ts', '.tsx', '.js', '.jsx', '.mts', '.mjs', '.cts', '.cjs', '.json'];

/** Reads each tsconfig.json and package.json once, so create a new instance for each load or build. */
export class ProjectAliases {
  private readonly projects = new Map<string | undefined, readonly Project[]>();
  private readonly packages = new Map<string, PackageImports | undefined>();

  /** Returns false if {@link resolve} finds nothing for any import of `importer`. */
  appliesTo(importer: string): boolean {
    if (!isAbsolute(importer) || importer.split(/[\\/]/).includes('node_modules')) return false;
    return this.readProjects(importer).length > 1 || this.readImports(dirname(importer)) !== undefined;
  }

  /** Returns the file or package folder that `specifier` names in the file `importer`, if any. */
  resolve(specifier: string, importer: string): string | undefined {
    if (specifier.startsWith('.') || isAbsolute(specifier) || !this.appliesTo(importer)) return undefined;
    const all = this.readProjects(importer);
    const owners = all.filter((project) => includesFile(project, resolve(importer)));
    const findInReferences = (projects: readonly Project[]): string[] =>
      projects
        // The tools read the nearest project themselves.
        .filter((project) => project !== all[0])
        .flatMap((project) => findModule(listPathTargets(specifier, project)) ?? []);
    // A configuration file is often in no project. It may use an alias that has only one meaning.
    const found = new Set(owners.length > 0 ? findInReferences(owners).slice(0, 1) : findInReferences(all));
    if (found.size === 1) return [...found][0];
    const scope = this.readImports(dirname(importer));
    return scope && findModule(listImportTargets(specifier, scope, owners.length > 0 ? owners : all));
  }

  private readProjects(file: string): readonly Project[] {
    const nearest = findNearest(file);
    return this.projects.getOrInsertComputed(nearest, () => readProjects([file]));
  }

  /** As in Node, only the nearest package.json counts. */
  private readImports(folder: string): PackageImports | undefined {
    if (!this.packages.has(folder)) {
      const isLast = existsSync(join(folder, 'package.json')) || folder === dirname(folder);
      this.packages.set(folder, isLast ? readPackageImports(folder) : this.readImports(dirname(folder)));
    }
    return this.packages.get(folder);
  }
}

function readPackageImports(folder: string): PackageImports | undefined {
  try {
    const { imports } = readJsonFile(join(folder, 'package.json')) as { imports?: unknown };
    return isRecord(imports) ? { folder, imports } : undefined;
  } catch {
    // The tool's own error about the import applies.
    return undefined;
  }
}

function listPathTargets(specifier: string, { locations, folder }: Project): string[] {
  const { paths, baseUrl, pathsFolder = folder } = locations;
  const match = matchPattern(specifier, paths ?? {});
  if (match === undefined) return baseUrl === undefined ? [] : [join(baseUrl, specifier)];
  return [match.value]
    .flat()
    .filter((target) => typeof target === 'string')
    .map((target) => target.replace(/^\$\{configDir\}/, () => folder).replace('*', () => match.wildcard))
    .map((target) => resolve(baseUrl ?? pathsFolder, target));
}

function listImportTargets(specifier: string, scope: PackageImports, projects: readonly Project[]): string[] {
  const match = matchPattern(specifier, scope.imports);
  if (match === undefined) return [];
  const custom = projects.flatMap(({ options }) => options.customConditions ?? []);
  return ['import', 'require']
    .flatMap((kind) => selectTargets(match.value, [kind, 'node', 'default', ...custom]))
    .filter((target) => target.startsWith('./'))
    .map((target) =>
      join(
        scope.folder,
        target.replaceAll('*', () => match.wildcard),
      ),
    )
    .flatMap((path) => [...projects.flatMap((project) => mapToSource(path, project) ?? []), path]);
}

/** Returns the targets in an entry of `imports` that apply under `conditions`, by precedence. */
function selectTargets(entry: unknown, conditions: readonly string[]): string[] {
  if (typeof entry === 'string') return [entry];
  if (Array.isArray(entry)) return entry.flatMap((item) => selectTargets(item, conditions));
  if (!isRecord(entry)) return [];
  const values = Object.keys(entry).flatMap((key) => (conditions.includes(key) ? [entry[key]] : []));
  // `null` forbids the import.
  const end = values.indexOf(null);
  return selectTargets(end === -1 ? values : values.slice(0, end), conditions);
}

/** Maps a path in `outDir` to the same path in `rootDir`. */
function mapToSource(path: string, { locations, folder }: Project): string | undefined {
  const { outDir, rootDir = folder } = locations;
  if (outDir === undefined || !path.startsWith(outDir + sep)) return undefined;
  return join(rootDir, relative(outDir, path));
}

/** Returns the entry with the exact key, or the one with the longest match before its `*`. */
function matchPattern(
  specifier: string,
  entries: Readonly<Record<string, unknown>>,
): { readonly value: unknown; readonly wildcard: string } | undefined {
  if (Object.hasOwn(entries, specifier)) return { value: entries[specifier], wildcard: '' };
  const patterns = Object.keys(entries)
    .filter((key) => key.includes('*'))
    .sort((one, other) => other.indexOf('*') - one.indexOf('*') || other.length - one.length);
  for (const pattern of patterns) {
    const [prefix = '', suffix = ''] = pattern.split('*');
    const rest = specifier.slice(prefix.length);
    if (specifier.startsWith(prefix) && rest.endsWith(suffix))
      return { value: entries[pattern], wildcard: rest.slice(0, rest.length - suffix.length) };
  }
  return undefined;
}

/** Returns the first of `targets` that exists as a source file, a package or a folder with an index. */
function findModule(targets: readonly string[]): string | undefined {
  for (const target of targets) {
    const sources = [target.replace(/\.([cm]?)js(x?)$/, '.$1ts$2'), target.replace(/\.js$/, '.tsx')];
    const file = [...sources, target, ...EXTENSIONS.map((extension) => target + extension)].find(isFile);
    if (file !== undefined) return file;
    if (isFile(join(target, 'package.json'))) return target;
    const index = EXTENSIONS.map((extension) => join(target, `index${extension}`)).find(isFile);
    if (index !== undefined) return index;
  }
  return undefined;
}

function isFile(path: string): boolean {
  // `statSync` alone throws if a part of the path is a file.
  return existsSync(path) && statSync(path).isFile();
}
