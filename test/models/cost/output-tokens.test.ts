// Unit tests of the limit for output tokens: its default, and its value under a budget.
import { join } from 'node:path';
import type { LanguageModelV3, LanguageModelV3CallOptions } from '@ai-sdk/provider';
import type { Charge } from '../../../src/activities/calls/charge';
import { AttemptCalls } from '../../../src/activities/calls/recorded-calls';
import { type AccountOperation, type Limits, exchange, newAccount } from '../../../src/core/budget/account';
import { budgetReached } from '../../../src/core/budget/budget';
import { moreOutputTokens, outputTokensFor } from '../../../src/models/cost/output-tokens';
import { callThrough } from '../observed-call';
import { FileArtifactStore } from '../../../src/storage/artifact-store';
import { TemporaryFolder } from '../../support/temporary-folder';

test.each([
  ['openai/gpt-5-mini', 32_000],
  ['openai/o3', 32_000],
  ['anthropic/claude-sonnet-5-5', 32_000],
  ['google/gemini-4-argon', 32_000],
  ['openrouter/anthropic/claude-opus-5-5', 32_000],
  ['openai/gpt-4o-mini', 4096],
  ['anthropic/claude-3-5-haiku-latest', 4096],
  ['ollama/llama3.2', 4096],
  ['compatible/some-model', 4096],
])('%s may return %i tokens', (model, tokens) => {
  expect(outputTokensFor(model)).toBe(tokens);
});

test('a cut-off answer doubles the limit, up to what every model allows', () => {
  expect([4096, 32_000, 64_000, 100_000].map(moreOutputTokens)).toEqual([8192, 64_000, 64_000, 100_000]);
});

describe('a budget', () => {
  const folder = TemporaryFolder.ofEachTest();

  /** Returns the account of a task. `others`: tokens that other steps have reserved. */
  function openCharge(limits: Limits, others = 0): Charge {
    let state = newAccount('task.test');
    let turn = 0;
    const tell = (operation: AccountOperation): void => {
      const message = { worker: 'w', turn: ++turn, limits, revision: 0, operations: [operation] };
      const [next, { short }] = exchange(state, message, Date.now());
      state = next;
      if (short[0] !== undefined) throw budgetReached(short[0]);
    };
    if (others > 0) {
      tell({ do: 'reserve', id: 'other/1', amount: { tokens: others, microUsd: 0, calls: 1, steps: 0 } });
    }
    return {
      reserve: async (id, { unpriced: _unpriced, ...amount }) =>
        tell({ do: 'reserve', id: `own/${id}`, amount: { ...amount, steps: 0 } }),
      settle: async (id, { tokens, microUsd, calls }) =>
        tell({ do: 'settle', id: `own/${id}`, amount: { tokens, microUsd, calls, steps: 0 } }),
    };
  }

  /** Returns the limit in the request to the model, for an agent that allows 32,000 tokens. */
  async function limitSent(charge: Charge, name = 'ollama/test'): Promise<number | undefined> {
    let sent: LanguageModelV3CallOptions | undefined;
    const model = {
      specificationVersion: 'v3',
      provider: 'test',
      modelId: 'test',
      supportedUrls: {},
      doGenerate: async (options: LanguageModelV3CallOptions) => {
        sent = options;
        return {
          content: [{ type: 'text', text: 'hello' }],
          finishReason: { unified: 'stop', raw: 'stop' },
          usage: { inputTokens: { total: 10 }, outputTokens: { total: 10 } },
          warnings: [],
        };
      },
    } as unknown as LanguageModelV3;
    const ignore = (): void => undefined;
    const { signal } = new AbortController();
    const calls = new AttemptCalls({
      artifacts: new FileArtifactStore(join(folder.path, 'artifacts')),
      action: 'task/run/step/act',
      agent: 'writer',
      signal,
      log: { debug: ignore, info: ignore, warn: ignore, error: ignore },
      charge,
    });
    const prompt = [{ role: 'user' as const, content: [{ type: 'text' as const, text: 'hi' }] }];
    await callThrough(model, name, { prompt }, { calls, outputTokens: 32_000 });
    return sent?.maxOutputTokens;
  }

  it('with enough left does not limit the answer', async () => {
    await expect(limitSent(openCharge({ tokens: 50_000 }))).resolves.toBe(32_000);
  });

  it('with less left limits the answer to that', async () => {
    const limit = await limitSent(openCharge({ tokens: 3000 }));
    expect(limit).toBeGreaterThan(1000);
    expect(limit).toBeLessThan(3000);
  });

  it('in money limits the answer to the tokens that it can pay for', async () => {
    // 10 dollars per million output tokens.
    const limit = await limitSent(openCharge({ microUsd: 50_000 }), 'openai/gpt-5');
    expect(limit).toBeGreaterThan(4000);
    expect(limit).toBeLessThanOrEqual(5000);
  });

  it('with room for fewer than 1,000 tokens rejects the call, with the amount that it needs', async () => {
    await expect(limitSent(openCharge({ tokens: 1500 }))).rejects.toMatchObject({
      type: 'BudgetReached',
      details: { limit: 'tokens', allowed: 1500, asked: expect.any(Number) },
    });
    const failure = await limitSent(openCharge({ tokens: 1500 })).catch((error: unknown) => error);
    expect((failure as { details: { asked: number } }).details.asked).toBeGreaterThan(32_000);
  });

  it('with reservations of others limits the answer to the rest', async () => {
    await expect(limitSent(openCharge({ tokens: 40_000 }, 20_000))).resolves.toBeGreaterThan(4096);
  });

  it('that others have almost fully reserved makes the call wait instead of allowing fewer than 4,096 tokens', async () => {
    // The call fails at once, because only an attempt can wait.
    await expect(limitSent(openCharge({ tokens: 40_000 }, 37_500))).rejects.toMatchObject({
      type: 'BudgetReached',
    });
  });
});
