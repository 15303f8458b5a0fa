/** Finds the other models that a provider runs within one call: Anthropic's advisor, and fallbacks on the server. */
import type { LanguageModelV3CallOptions, LanguageModelV3GenerateResult } from '@ai-sdk/provider';
import { valueAt } from '../../core/values/json';
import { undatedName } from '../model-facts';
import { priceOf } from './prices';
import { baseModel } from '../providers/base-model';
import type { BilledUsage } from './billed-usage';
import type { Price } from './price-file';

type Request = Pick<LanguageModelV3CallOptions, 'tools' | 'providerOptions'>;
type Answer = Pick<LanguageModelV3GenerateResult, 'usage' | 'providerMetadata'>;

export interface ListedModel {
  /** The `provider/model` that is charged. */
  readonly name: string;
  /** Its price in the standard tier, if that is known. */
  readonly listed: Price | undefined;
}

export interface Advisor extends ListedModel {
  /** The tool's limit of consultations, or 1 without a limit. */
  readonly uses: number;
  /** True if the advisor may write to the one-hour cache. */
  readonly forAnHour: boolean;
}

/** The tokens of one model in a call. */
export interface CallPart extends ListedModel {
  readonly usage: BilledUsage;
}

export function listAdvisors(own: ListedModel, { tools = [] }: Request): Advisor[] {
  return tools.flatMap((tool) => {
    if (tool.type !== 'provider' || !tool.id.startsWith('anthropic.advisor_')) return [];
    const { model, maxUses, caching } = tool.args;
    const uses = typeof maxUses === 'number' && maxUses >= 0 ? Math.ceil(maxUses) : 1;
    return [{ ...findClaude(own, model), uses, forAnHour: valueAt(caching, ['ttl']) === '1h' }];
  });
}

/** Returns the models that the request allows to answer in place of `own`. */
export function listFallbacks(own: ListedModel, request: Request): ListedModel[] {
  const isClaude = /anthropic|claude/.test(own.name);
  const ofAnthropic = isClaude ? asList(request.providerOptions?.['anthropic']?.['fallbacks']) : [];
  return [
    ...ofAnthropic.map((fallback) => findClaude(own, valueAt(fallback, ['model']))),
    // The gateway reports the cost of a model without a price, so a budget need not refuse that model.
    ...listGatewayFallbacks(own, request).filter(({ listed }) => listed !== undefined),
  ];
}

/** Returns true if the gateway has used another model than `own`, or was allowed to. */
export function mayBeRerouted(own: ListedModel, request: Request, answer: Answer): boolean {
  return findServingModel(own, answer) !== own || listGatewayFallbacks(own, request).length > 0;
}

/** Splits an answer's tokens by model. `answering` ends with the model that gave the answer. */
export function splitUsage(
  own: ListedModel,
  answer: Answer,
): { answering: CallPart[]; advising: CallPart[] } {
  const iterations = Object.values(answer.providerMetadata ?? {})
    .map((fields) => asList(valueAt(fields, ['iterations'])))
    .find((list) => list.length > 0);
  const listParts = (...types: readonly unknown[]): CallPart[] =>
    (iterations ?? []).filter((one) => types.includes(valueAt(one, ['type']))).map((one) => toPart(own, one));
  const advising = listParts('advisor_message');
  // Without a fallback, the answer's usage is the sum of all iterations except the advisor's.
  if (listParts('fallback_message').length === 0)
    return { answering: [{ ...findServingModel(own, answer), usage: answer.usage }], advising };
  // A model that declines before its first token is not billed.
  const tries = listParts('compaction', 'message', 'fallback_message');
  const answering = tries.filter((part) => part === tries.at(-1) || part.usage.outputTokens.total !== 0);
  return { answering, advising };
}

function toPart(own: ListedModel, iteration: unknown): CallPart {
  const count = (field: string): number => Number(valueAt(iteration, [field]) ?? 0);
  const noCache = count('inputTokens');
  const cacheRead = count('cacheReadInputTokens');
  const cacheWrite = count('cacheCreationInputTokens');
  const usage: BilledUsage = {
    inputTokens: { total: noCache + cacheRead + cacheWrite, noCache, cacheRead, cacheWrite },
    outputTokens: { total: count('outputTokens'), text: undefined, reasoning: undefined },
  };
  return { ...findClaude(own, valueAt(iteration, ['model'])), usage };
}

function listGatewayFallbacks(own: ListedModel, { providerOptions }: Request): ListedModel[] {
  if (!own.name.startsWith('gateway/')) return [];
  return asList(providerOptions?.['gateway']?.['models']).map((id) => findModel(own, id));
}

function findServingModel(own: ListedModel, { providerMetadata }: Answer): ListedModel {
  const routing = valueAt(providerMetadata, ['gateway', 'routing']);
  const served = asList(valueAt(routing, ['modelAttempts'])).find(
    (one) => valueAt(one, ['success']) === true,
  );
  return findModel(own, valueAt(served ?? routing, ['canonicalSlug']));
}

/** Returns Anthropic's model `id` on the host of `own`. The default is its price at Anthropic. */
function findClaude(own: ListedModel, id: unknown): ListedModel {
  const model = findModel(own, id);
  return model === own ? own : { ...model, listed: model.listed ?? priceOf(`anthropic/${String(id)}`) };
}

/** Returns the model `id` at the provider of `own`. Returns `own` if `id` is absent or names the same model. */
function findModel(own: ListedModel, id: unknown): ListedModel {
  if (typeof id !== 'string') return own;
  const name = `${own.name.slice(0, own.name.indexOf('/'))}/${id}`;
  const isOwn = undatedName(baseModel(name).name) === undatedName(baseModel(own.name).name);
  return isOwn ? own : { name, listed: priceOf(name) };
}

function asList(value: unknown): readonly unknown[] {
  return Array.isArray(value) ? value : [];
}
