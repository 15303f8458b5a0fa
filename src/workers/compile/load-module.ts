/** Loads a module of the project, such as `cadre.config.ts`, on every supported version of Node. */
import { Module, createRequire } from 'node:module';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { createJiti as CreateJiti } from 'jiti';
import { cacheFolder } from '../../storage/folders';
import { createAliasModules } from './alias-fallbacks';
import { CIRCULAR_IMPORT_MODULES } from './circular-imports';
import { ProjectAliases } from './project-aliases';
import { transformModule } from './transform-module';

/** Errors of `import 'server-only'` in Node, without and with the package. {@link loader} replaces it. */
const SERVER_ONLY_ERROR = /Cannot find \w+ 'server-only'|cannot be imported from a Client Component/;

/** Returns the exports of `file`. It may be TypeScript with ES modules, but without top-level `await`. */
export function requireModule(file: string): unknown {
  disableServerOnly(file);
  try {
    if (!isTypeScript(file)) return createRequire(file)(file);
  } catch (error) {
    if (!SERVER_ONLY_ERROR.test(String(error))) throw error;
  }
  try {
    return loader(file, true)(file);
  } catch (error) {
    return loaderWithoutPaths(file, error)(file);
  }
}

/**
 * Returns the exports of `file`, which may use top-level `await`. They are wrapped in an object because
 * `module.exports` may itself be a promise, and that would be awaited here.
 */
export async function importModule(file: string): Promise<{ readonly exports: unknown }> {
  disableServerOnly(file);
  try {
    if (!isTypeScript(file)) return await importNatively(file);
  } catch (error) {
    if (!SERVER_ONLY_ERROR.test(String(error))) throw error;
  }
  try {
    return { exports: await loader(file, true).import(file) };
  } catch (error) {
    return { exports: await loaderWithoutPaths(file, error).import(file) };
  }
}

/** Loads the compiler that `file` needs, and those of `packages` that it can import. Does not load `file`. */
export async function preloadPackages(file: string, packages: readonly string[]): Promise<void> {
  // Without `paths`, a name cannot resolve to a file of the project.
  const jiti = loader(file, false);
  if (isTypeScript(file))
    jiti.transform({ source: "import { a } from 'a'; export const b: string = a;", ts: true });
  for (const name of packages) await jiti.import(name).catch(() => undefined);
}

async function importNatively(file: string): Promise<{ readonly exports: unknown }> {
  try {
    return { exports: createRequire(file)(file) };
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ERR_REQUIRE_ASYNC_MODULE') throw error;
    return { exports: await import(pathToFileURL(file).href) };
  }
}

/** Marks an installed `server-only` as loaded, for modules that Node loads itself. It throws outside of Next.js. */
function disableServerOnly(file: string): void {
  const { resolve, cache } = createRequire(file);
  try {
    const filename = resolve('server-only');
    cache[filename] ??= Object.assign(new Module(filename), { filename, loaded: true });
  } catch {
    // Next.js does not require projects to install it.
  }
}

export function isTypeScript(file: string): boolean {
  return /\.[cm]?tsx?$/.test(file);
}

/**
 * Creates a loader for TypeScript. Node itself supports neither enums nor imports without a file extension.
 */
function loader(file: string, tsconfigPaths: boolean): ReturnType<typeof CreateJiti> {
  // Loaded only if the project uses TypeScript.
  const { createJiti } = require('jiti') as { createJiti: typeof CreateJiti };
  const compiler = createJiti(file, {
    fsCache: join(cacheFolder(), 'modules'),
    sourceMaps: true,
    tsconfigPaths: false,
  });
  const aliases = new ProjectAliases();
  return createJiti(file, {
    // A cache at this level would not notice a change of tsconfig.json.
    fsCache: false,
    transform: (options) => ({ code: transformModule(compiler, options, aliases) }),
    extensions: [...(compiler.options.extensions ?? []), '.jsx'],
    sourceMaps: true,
    tsconfigPaths,
    virtualModules: { 'server-only': {}, ...CIRCULAR_IMPORT_MODULES, ...createAliasModules(aliases) },
  });
}

/** Errors of jiti about a tsconfig.json. They have no code. */
const TSCONFIG_ERROR =
  /^(?:File '.*' not found\.|Cannot resolve tsconfig|Failed to parse tsconfig|Circularity detected|Non-relative paths are not allowed|(?:Pattern|Substitution) '.*' can have at most one)/;

/**
 * Returns a loader that ignores tsconfig.json if `error` is about that file, and otherwise throws `error`. In
 * production, the file often extends a development dependency that is not installed.
 */
function loaderWithoutPaths(file: string, error: unknown): ReturnType<typeof CreateJiti> {
  const { message = '' } = (error ?? {}) as Partial<Error>;
  if (!TSCONFIG_ERROR.test(message)) throw error;
  process.emitWarning(`Cannot read a tsconfig.json, so ${file} is loaded without \`paths\`: ${message}`, {
    code: 'CADRE_TSCONFIG',
  });
  const jiti = loader(file, false);
  // The failed attempt leaves unfinished modules in the cache.
  for (const [path, cached] of Object.entries(jiti.cache)) {
    if (isTypeScript(path) && !cached.loaded) delete jiti.cache[path];
  }
  return jiti;
}
