/**
 * Loads modules and packages at their first use, so that commands and web apps start quickly. The build passes
 * the compiled imports to {@link deferImport}: see `scripts/defer-imports.js`. The compiled `core` imports this
 * file too, so it must not import Node's built-ins.
 */
import { builtFunction } from './built-function';
import { explainJestFailure } from './jest-flag';

type Load = () => object;

/** Jest defines this name in each module. */
declare const jest: unknown;

/**
 * False in browsers, and in the workflow sandbox, which shares only modules that it has loaded at its start. Also false in
 * worker threads, because the default shell forbids loading modules while a command runs.
 */
const IS_MAIN_THREAD =
  (globalThis as { process?: Partial<NodeJS.Process> }).process?.getBuiltinModule?.('node:worker_threads')
    .isMainThread === true;

/**
 * Jest refuses to load modules after a test file has ended, and duplicates them after `resetModules`.
 * `cadre build lambda` loads a function once to check that nothing is missing.
 */
let isDeferring = IS_MAIN_THREAD && typeof jest === 'undefined' && builtFunction === undefined;
const pending = new Set<Load>();
let lastFailure: unknown;

/** Returns a placeholder for a module's exports. Reading any property of it loads the module. */
export function deferImport(load: Load): object {
  if (!isDeferring) return loadAtOnce(load);
  pending.add(load);
  return new Proxy({}, { get: (_placeholder, name) => Reflect.get(loadNow(load), name) as unknown });
}

/**
 * Loads all deferred modules, and defers no more. A worker must not pause a step to load code, or load files
 * that a deployment has replaced since its start.
 */
export function loadDeferredImports(): void {
  isDeferring = false;
  for (const load of pending) loadNow(load);
}

/** Returns true if `error` was thrown while a deferred module was loading. */
export function isImportFailure(error: unknown): boolean {
  return error !== undefined && error === lastFailure;
}

function loadAtOnce(load: Load): object {
  try {
    return load();
  } catch (error) {
    throw explainJestFailure(error);
  }
}

function loadNow(load: Load): object {
  try {
    const loaded = load();
    pending.delete(load);
    return loaded;
  } catch (error) {
    lastFailure = error;
    throw error;
  }
}
