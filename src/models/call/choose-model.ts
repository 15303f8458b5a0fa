/** Chooses the model of an agent's list that gets a call, and decides when the next one takes over. */
import type { LanguageModelV3CallOptions, LanguageModelV3GenerateResult } from '@ai-sdk/provider';
import { isRefusal } from '../../core/breaker/refusal';
import { failureInfo } from '../../core/errors/failure-info';
import { isCadreError } from '../../core/errors/failures';
import { omitUndefined } from '../../core/values/omit-undefined';
import { exceedsRateLimit, isAccountTrouble } from '../../core/errors/outcome';
import { forProviderOf, providerOf } from '../../storage/transcript/reasoning';
import { isOverflow } from './context-overflow';
import type { Candidate } from '../loop/conversation-options';
import { modelName } from '../providers/model-object';
import { withReasoningOption } from '../providers/reasoning-effort';

type Answer = LanguageModelV3GenerateResult;

/** Time in ms after which the first model is tried again. Each change of the model loses its cache. */
const FALLBACK_KEPT = 60_000;

export interface Choice extends Candidate {
  /** Position in the agent's list. */
  readonly index: number;
  readonly name: string;
  /** True if the list has no other model. */
  readonly isOnly: boolean;
}

/** The order in which models are asked. A conversation shares it with its summaries. */
export class ModelOrder {
  private preferred = { index: 0, until: 0 };

  list(candidates: readonly Candidate[]): Choice[] {
    const isOnly = candidates.length === 1;
    const choices = candidates.map((one, index) => ({ ...one, index, name: modelName(one.model), isOnly }));
    const start = performance.now() < this.preferred.until ? this.preferred.index : 0;
    return [...choices.slice(start), ...choices.slice(0, start)];
  }

  /** Lets a model that has taken over answer the next calls too. */
  prefer({ index }: Choice): void {
    this.preferred = { index, until: performance.now() + FALLBACK_KEPT };
  }
}

/** Returns true if the provider, its breaker or the account has caused the error, so another model may answer. */
export function isDown(error: unknown): boolean {
  if (!isCadreError(error)) return false;
  if (error.type === 'ModelRefused') return isAccountTrouble(error) || exceedsRateLimit(error.message);
  return error.type === 'ModelUnavailable' || isRefusal(error);
}

/** Returns true if a fallback lacks its key or its price, or refuses the request. An outage must not fail a step for that. */
export function isUnusable({ index }: Choice, error: unknown): boolean {
  const types: readonly string[] = ['ModelKeyMissing', 'ModelRefused', 'ModelUnknown', 'PriceUnknown'];
  return index > 0 && types.includes(failureInfo(error).type) && !isOverflow(error);
}

/** Returns the error of a call that no model has answered. A retry may help sooner than a breaker, and that sooner than new credit. */
export function pickError(errors: readonly unknown[]): unknown {
  const typed = errors.filter(isCadreError);
  return typed.find(({ type }) => type === 'ModelUnavailable') ?? typed.find(isRefusal) ?? errors[0];
}

/** Returns the request for the chosen model: with its options, and without parts that only other providers accept. */
export function adaptRequest(choice: Choice, given: LanguageModelV3CallOptions): LanguageModelV3CallOptions {
  const { providerOptions: ofFirst, ...rest } = given;
  const request: LanguageModelV3CallOptions = {
    ...rest,
    prompt: forProviderOf(choice.name, given.prompt),
    ...omitUndefined({ providerOptions: choice.index === 0 ? ofFirst : choice.providerOptions }),
  };
  return typeof choice.model === 'string' ? withReasoningOption(request, choice.model) : request;
}

/** Notes the provider in the parts that another one must not get as they are, and why it replaced another model. */
export function withOrigin(answer: Answer, model: string, because: unknown): Answer {
  const content = answer.content.map((part) => {
    if (part.type === 'text' && part.providerMetadata === undefined) return part;
    const cadre = { ...part.providerMetadata?.['cadre'], by: providerOf(model) };
    return { ...part, providerMetadata: { ...part.providerMetadata, cadre } };
  });
  if (because === undefined) return { ...answer, content };
  const fellBack = `${model} answered instead: ${failureInfo(because).message}`;
  const cadre = { ...answer.providerMetadata?.['cadre'], fellBack };
  return { ...answer, content, providerMetadata: { ...answer.providerMetadata, cadre } };
}
