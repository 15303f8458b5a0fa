/** Decides which imports stay outside of a function's bundle. */
import { existsSync, readFileSync } from 'node:fs';
import { isBuiltin } from 'node:module';
import { dirname, join, relative, resolve, sep } from 'node:path';
import type { Metafile, OnResolveArgs, OnResolveResult, Plugin, PluginBuild } from 'esbuild';
import {
  type InstalledPackage,
  addonsOf,
  dependenciesOf,
  findImportedPackage,
  findPackage,
  isRelativePath,
  isScript,
  manifestOf,
  packageOf,
} from './installed-package';
import type { Packages } from './copy-packages';
import { ImportGraph } from './import-graph';
import { type PackageUse, tracePackages } from './trace-packages';
import { DIST } from '../../../util/package-folders';

/** Packages that must exist once per process. The build provides the files that they read. */
const SINGLETON = /^(?:cadre$|@temporalio\/)/;
/** Dependencies of the SDK that read their own files only for features that workers do not use. */
const BUNDLED = /^(?:@grpc\/grpc-js|protobufjs)$/;
/** Known results of {@link ExternalPackages.addFileReaders}. Listing them saves a second build. */
const FILE_READERS = new Set(['piscina', 'source-map', 'unpdf']);
const OWN_PATH =
  /\b(?:__dirname|__filename|require\.resolve|import\.meta\.(?:url|dirname|filename|resolve))\b/;
/** Start of the path by which the bundle imports a copied package. */
const COPIES = './node_modules';
/** Namespace of modules whose path is their code. */
const GENERATED = 'generated';
/** Replaces the SDK's workflow bundler, which needs webpack. SDK 1.24 reads this export in each worker. */
const NO_BUNDLER = 'exports.defaultWorkflowInterceptorModules = [];';

export class ExternalPackages {
  /** Folders of the packages to copy, by their name in the function's `node_modules`. */
  readonly copied = new Map<string, string>();
  private readonly decisions = new Map<string, boolean>();
  /** Files of copied packages that the bundle imports. */
  private readonly entries = new Set<string>();
  /** Folders of the packages that are copied only because of {@link addUndeclaredImports}. */
  private readonly shared = new Set<string>();
  private uses: ReadonlyMap<string, PackageUse> = new Map();
  private readonly graph = new ImportGraph();

  /**
   * `unused`: packages that Cadre imports on demand, and that this function does not need.
   * `alsoCopied`: folders of packages to copy although they could be bundled.
   */
  constructor(
    private readonly unused: readonly string[],
    alsoCopied: readonly string[] = [],
  ) {
    for (const folder of alsoCopied) this.decisions.set(folder, true);
  }

  readonly plugin: Plugin = {
    name: 'external-packages',
    setup: (build) => {
      build.onLoad({ filter: /./, namespace: GENERATED }, ({ path }) => ({ contents: path }));
      build.onResolve({ filter: /./, namespace: GENERATED }, () => ({ external: true }));
      build.onResolve({ filter: /\/bundler(\.js)?$/ }, ({ importer, path }) =>
        packageOf(importer)?.name === '@temporalio/worker' || path.startsWith('@temporalio/worker/')
          ? { path: NO_BUNDLER, namespace: GENERATED }
          : undefined,
      );
      // The package throws unless a React framework bundles it.
      build.onResolve({ filter: /^server-only$/ }, () => ({
        path: 'module.exports = {};',
        namespace: GENERATED,
      }));
      build.onResolve({ filter: /\.node$/ }, ({ importer }) =>
        packageOf(importer)?.name === '@temporalio/core-bridge' ? { external: true } : undefined,
      );
      // A path that starts with `./` stays in its package, unless it names `node_modules`.
      build.onResolve({ filter: /^[^.]|^\.[^/]|node_modules/ }, (request) => this.resolve(request, build));
    },
  };

