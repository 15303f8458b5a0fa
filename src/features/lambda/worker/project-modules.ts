/** Prepares the project's modules for a function's bundle. */
import { readFile } from 'node:fs/promises';
import { dirname, sep } from 'node:path';
import { pathToFileURL } from 'node:url';
import { type Plugin, transform } from 'esbuild';
import { DIST } from '../../../util/package-folders';
import { compileSource } from '../../../workers/compile/compile-source';
import { findSyntax } from '../../../workers/compile/find-syntax';
import { readTsconfig } from '../../../workers/compile/tsconfig';
import { packageOf } from './installed-package';

/** Compiles JSX and legacy decorators. In a `local` function, modules also keep their original paths. */
export function projectModules(local: boolean): Plugin {
  const filter = local ? /\.[cm]?[jt]sx?$/ : /\.(?:[cm]?ts|[jt]sx)$/;
  return {
    name: 'project-modules',
    setup(bundler) {
      bundler.onLoad({ filter, namespace: 'file' }, async ({ path }) => {
        const isOwn = packageOf(path) === undefined && !path.startsWith(DIST + sep);
        if (!isOwn && !/tsx?$/.test(path)) return undefined;
        const source = await readFile(path, 'utf8');
        // Compiled code needs `ts` too, which drops the imports of types that only the metadata has used.
        const loader = path.endsWith('js') ? 'js' : 'ts';
        const compiled = precompile(path, source);
        const contents = local && isOwn ? await inlinePaths(path, compiled, loader) : compiled;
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

/** Gives a module its original path, so that it finds the files next to it. */
async function inlinePaths(path: string, text: string, loader: 'js' | 'ts'): Promise<string> {
  const define = {
    __filename: JSON.stringify(path),
    __dirname: JSON.stringify(dirname(path)),
    'import.meta.filename': JSON.stringify(path),
    'import.meta.dirname': JSON.stringify(dirname(path)),
    'import.meta.url': JSON.stringify(pathToFileURL(path)),
  };
  if (!Object.keys(define).some((name) => text.includes(name))) return text;
  return (await transform(text, { define, loader, sourcefile: path, sourcemap: 'inline' })).code;
}
