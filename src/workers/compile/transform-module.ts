/**
 * Compiles a module for the loader. The hashes of teams and batches cover the text of functions, so SWC gets only
 * the files that jiti's own compiler, Babel, would break.
 */
import { existsSync, readFileSync } from 'node:fs';
import { pathToFileURL } from 'node:url';
import type { Jiti, TransformOptions } from 'jiti' with { 'resolution-mode': 'import' };
import { digest } from '../../util/digest';
import { addAliasFallback } from './alias-fallbacks';
import { allowCircularImports } from './circular-imports';
import { compileSource, definesFields, usesLegacyDecorators } from './compile-source';
import { type Syntax, findSyntax } from './find-syntax';
import type { ProjectAliases } from './project-aliases';
import { restoreLines } from './restore-lines';
import { readTsconfig } from './tsconfig';

const LEGACY_DECORATOR = /\b(?:(?:Typed)?PropertyDescriptor|MethodDecorator|descriptor\.value)\b/;
/** A cycle of decorated classes may lead through an index file. */
const RE_EXPORT = /\bexport\s*[*{]/;

/** `compiler`: a jiti with the default transform. It caches each result by the text that it gets. */
export function transformModule(compiler: Jiti, options: TransformOptions, aliases: ProjectAliases): string {
  const { filename = '', source } = options;
  const syntax = findSyntax(filename, source);
  const code = compiler.transform(
    needsSwc(compiler, options, syntax, aliases) ? precompile(options, syntax) : options,
  );
  const linked = syntax.has('decorator') || RE_EXPORT.test(source) ? allowCircularImports(code) : code;
  return aliases.appliesTo(filename) ? addAliasFallback(linked) : linked;
}

function needsSwc(
  compiler: Jiti,
  { filename = '', source, jsx }: TransformOptions,
  syntax: ReadonlySet<Syntax>,
  aliases: ProjectAliases,
): boolean {
  // Babel compiles JSX if the user has set JITI_JSX.
  if (syntax.has('jsx') && !jsx) return true;
  if (syntax.has('field decorator') || syntax.has('complex parameter')) return true;
  if (syntax.has('dependent field') && !definesFields(readTsconfig(filename))) return true;
  if (!syntax.has('decorator') || usesLegacyDecorators(syntax, readTsconfig(filename))) return false;
  const texts = [source, ...readImported(compiler, filename, source, aliases)].join('\n');
  if (texts.includes('DecoratorContext')) return true;
  // Earlier releases ran legacy decorators even without `experimentalDecorators`.
  if (LEGACY_DECORATOR.test(texts)) return false;
  // Both kinds of class decorators get the class. Only the context of a standard one would be missing.
  return syntax.has('member decorator');
}

/** Returns the texts of the project's files that `source` imports, because they may define its decorators. */
function readImported(compiler: Jiti, filename: string, source: string, aliases: ProjectAliases): string[] {
  return [...source.matchAll(/\bfrom\s*['"]([^'"]+)['"]/g)].flatMap(([, name = '']) => {
    const options = { parentURL: pathToFileURL(filename).href, try: true } as const;
    const url =
      compiler.esmResolve(name, options) ??
      compiler.esmResolve(aliases.resolve(name, filename) ?? name, options);
    const isOwn = url?.startsWith('file:') === true && !url.includes('/node_modules/');
    return isOwn && existsSync(new URL(url)) ? readFileSync(new URL(url), 'utf8') : [];
  });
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
