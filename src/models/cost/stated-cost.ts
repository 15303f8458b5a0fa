/** Reads the cost that OpenRouter states for a call. It includes fees that no table has, such as for a search or a PDF. */
import type { SharedV3ProviderMetadata } from '@ai-sdk/provider';
import { MICRO, type ModelUsage } from '../../core/budget/usage';
import { valueAt } from '../../core/values/json';
import { wholeMicroUsd } from './prices';

/** An answer or an embedding. */
interface Result {
  readonly providerMetadata?: SharedV3ProviderMetadata | undefined;
}

type StatedCost = {
  readonly microUsd: number;
  /** True if it lacks the amount that the user's own key pays to the model's provider. */
  readonly isPartial: boolean;
};

/** Notes the stated cost in a new result of the model `name`. A recorded result without the note keeps its price. */
export function noteStatedCost<Given extends Result>(result: Given, name: string): Given {
  const statedCost = readStatedCost(result, name);
  if (statedCost === undefined) return result;
  const cadre = { ...result.providerMetadata?.['cadre'], statedCost };
  return { ...result, providerMetadata: { ...result.providerMetadata, cadre } };
}

/** Returns `estimate` with the cost that is noted in the result, if there is one. */
export function withStatedCost(estimate: ModelUsage, { providerMetadata }: Result): ModelUsage {
  const stated = providerMetadata?.['cadre']?.['statedCost'] as StatedCost | undefined;
  if (stated === undefined) return estimate;
  if (stated.isPartial) return { ...estimate, microUsd: estimate.microUsd + stated.microUsd };
  const { unpriced: _unpriced, ...priced } = estimate;
  return { ...priced, microUsd: stated.microUsd };
}

/** The last place is that of OpenRouter's own package. */
const USAGE_PATHS = [
  ['usage', 'raw'],
  ['response', 'body', 'usage'],
  ['providerMetadata', 'openrouter', 'usage'],
];

function readStatedCost(result: Result, name: string): StatedCost | undefined {
  const read = (...field: string[]): unknown =>
    USAGE_PATHS.map((path) => valueAt(result, [...path, ...field])).find((value) => value !== undefined);
  const flag = read('is_byok');
  // The flag identifies OpenRouter under another name. The `cost` of other hosts may have another unit.
  if (typeof flag !== 'boolean' && !name.startsWith('openrouter/')) return undefined;
  const cost = toMicroUsd(read('cost'));
  const upstream = toMicroUsd(
    read('cost_details', 'upstream_inference_cost') ?? read('costDetails', 'upstreamInferenceCost'),
  );
  // With the user's own key, `cost` is only OpenRouter's fee. Otherwise it includes the upstream cost.
  const hasOwnKey = typeof flag === 'boolean' ? flag : cost < upstream / 2;
  const microUsd = wholeMicroUsd(hasOwnKey ? cost + upstream : cost);
  if (microUsd === 0 || !Number.isSafeInteger(microUsd)) return undefined;
  return { microUsd, isPartial: hasOwnKey && upstream === 0 };
}

function toMicroUsd(dollars: unknown): number {
  return typeof dollars === 'number' && dollars > 0 ? dollars * MICRO : 0;
}
