/**
 * Values that `cadre build lambda` stores in the function's bundle, so that the function does not have to
 * compute them.
 */
export interface BuiltFunction {
  /** Version of the Temporal SDK. */
  readonly sdk: string;
  /** Build of Cadre. */
  readonly build: string;
  /** Hash of the agents and tasks. */
  readonly team: string;
  /** Value of `CADRE_MODEL` for which the hash was computed. Empty if it was not set. */
  readonly model: string;
}

/** Defined by the bundler. */
declare const __CADRE_FUNCTION__: BuiltFunction | undefined;

/** Undefined outside of such a bundle. */
export const builtFunction: BuiltFunction | undefined =
  typeof __CADRE_FUNCTION__ === 'undefined' ? undefined : __CADRE_FUNCTION__;

/** Names of files in the function's folder. */
export const WORKFLOWS_FILE = 'workflows.js';
export const WORKER_THREADS_FILE = 'agent-threads.js';
export const SHELL_THREAD_FILE = 'shell-thread.js';

/**
 * Key in `globalThis` for a list. While `cadre build lambda` loads a module, `lambdaWorker` adds its
 * configuration to that list.
 */
export const CONFIGURATIONS = Symbol.for('cadre.function-configurations');
