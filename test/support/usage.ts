import type { ModelUsage } from '../../src/core/budget/usage';

/** Usage of one call of a model that exists only in tests. */
export const ONE_CALL: ModelUsage = {
  model: 'p/m',
  tokens: 12,
  microUsd: 3,
  calls: 1,
  inputTokens: 10,
  cachedTokens: 0,
  outputTokens: 2,
  unseen: 0,
};
