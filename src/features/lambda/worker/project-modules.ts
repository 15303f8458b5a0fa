/** Prepares the project's modules for a function's bundle. */
import { readFile } from 'node:fs/promises';
import { sep } from 'node:path';
import type { Plugin } from 'esbuild';
import { DIST } from '../../../util/package-folders';
import { compileSource } from '../../../workers/compile/compile-source';
import { findSyntax } from '../../../workers/compile/find-syntax';
import { readTsconfig } from '../../../workers/compile/tsconfig';
import { packageOf } from './installed-package';
import type { ModulePaths } from './module-paths';

/** Compiles JSX and legacy decorators, and gives the project's modules their paths. */
export function projectModules(paths: ModulePaths): Plugin {
  return {
    name: 'project-modules',
    setup(bundler) {
      bundler.onLoad({ filter: /\.[cm]?[jt]sx?$/, namespace: 'file' }, async ({ path }) => {
        const isOwn = packageOf(path) === undefined && !path.startsWith(DIST + sep);
        if (!isOwn && !/tsx?$/.test(path)) return undefined;
        const source = await readFile(path, 'utf8');
        // Compiled code needs `ts` too, which drops the imports of types that only the metadata has used.
        const loader = path.endsWith('js') ? 'js' : 'ts';
        const compiled = precompile(path, source);
        const contents = isOwn ? await paths.inline(path, compiled, loader) : compiled;
        return contents === source ? undefined : { contents, loader };
      });
    },
  };
}

/** esbuild emits no decorator metadata, ignores project references, and defaults to the classic JSX runtime. */
function precompile(path: string, source: string): string {
  const syntax = findSyntax(path, source);
  if (syntax.size === 0) return source;
  const tsconfig = readTsconfig(path);
  if (!syntax.has('jsx') && !tsconfig.options.experimentalDecorators) return source;
  const { code, map } = compileSource(path, source, syntax, tsconfig);
  return `${code}\n//# sourceMappingURL=data:application/json;base64,${Buffer.from(map).toString('base64')}`;
}
