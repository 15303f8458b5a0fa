/** Follows the imports of copied packages. A package may import more than it declares, as Prisma's client does. */
import { isBuiltin } from 'node:module';
import { type BuildFailure, type Plugin, build } from 'esbuild';
import { type InstalledPackage, findImportedPackage, isScript, packageOf } from './installed-package';

/** The part of a package that a function can load. */
export interface PackageUse {
  readonly files: Set<string>;
  /** Folders of the packages that these files import, by name. */
  readonly imports: Map<string, string>;
}

/** Returns the use of each package that the files `entries` reach, by its folder. Skips those that `follows` refuses. */
export async function tracePackages(
  entries: readonly string[],
  follows: (found: InstalledPackage) => boolean,
): Promise<ReadonlyMap<string, PackageUse>> {
  const uses = new Map<string, PackageUse>();
  const recorder: Plugin = {
    name: 'trace-packages',
    setup(bundler) {
      bundler.onLoad({ filter: /./, namespace: 'file' }, ({ path }) => {
        const owner = packageOf(path);
        if (owner === undefined) return { contents: '' };
        const use = uses.getOrInsertComputed(owner.folder, () => ({ files: new Set(), imports: new Map() }));
        use.files.add(path);
        return isScript(path) ? undefined : { contents: '' };
      });
      bundler.onResolve({ filter: /^[^.]|^\.[^/]/ }, ({ path, importer, resolveDir }) => {
        const owner = packageOf(importer);
        if (owner === undefined || isBuiltin(path)) return undefined;
        const found = findImportedPackage(path, resolveDir);
        if (found === undefined || found.folder === owner.folder) return undefined;
        if (!follows(found)) return { external: true };
        uses.get(owner.folder)?.imports.set(found.name, found.folder);
        return undefined;
      });
    },
  };
  await build({
    stdin: { contents: entries.map((file) => `require(${JSON.stringify(file)});`).join(''), resolveDir: '/' },
    bundle: true,
    write: false,
    platform: 'node',
    format: 'esm',
    // Node loads the copies. It uses neither the condition `module` nor a tsconfig.json.
    conditions: [],
    tsconfigRaw: {},
    logLevel: 'silent',
    plugins: [recorder],
  }).catch((error: Partial<BuildFailure>) => {
    // An import may be optional. The build loads the function later, which reveals the others.
    if (error.errors === undefined) throw error as Error;
  });
  return uses;
}