  /**
   * Marks packages for copying if one of their bundled `files` uses its own path, which is wrong in a bundle.
   * Returns true if there are any. The bundle must then be built again.
   */
  addFileReaders(files: readonly string[]): boolean {
    const readers = files.flatMap((file) => {
      const found = packageOf(file);
      return found !== undefined && usesOwnPath(file) && canCopy(found) ? [found] : [];
    });
    for (const { folder } of readers) this.decisions.set(folder, true);
    return readers.length > 0;
  }

  /**
   * Marks the bundled peer dependencies of copied packages for copying, if the project imports them too. Their
   * classes would otherwise exist twice. Returns true if there are any. The bundle must then be built again.
   */
  addSharedPeers(metafile: Metafile, project: string): boolean {
    const imported = findProjectPackages(metafile, project);
    const peers = [...this.copied.values()]
      .flatMap((folder) =>
        Object.keys(manifestOf(folder).peerDependencies ?? {}).flatMap(
          (name) => findPackage(name, folder) ?? [],
        ),
      )
      .filter((peer) => imported.has(peer.folder) && !this.decisions.get(peer.folder) && canCopy(peer));
    for (const { folder } of peers) this.decisions.set(folder, true);
    return peers.length > 0;
  }

  /**
   * Finds the packages that copied ones import without declaring them. Like peers, they leave the bundle if the
   * project imports them too. Returns true if there are such packages. The bundle must then be built again.
   */
  async addUndeclaredImports(metafile: Metafile, project: string): Promise<boolean> {
    this.uses = await tracePackages([...this.entries], canCopy);
    const imported = findProjectPackages(metafile, project);
    const whole = this.findWholePackages();
    const shared = [...this.uses.keys()].filter(
      (folder) => imported.has(folder) && !whole.has(folder) && !this.decisions.get(folder),
    );
    for (const folder of shared) {
      this.decisions.set(folder, true);
      this.shared.add(folder);
    }
    return shared.length > 0;
  }

  /** Returns what to copy, after the last call of {@link addUndeclaredImports}. */
  listPackages(): Packages {
    const { copied, uses, graph } = this;
    const whole = this.findWholePackages();
    for (const importer of whole) for (const found of dependenciesOf(importer)) graph.add(importer, found);
    for (const [importer, { imports }] of uses)
      for (const [name, folder] of imports) graph.add(importer, { name, folder });
    const optional = new Set([...whole].filter((folder) => graph.isOptional(folder)));
    return { imported: copied, whole, uses, optional };
  }

  /** Returns the folders of the packages that need all their files, and of their declared dependencies. */
  private findWholePackages(): Set<string> {
    const whole = new Set([...this.copied.values()].filter((folder) => !this.shared.has(folder)));
    const addDependencies = (folder: string): void => {
      whole.add(folder);
      for (const found of dependenciesOf(folder)) if (!whole.has(found.folder)) addDependencies(found.folder);
    };
    for (const folder of whole) addDependencies(folder);
    for (const [folder, { files }] of this.uses) {
      if (whole.has(folder)) continue;
      if ([...files].some(usesOwnPath) || addonsOf(folder).length > 0) addDependencies(folder);
    }
    return whole;
  }

  private async resolve(request: OnResolveArgs, build: PluginBuild): Promise<OnResolveResult | undefined> {
    const { path, importer, kind, resolveDir } = request;
    if (request.pluginData === this || isBuiltin(path)) return undefined;
    const isCadre = importer.startsWith(DIST + sep);
    if (isCadre && this.unused.includes(path)) return { external: true };
    if (this.isBundled(request)) return undefined;
    const { errors, path: file } = await build.resolve(path, {
      importer,
      kind,
      resolveDir,
      pluginData: this,
    });
    // A package may have optional dependencies. A missing import in the project's own code is an error.
    const isInPackage = isCadre || packageOf(importer) !== undefined;
    const isOptional = isInPackage && !isRelativePath(path) && !path.startsWith('#');
    if (errors.length > 0) return isOptional ? { external: true } : undefined;
    const found = packageOf(file);
    if (found === undefined) return undefined;
    this.graph.add(packageOf(importer)?.folder, found);
    if (!this.mustCopy(found)) return undefined;
    const isTaken = (this.copied.get(found.name) ?? found.folder) !== found.folder;
    const name = isTaken ? `${found.name}@${manifestOf(found.folder).version}` : found.name;
    this.copied.set(name, found.folder);
    this.entries.add(file);
    const copy = [COPIES, name, ...relative(found.folder, file).split(sep)].join('/');
    if (isEsModule(file)) return { path: copy, external: true };
    // With `import`, Node finds only some of the exports of a CommonJS module.
    return { path: `module.exports = require(${JSON.stringify(copy)});`, namespace: GENERATED };
  }

