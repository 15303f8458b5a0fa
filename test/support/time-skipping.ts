import { cacheFolder } from '../../src/storage/folders';
import type { TestEnvironment } from '../../src/testing/test-environment';
import { startTimeSkippingServer } from '../../src/testing/time-skipping-server';
import { fetchTestServerBinary } from '../../src/workers/local-server';

/**
 * Starts a test server that skips waiting times. All tests in the environment share its clock, so use one
 * environment per test file, and stop it in `afterAll`. Uses the binary in CADRE_TEST_SERVER_BINARY or in the
 * cache.
 */
export async function createTimeSkippingEnvironment(): Promise<TestEnvironment> {
  const path = await fetchTestServerBinary({
    cacheFolder: cacheFolder(),
    say: () => undefined,
    atHand: true,
  });
  return startTimeSkippingServer(path);
}
