import { PromptCache, checkBreakpoints } from '../../src/testing/scripted-model/prompt-cache';

const textOf = (tokens: number): string => 'abc '.repeat(tokens);

describe("Claude's simulated cache", () => {
  const block = (text: string, ttl = '5m'): object => ({
    type: 'text',
    text,
    cache_control: { type: 'ephemeral', ttl },
  });

  it('keeps a prefix for five minutes after its last use', () => {
    const cache = new PromptCache();
    const body = { model: 'claude-sonnet-4-6', system: [block(textOf(2000))] };
    expect([0, 4, 8, 14].map((minute) => cache.use(body, minute * 60_000).read > 0)).toEqual([
      false,
      true,
      true,
      false,
    ]);
  });

  it("ignores a prefix below the model's minimum", () => {
    const body = { model: 'claude-haiku-4-5', system: [block(textOf(2000))] };
    expect(new PromptCache().use(body).written['5m']).toBe(0);
  });

  it.each([
    ['A maximum of 4', ['a', 'b', 'c', 'd', 'e'].map((text) => block(text))],
    ['must not come after', [block('a'), block('b', '1h')]],
    ['empty text', [block('')]],
  ])('refuses invalid breakpoints with "%s"', (message, system) => {
    expect(() => checkBreakpoints({ system })).toThrow(message);
  });
});

describe("OpenAI's simulated cache", () => {
  const MARK = { prompt_cache_breakpoint: { mode: 'explicit' } };
  const EXPLICIT = { prompt_cache_options: { mode: 'explicit' } };
  const user = (text: string): object => ({ role: 'user', content: [{ type: 'input_text', text }] });
  const request = (model: string, mark: object, ...messages: object[]): Record<string, unknown> => ({
    model,
    input: [
      { role: 'developer', content: [{ type: 'input_text', text: textOf(2000), ...mark }] },
      ...messages,
    ],
  });

  it.each([
    ['gpt-6-luna', {}, {}, 0, 3000],
    ['gpt-6-luna', MARK, {}, 2000, 1000],
    ['gpt-6-luna', MARK, EXPLICIT, 2000, 0],
    ['gpt-6-luna', {}, EXPLICIT, 0, 0],
    ['gpt-5.4', {}, {}, 1920, 0],
    ['gpt-4', {}, {}, 0, 0],
  ])(
    '%s with %j and %j reads %i tokens and writes %i for a second question',
    (model, mark, options, ...tokens) => {
      const cache = new PromptCache();
      cache.use({ ...request(model, mark, user('First')), ...options });
      const { read, written } = cache.use({ ...request(model, mark, user(textOf(1000))), ...options });
      expect([read, written['30m'] + written['5m']]).toEqual(
        tokens.map((count) => expect.closeTo(Number(count), -2)),
      );
    },
  );

  it.each([
    [20, 29, true],
    [21, 29, false],
    [1, 30, false],
  ])('after %i more messages and %i minutes, finding the first request is %s', (count, minutes, isFound) => {
    const cache = new PromptCache();
    cache.use(request('gpt-6-luna', {}, user('First')), 0);
    const later = request(
      'gpt-6-luna',
      {},
      user('First'),
      ...Array.from({ length: count }, () => user('More')),
    );
    expect(cache.use(later, minutes * 60_000).read > 0).toBe(isFound);
  });

  it.each([
    ['prompt_cache_breakpoint is not supported', request('gpt-5.5', MARK)],
    ['prompt_cache_options is not supported', { ...request('gpt-4.1', {}), ...EXPLICIT }],
    ["expected '30m' or '12h'", { ...request('gpt-6-luna', {}), prompt_cache_options: { ttl: '1h' } }],
    ["supports only '30m'", { model: 'gpt-6-luna', messages: [], prompt_cache_options: { ttl: '12h' } }],
  ])('refuses invalid fields with "%s"', (message, body) => {
    expect(() => checkBreakpoints(body)).toThrow(message);
  });
});
