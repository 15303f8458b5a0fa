import { existsSync } from 'node:fs';
import { dirname, resolve, sep } from 'node:path';
import { type BuildFailure, type Message, type Plugin, build } from 'esbuild';
import { DIST } from '../../../util/package-folders';
import { createEsbuildFallback } from '../../../workers/compile/alias-fallbacks';
import { listTsconfigFiles } from '../../../workers/compile/tsconfig';

/** Returns false for the files of Cadre and of installed packages. Linked packages belong to the project. */
export function isProjectFile(realPath: string): boolean {
  return !realPath.startsWith(DIST + sep) && !realPath.split(sep).includes('node_modules');
}

/**
 * Returns `entries`, the project files that they import, and the tsconfig files of each. Runs no code
 * and tolerates syntax errors. For a missing relative import, returns the files that would satisfy it.
 */
export async function importedFiles(entries: readonly string[]): Promise<ReadonlySet<string>> {
  const files: string[] = [];
  const recorder: Plugin = {
    name: 'imported-files',
    setup(bundler) {
      bundler.onLoad({ filter: /./, namespace: 'file' }, ({ path }) => {
        if (!isProjectFile(path)) return { contents: '' };
        files.push(path);
        return undefined;
      });
    },
  };
  const { errors } = await build({
    stdin: {
      contents: entries
        .filter(existsSync)
        .map((entry) => `import ${JSON.stringify(entry)};`)
        .join('\n'),
      resolveDir: process.cwd(),
    },
    absWorkingDir: process.cwd(),
    bundle: true,
    write: false,
    platform: 'node',
    format: 'esm',
    // Node does not use the default condition `module`.
    conditions: [],
    logLevel: 'silent',
    plugins: [recorder, createEsbuildFallback()],
  }).catch((error: Partial<BuildFailure>) => {
    if (error.errors === undefined) throw error as Error;
    return { errors: error.errors };
  });
  const tsconfigs = listTsconfigFiles(files).filter(isProjectFile);
  return new Set([...files, ...tsconfigs, ...errors.flatMap(missingFiles)]);
}

function missingFiles({ text, location }: Message): string[] {
  const [, specifier] = /^Could not resolve "(\..*)"$/.exec(text) ?? [];
  if (specifier === undefined || location === null) return [];
  const base = resolve(dirname(location.file), specifier).replace(/\.js$/, '');
  return ['', '.ts', '.tsx', '.js', '.jsx', '.json', `${sep}index.ts`, `${sep}index.js`].map(
    (ending) => base + ending,
  );
}
