import type { PresentTerm } from './election/leader-worker';

/** The parts of a worker that `TestCadre` controls. They are no options, so that no program can set them. */
export interface TestHooks {
  readonly present: PresentTerm;
  /** True if the server skips waiting times. */
  readonly skipsTime: boolean;
}

/** Indexed by the options of the worker. */
export const testHooks: WeakMap<object, TestHooks> = new WeakMap();
