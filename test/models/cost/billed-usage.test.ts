import type { LanguageModelV3Usage } from '@ai-sdk/provider';
import { billedUsage } from '../../../src/models/cost/billed-usage';

/** Returns the usage that the AI SDK reads from a chat completion. */
function read(raw: object): LanguageModelV3Usage {
  const { prompt_tokens: input, completion_tokens: output } = raw as Record<string, number>;
  return {
    inputTokens: { total: input, noCache: input, cacheRead: 0, cacheWrite: undefined },
    outputTokens: { total: output, text: output, reasoning: undefined },
    raw: raw as NonNullable<LanguageModelV3Usage['raw']>,
  };
}

const reasoning = (tokens: number): object => ({ completion_tokens_details: { reasoning_tokens: tokens } });

describe('output tokens', () => {
  it.each<[string, object, number]>([
    [
      'include reasoning that only the total has',
      { prompt_tokens: 100, completion_tokens: 10, total_tokens: 410, ...reasoning(300) },
      310,
    ],
    [
      'include what only the total has, if no field names the reasoning',
      { prompt_tokens: 100, completion_tokens: 10, total_tokens: 410 },
      310,
    ],
    [
      'include reasoning that is more than the completion, without a total',
      { prompt_tokens: 100, completion_tokens: 10, ...reasoning(300) },
      310,
    ],
    [
      'count reasoning once that the completion has',
      { prompt_tokens: 100, completion_tokens: 310, total_tokens: 410, ...reasoning(300) },
      310,
    ],
    [
      'do not include other tokens of the total',
      { prompt_tokens: 100, completion_tokens: 10, total_tokens: 900, ...reasoning(0) },
      10,
    ],
  ])('%s', (_title, raw, total) => {
    expect(billedUsage(read(raw)).outputTokens.total).toBe(total);
  });
});

test('input that is written to the cache is counted separately', () => {
  const raw = {
    prompt_tokens: 18_014,
    completion_tokens: 10,
    prompt_tokens_details: { cache_write_tokens: 18_011 },
  };
  expect(billedUsage(read(raw)).inputTokens).toMatchObject({ total: 18_014, cacheWrite: 18_011 });
});

test('usage without the provider’s raw data is unchanged', () => {
  const { raw: _raw, ...usage } = read({ prompt_tokens: 5, completion_tokens: 6 });
  expect(billedUsage(usage)).toBe(usage);
});

test('invalid counts are ignored', () => {
  const raw = { prompt_tokens: 5, completion_tokens: 6, total_tokens: 'many', prompt_tokens_details: null };
  expect(billedUsage(read(raw)).outputTokens.total).toBe(6);
});
