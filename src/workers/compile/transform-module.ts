/**
 * Compiles a module for the loader. The hashes of teams and batches cover the text of functions, so SWC gets only
 * the files that jiti's own compiler, Babel, would break.
 */
import type { Jiti, TransformOptions } from 'jiti' with { 'resolution-mode': 'import' };
import { digest } from '../../util/digest';
import { addAliasFallback } from './alias-fallbacks';
import { allowCircularImports } from './circular-imports';
import { compileSource, definesFields, usesLegacyDecorators } from './compile-source';
import { type Syntax, findSyntax } from './find-syntax';
import type { ProjectAliases } from './project-aliases';
import { restoreLines } from './restore-lines';
import { readTsconfig } from './tsconfig';

/** A cycle of decorated classes may lead through an index file. */
const RE_EXPORT = /\bexport\s*[*{]/;

/** `compiler`: a jiti with the default transform. It caches each result by the text that it gets. */
export function transformModule(compiler: Jiti, options: TransformOptions, aliases: ProjectAliases): string {
  const { filename = '', source } = options;
  const syntax = findSyntax(filename, source);
  const code = compiler.transform(needsSwc(options, syntax) ? precompile(options, syntax) : options);
  const linked = syntax.has('decorator') || RE_EXPORT.test(source) ? allowCircularImports(code) : code;
  return aliases.appliesTo(filename) ? addAliasFallback(linked) : linked;
}

function needsSwc({ filename = '', jsx }: TransformOptions, syntax: ReadonlySet<Syntax>): boolean {
  // Babel compiles JSX if the user has set JITI_JSX.
  if (syntax.has('jsx') && !jsx) return true;
  if (syntax.has('field decorator') || syntax.has('complex parameter')) return true;
  if (syntax.has('dependent field') && !definesFields(readTsconfig(filename))) return true;
  // Babel compiles only legacy decorators.
  return syntax.has('decorator') && !usesLegacyDecorators(syntax, readTsconfig(filename));
}

/** Leaves only the imports and exports to Babel. The cache key is SWC's output, so it follows tsconfig.json. */
function precompile(options: TransformOptions, syntax: ReadonlySet<Syntax>): TransformOptions {
  const { filename = '', source, babel } = options;
  const { code, map } = compileSource(filename, source, syntax, readTsconfig(filename));
  return {
    ...options,
    // The comment adds the line numbers to the cache key.
    source: `${code}\n// ${digest(map, 16)}`,
    ts: false,
    babel: { ...babel, comments: false, plugins: [restoreLines(map)] },
  };
}
