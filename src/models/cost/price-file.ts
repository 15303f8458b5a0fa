import { CadreError } from '../../core/errors/failures';
import { isRecord, shownJson } from '../../core/values/json';
import { readJsonFile } from '../../util/files/text-file';
import { SERVICE_TIERS } from './service-tier';

/** Prices in US dollars per million tokens, each from 0 to 1,000,000. */
export interface Rates {
  readonly input: number;
  /** Price of input that is read from the provider's cache. Default: as `input`. */
  readonly cachedInput?: number;
  /** Price of input that is written to the provider's cache. Default: `input`, or 1.25 times for Claude and from GPT-5.6 on. */
  readonly cacheWrite?: number;
  /** Price of input that is written to the long cache. Default: twice `input`, or 2.5 times for OpenAI's 12 hours. */
  readonly cacheWrite1h?: number;
  readonly output: number;
}

/** Prices of a model. */
export interface Price extends Rates {
  /** Prices for all tokens of a call with more than `over` input tokens. Default: the same prices. */
  readonly long?: Rates & { readonly over: number };
  /** Fee for one web search, in US dollars. Default: the model's built-in fee, or 0. */
  readonly search?: number;
  /** Prices of service tiers, as multiples of these prices. Default: the model's built-in multiples. */
  readonly tiers?: Readonly<Record<string, number>>;
  /** Context window in tokens. Default: the window that a local server reports, or the built-in one. */
  readonly contextWindow?: number;
}

/** Price list, as in the file that `CADRE_PRICES` names. */
export interface Prices {
  /** Date of the prices, such as `2026-11-22`. Optional. */
  readonly date?: string;
  /** Source of the prices. Optional. */
  readonly source?: string;
  /** Prices by `provider/model`. `provider/*` applies to all other models of a provider. */
  readonly models: Readonly<Record<string, Price>>;
}

/**
 * Reads the prices from `file`, the value of `CADRE_PRICES`. Throws ConfigInvalid with the expected and the
 * actual value.
 */
export function readPrices(file: string): Prices {
  return parsePrices(readJson(file), file);
}

function readJson(file: string): unknown {
  try {
    return readJsonFile(file);
  } catch (cause) {
    const reason = cause instanceof Error ? cause.message : String(cause);
    throw new CadreError(
      'ConfigInvalid',
      `Cannot read the prices of the worker's CADRE_PRICES, ${file}: ${reason}`,
      {
        cause,
      },
    );
  }
}

function parsePrices(value: unknown, file: string): Prices {
  const check = (holds: boolean, field: string, expected: string, got: unknown): void => {
    if (holds) return;
    const problem = `Expected ${field} of the worker's CADRE_PRICES, ${file}, to be ${expected}, got ${shownJson(got)}`;
    throw new CadreError('ConfigInvalid', problem);
  };
  check(isRecord(value) && isRecord(value['models']), 'the prices', 'an object with `models`', value);
  const { date, source, models, ...rest } = value as {
    date?: unknown;
    source?: unknown;
    models: Record<string, unknown>;
  };
  check(Object.keys(rest).length === 0, 'the prices', 'only `date`, `source` and `models`', rest);
  check(source === undefined || typeof source === 'string', '`source`', 'a string', source);
  check(date === undefined || isDay(date), '`date`', 'a day such as "2026-11-22"', date);
  for (const [model, price] of Object.entries(models)) {
    check(MODEL.test(model), 'each name', '`provider/model` or `provider/*`', model);
    checkPrice(price, `\`models["${model}"]\``, check);
  }
  return value as Prices;
}

type Check = (holds: boolean, field: string, expected: string, got: unknown) => void;

const MODEL = /^[a-z][a-zA-Z0-9-]*\/\S+$/;
export const RATES = ['input', 'cachedInput', 'cacheWrite', 'cacheWrite1h', 'output'] as const;
const MAXIMUM_RATE = 1_000_000;

function checkPrice(price: unknown, field: string, check: Check): void {
  check(isRecord(price), field, 'an object with `input` and `output`', price);
  const { long, search, tiers, contextWindow, ...rates } = price as Record<string, unknown>;
  checkRates(rates, field, check);
  check(search === undefined || isRate(search), `\`search\` in ${field}`, 'US dollars per search', search);
  if (tiers !== undefined) checkTiers(tiers, `\`tiers\` in ${field}`, check);
  if (contextWindow !== undefined)
    check(isCount(contextWindow), `\`contextWindow\` in ${field}`, 'a number of tokens', contextWindow);
  if (long === undefined) return;
  check(isRecord(long), `\`long\` in ${field}`, 'an object with `over`, `input` and `output`', long);
  const { over, ...longRates } = long as Record<string, unknown>;
  check(isCount(over), `\`long.over\` in ${field}`, 'a number of tokens', over);
  checkRates(longRates, `\`long\` in ${field}`, check);
}

function checkRates(rates: Record<string, unknown>, field: string, check: Check): void {
  const unknown = Object.keys(rates).filter((name) => !RATES.some((rate) => rate === name));
  check(unknown.length === 0, field, `prices of ${RATES.join(', ')}`, unknown[0]);
  for (const name of RATES) {
    const rate = rates[name];
    const mayBeLeftOut = name !== 'input' && name !== 'output';
    if (rate === undefined && mayBeLeftOut) continue;
    check(
      isRate(rate),
      `\`${name}\` in ${field}`,
      'US dollars per million tokens, from 0 to 1,000,000',
      rate,
    );
  }
}

function checkTiers(tiers: unknown, field: string, check: Check): void {
  const isTier = ([tier, factor]: [string, unknown]): boolean =>
    SERVICE_TIERS.some((known) => known === tier) && isRate(factor);
  const expected = `multiples of the price for ${SERVICE_TIERS.join(', ')}, such as {"flex":0.5}`;
  check(isRecord(tiers) && Object.entries(tiers).every(isTier), field, expected, tiers);
}

function isCount(value: unknown): boolean {
  return Number.isInteger(value) && Number(value) > 0;
}

function isRate(value: unknown): boolean {
  return typeof value === 'number' && value >= 0 && value <= MAXIMUM_RATE;
}

function isDay(value: unknown): boolean {
  return typeof value === 'string' && /^\d{4}-\d\d-\d\d$/.test(value) && !Number.isNaN(Date.parse(value));
}
