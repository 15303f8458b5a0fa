import { MockActivityEnvironment } from '@temporalio/testing';
import { retryOnlyOutages } from '../../src/activities/retry-only-outages';
import { CadreError } from '../../src/core/errors/failures';

afterEach(() => jest.restoreAllMocks());

test.each([
  [5, 20_000, false],
  [6, 20_000, true],
  [50, 10, false],
])('an outage in attempt %d that took %d ms is final: %s', async (attempt, ms, nonRetryable) => {
  const clock = jest.spyOn(performance, 'now').mockReturnValue(0);
  const request = (): Promise<never> => {
    clock.mockReturnValue(ms);
    return Promise.reject(new CadreError('ArtifactsUnavailable', 'The bucket is down'));
  };
  const failing = new MockActivityEnvironment({ attempt }).run(() => retryOnlyOutages(3, request, 120_000));
  await expect(failing).rejects.toMatchObject({ nonRetryable });
});
