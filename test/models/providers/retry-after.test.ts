import { modelFailure } from '../../../src/models/call/model-failure';
import { retryHeader } from '../../../src/models/providers/retry-after';
import { outcomeOf } from '../../../src/core/errors/outcome';

const NOW = Date.parse('2026-12-21T05:00:00Z');
const waitIn = (error: object): number | undefined => {
  const wait = retryHeader(error, NOW)['retry-after-ms'];
  return wait === undefined ? undefined : Number(wait);
};
const google = {
  error: {
    code: 429,
    details: [{ '@type': 'type.googleapis.com/google.rpc.RetryInfo', retryDelay: '34.07s' }],
  },
};

describe('the requested wait', () => {
  it.each<[string, object, number]>([
    ['Google’s RetryInfo', { responseBody: JSON.stringify(google) }, 34_070],
    [
      'OpenAI’s message',
      { message: 'Rate limit reached. Please try again in 1m2.5s. Visit the site.' },
      62_500,
    ],
    ['a short one', { message: 'Please try again in 250ms.' }, 250],
    ['Azure’s message', { message: 'Please retry after 20 seconds.' }, 20_000],
    [
      'the reset of a used-up limit',
      {
        responseHeaders: {
          'x-ratelimit-remaining-requests': '0',
          'x-ratelimit-reset-requests': '8.64s',
          'x-ratelimit-remaining-tokens': '900',
          'x-ratelimit-reset-tokens': '6m0s',
        },
      },
      8640,
    ],
    [
      'a date',
      {
        responseHeaders: {
          'anthropic-ratelimit-requests-remaining': '0',
          'anthropic-ratelimit-requests-reset': '2026-12-21T05:00:30Z',
        },
      },
      30_000,
    ],
    [
      'ms since 1970',
      { responseHeaders: { 'X-RateLimit-Remaining': '0', 'X-RateLimit-Reset': String(NOW + 5000) } },
      5000,
    ],
    [
      'seconds since 1970',
      { responseHeaders: { 'x-ratelimit-remaining': '0', 'x-ratelimit-reset': String(NOW / 1000 + 7) } },
      7000,
    ],
  ])('is read from %s', (_where, error, wait) => {
    expect(waitIn(error)).toBe(wait);
  });

  it.each([
    ['no word of it', { message: 'Too many requests' }],
    [
      'the reset of a limit that is not used up',
      { responseHeaders: { 'x-ratelimit-remaining': '3', 'x-ratelimit-reset': '9' } },
    ],
    [
      'a reset that is over',
      { responseHeaders: { 'x-ratelimit-remaining': '0', 'x-ratelimit-reset': '2020-01-01T00:00:00Z' } },
    ],
  ])('is not read from %s', (_what, error) => {
    expect(waitIn(error)).toBeUndefined();
  });
});

test("is part of a model's failure, and Retry-After has priority", () => {
  const error = { message: 'Please try again in 20s.', statusCode: 429, responseHeaders: {} };
  const outcome = (failure: unknown): unknown => outcomeOf((failure as { cause: unknown }).cause, NOW);
  expect(outcome(modelFailure(error, 'openai/gpt-5'))).toEqual({ paced: 20_000 });
  const both = { ...error, responseHeaders: { 'retry-after': '3' } };
  expect(outcome(modelFailure(both, 'openai/gpt-5'))).toEqual({ paced: 3000 });
});
