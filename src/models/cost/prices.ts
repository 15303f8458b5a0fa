/**
 * Calculates the cost of model calls from the built-in prices (`models.json`) and the user's prices
 * (`CADRE_PRICES`). For a model without a price, tokens are counted but money is not.
 */
import { resolve } from 'node:path';
import { type Amount, MICRO, type ModelUsage } from '../../core/budget/usage';
import { baseModel } from '../providers/base-model';
import { takesBreakpoints } from '../providers/cache-breakpoints';
import { type Price, type Prices, RATES, type Rates, readPrices } from './price-file';
import type { ServiceTier } from './service-tier';
import { builtInPrices, modelFacts, undatedName } from '../model-facts';

/** Token usage of a call, as reported by the provider. */
export interface Tokens {
  /** All input tokens, including cached ones. */
  readonly inputTokens: number;
  /** Input tokens that were read from the provider's cache. Default 0. */
  readonly cachedTokens?: number;
  /** Input tokens that were written to the provider's cache. Default 0. */
  readonly cacheWriteTokens?: number;
  /** The part of `cacheWriteTokens` that is in the long cache: 1 hour for Claude, 12 at OpenAI. Default 0. */
  readonly cacheWrite1hTokens?: number;
  /** All output tokens, including reasoning. */
  readonly outputTokens: number;
  /** Web searches with a fee. Default 0. */
  readonly searches?: number;
}

type Environment = Readonly<Record<string, string | undefined>>;

/**
 * Returns the built-in prices, overridden by those in the file `CADRE_PRICES`. Reads the file on each call.
 * `now` selects the built-in prices that apply at that time. Throws ConfigInvalid.
 */
export function loadPrices(environment: Environment = process.env, now: number = Date.now()): Prices {
  const builtIn = builtInPrices(now);
  const file = environment['CADRE_PRICES'];
  if (!file) return builtIn;
  const own = readPrices(resolve(file));
  return { ...builtIn, ...own, models: { ...builtIn.models, ...own.models } };
}

/**
 * Returns the price of `model` (`provider/model`). Looks for the exact name, then for the name without a date
 * at the end, then for `provider/*`, then for the same model at its maker. Returns undefined if there is
 * none. Throws ConfigInvalid.
 */
export function priceOf(model: string, { models }: Prices = loadPrices()): Price | undefined {
  const { name, markup } = baseModel(model);
  const atMaker = listedPrice(name, models);
  const price = listedPrice(model, models) ?? (atMaker && multiply(atMaker, markup));
  return price && takesBreakpoints(model) ? withDefaultRate(price, 'cacheWrite', WRITE_FACTOR) : price;
}

/** Default price of a write to the cache of a model that takes breakpoints, as a multiple of the input price. */
const WRITE_FACTOR = 1.25;

/** Multiples for the tiers that have no listed price. No discount is assumed. */
const UNLISTED_TIERS = { flex: 1, priority: 2, ultrafast: 6 };

/** Returns `price` of `model` in a service tier, with its fee per search. The tier does not change the fee. */
export function priceInTier(model: string, price: Price | undefined, tier: ServiceTier): Price | undefined {
  if (price === undefined) return undefined;
  const facts = modelFacts(model);
  const withFee = { search: facts?.search ?? 0, ...withLongCache(model, price) };
  if (tier === 'standard') return withFee;
  const own = price.tiers?.[tier];
  const factor = own ?? facts?.tiers?.[tier] ?? UNLISTED_TIERS[tier];
  return multiply(withFee, factor, own ?? facts?.cachedTiers?.[tier] ?? factor);
}

/** Default price of a write to OpenAI's 12-hour cache, as a multiple of the input price. */
const OPENAI_LONG_CACHE_FACTOR = 2.5;