  /** Decides most imports without `build.resolve`, which reads all parent folders again in each call. */
  private isBundled({ path, importer, resolveDir }: OnResolveArgs): boolean {
    const named = findImportedPackage(path, resolveDir);
    if (named === undefined) return isRelativePath(path);
    this.graph.add(packageOf(importer)?.folder, named);
    const found = packageOf(named.folder);
    return found !== undefined && !this.mustCopy(found);
  }

  private mustCopy(found: InstalledPackage): boolean {
    const decision =
      this.decisions.get(found.folder) ??
      (canCopy(found) && (FILE_READERS.has(found.name) || addonsOf(found.folder).length > 0));
    this.decisions.set(found.folder, decision);
    return decision;
  }
}

/**
 * Returns the folders of the bundled packages that import a copied ES module, directly or through each other.
 * Node runs that module before the whole bundle, even if the package imports a polyfill first.
 */
export function findReorderedPackages({ inputs }: Metafile, project: string): string[] {
  const edges = Object.entries(inputs).flatMap(([file, { imports }]) => {
    const importer = packageOf(resolve(project, file));
    if (importer === undefined) return [];
    return imports
      .filter(({ kind }) => kind === 'import-statement')
      .map(({ path, external }) => ({
        importer,
        imported: external && path.startsWith(COPIES) ? COPIES : packageOf(resolve(project, path))?.folder,
      }));
  });
  const found = new Set([COPIES]);
  // The loop also visits the folders that it adds.
  for (const folder of found) {
    for (const { importer, imported } of edges)
      if (imported === folder && !found.has(importer.folder) && canCopy(importer)) found.add(importer.folder);
  }
  found.delete(COPIES);
  return [...found];
}

/** Returns the folders of the bundled packages that the project imports, except those that must stay bundled. */
function findProjectPackages({ inputs }: Metafile, project: string): Set<string> {
  const imported = new Set<string>();
  const kept = new Set<string>();
  for (const [name, { imports }] of Object.entries(inputs)) {
    const importer = resolve(project, name);
    const owner = packageOf(importer)?.folder;
    for (const { path, kind, external } of imports) {
      const folder = external ? undefined : packageOf(resolve(project, path))?.folder;
      if (folder === undefined || folder === owner) continue;
      // Lambda can neither require a copied ES module, nor import one that its package does not declare as such.
      const needsBundler =
        inputs[path]?.format === 'esm' && (kind === 'require-call' || !isEsModule(resolve(project, path)));
      // Copies of Cadre's dependencies would slow each cold start.
      if (needsBundler || importer.startsWith(DIST + sep)) kept.add(folder);
      else if (owner === undefined) imported.add(folder);
    }
  }
  return new Set([...imported].filter((folder) => !kept.has(folder)));
}

function usesOwnPath(file: string): boolean {
  return isScript(file) && OWN_PATH.test(readFileSync(file, 'latin1'));
}

function canCopy(found: InstalledPackage): boolean {
  return (
    !BUNDLED.test(found.name) &&
    ![found, ...dependenciesOf(found.folder)].some(({ name }) => SINGLETON.test(name))
  );
}

function isEsModule(file: string): boolean {
  if (!file.endsWith('.js')) return file.endsWith('.mjs');
  let folder = dirname(file);
  while (!existsSync(join(folder, 'package.json')) && folder !== dirname(folder)) folder = dirname(folder);
  return manifestOf(folder).type === 'module';
}
