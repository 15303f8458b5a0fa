import type { ModelFacts } from '../../../models/model-facts';
import type { BadRequest, ScriptedRequest, UnpairedTools } from '../request';
import type { BoundThinking } from './bound-thinking';

/** The errors of a provider for faults that all providers refuse, and its other checks. */
export interface ProviderRules {
  /** First part of the model's name in Cadre. */
  readonly name: string;
  readonly retired: (model: string) => BadRequest;
  /** `index` is the position in the request's body. */
  readonly loneSurrogate: (half: 'high' | 'low', index: number, model: string) => BadRequest;
  readonly unpairedTools: (unpaired: UnpairedTools, request: ScriptedRequest) => BadRequest;
  /** Throws BadRequest. `facts` is empty for an unknown model. `betas` come from the header `anthropic-beta`. */
  readonly check: (
    request: ScriptedRequest,
    facts: Partial<ModelFacts>,
    betas: readonly string[],
  ) => BoundThinking;
}

/** Returns true if `supported` is known and does not include `value`. */
export function lacks(supported: readonly unknown[] | undefined, value: unknown): boolean {
  return value !== undefined && supported !== undefined && !supported.includes(value);
}
