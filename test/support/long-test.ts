// oxlint-disable jest/no-standalone-expect -- the rule takes `expect.getState` for an assertion
/** True if the running file belongs to the long suite. Such a file may import a test file of CI, to run all its tests. */
export const IS_LONG = expect.getState().testPath?.endsWith('.long.test.ts') === true;

const omitted: jest.It = new Proxy(test, { get: () => omitted, apply: () => omitted });

/** A test that CI leaves out. Its file needs a `*.long.test.ts` that imports it. */
export const longTest = IS_LONG ? test : omitted;