function withLongCache(model: string, price: Price): Price {
  if (!/^(?:openai|azure)\//.test(baseModel(model).name)) return price;
  return withDefaultRate(price, 'cacheWrite1h', OPENAI_LONG_CACHE_FACTOR);
}

/** Sets the rate `name` to `factor` times the input price, unless `price` has it. */
function withDefaultRate(price: Price, name: keyof Rates, factor: number): Price {
  const withDefault = <Given extends Rates>(rates: Given): Given => ({
    [name]: factor * rates.input,
    ...rates,
  });
  return { ...withDefault(price), ...(price.long === undefined ? {} : { long: withDefault(price.long) }) };
}

/** Returns `price` with its token rates multiplied. */
function multiply(price: Price, factor: number, cachedFactor = factor): Price {
  if (factor === 1 && cachedFactor === 1) return price;
  const multiplied = <Given extends Rates>(rates: Given): Given => {
    const changed = RATES.flatMap((name) => {
      const rate = rates[name];
      const times = name === 'cachedInput' ? cachedFactor : factor;
      return rate === undefined ? [] : [[name, Number((rate * times).toFixed(6))]];
    });
    return { ...rates, ...Object.fromEntries(changed) };
  };
  return { ...multiplied(price), ...(price.long === undefined ? {} : { long: multiplied(price.long) }) };
}

function listedPrice(model: string, models: Prices['models']): Price | undefined {
  const provider = model.slice(0, model.indexOf('/'));
  const names = [model, undatedName(model), `${provider}/*`];
  const name = names.find((one) => Object.hasOwn(models, one));
  return name === undefined ? undefined : models[name];
}

/**
 * Returns the usage and cost of one call of `model`. Without a price, the cost is 0 and marked as `unpriced`.
 */
export function usageOf(model: string, tokens: Tokens, price: Price | undefined): ModelUsage {
  const { inputTokens, cachedTokens = 0, outputTokens } = tokens;
  return {
    model,
    tokens: inputTokens + outputTokens,
    microUsd: price === undefined ? 0 : microUsdOf(tokens, price),
    calls: 1,
    inputTokens,
    cachedTokens,
    outputTokens,
    unseen: 0,
    ...(price === undefined ? { unpriced: true } : {}),
  };
}

/**
 * Returns the maximum cost of a call with up to this number of tokens, whether or not its input is cached.
 * `forAnHour`: true if the call may write to the long cache.
 */
export function reserveFor(
  {
    inputTokens,
    outputTokens,
    searches = 0,
    forAnHour = false,
  }: Pick<Tokens, 'inputTokens' | 'outputTokens' | 'searches'> & { readonly forAnHour?: boolean },
  price: Price | undefined,
): Amount {
  const costs = price === undefined ? [] : [price, ...(price.long === undefined ? [] : [price.long])];
  const most = costs.map((rates) => dearest(rates, forAnHour) * inputTokens + rates.output * outputTokens);
  const microUsd = wholeMicroUsd(Math.max(0, ...most) + feesOf(searches, price));
  return { tokens: inputTokens + outputTokens, microUsd, calls: 1 };
}

/** Returns the highest price of one output token in millionths of a US dollar, or 0 without a price. */
export function dearestOutput(price: Price | undefined): number {
  return Math.max(price?.output ?? 0, price?.long?.output ?? 0);
}

/** Default price of a write to the one-hour cache, as a multiple of the input price. */
const HOUR_FACTOR = 2;

function microUsdOf(tokens: Tokens, price: Price): number {
  const {
    inputTokens,
    cachedTokens = 0,
    cacheWriteTokens = 0,
    cacheWrite1hTokens = 0,
    outputTokens,
    searches = 0,
  } = tokens;
  const { long } = price;
  const {
    input,
    cachedInput = input,
    cacheWrite = input,
    cacheWrite1h = HOUR_FACTOR * input,
    output,
  } = long !== undefined && inputTokens > long.over ? long : price;
  const fresh = Math.max(0, inputTokens - cachedTokens - cacheWriteTokens);
  const writes = (cacheWriteTokens - cacheWrite1hTokens) * cacheWrite + cacheWrite1hTokens * cacheWrite1h;
  // US dollars per million tokens equal micro-dollars per token, so no conversion is needed.
  const forTokens = fresh * input + cachedTokens * cachedInput + writes + outputTokens * output;
  return wholeMicroUsd(forTokens + feesOf(searches, price));
}

function feesOf(searches: number, price: Price | undefined): number {
  return searches * (price?.search ?? 0) * MICRO;
}

/** Rounds up to whole micro-dollars, after removing floating-point errors. */
export function wholeMicroUsd(microUsd: number): number {
  return Math.ceil(Number(microUsd.toFixed(6)));
}

function dearest(rates: Rates, forAnHour: boolean): number {
  const { input, cachedInput = input, cacheWrite = input, cacheWrite1h = HOUR_FACTOR * input } = rates;
  return Math.max(input, cachedInput, cacheWrite, forAnHour ? cacheWrite1h : 0);
}
