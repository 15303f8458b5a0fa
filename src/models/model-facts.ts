/** Reads the table of facts about models, `models.json`, which `npm run update-prices` generates. */
import type { Price, Prices } from './cost/price-file';
import table from './models.json';
import { type Cloud, baseModel, cloudOf } from './providers/base-model';
import type { ReasoningEffort } from './providers/reasoning-effort';

/** Facts about a model. A field is absent if its value is unknown. */
export interface ModelFacts {
  /** The maker's price before the first day of `pricesFrom`. */
  readonly price: Price;
  /** Announced prices, by the first day (UTC) on which they apply, in ascending order. */
  readonly pricesFrom?: Readonly<Record<string, Price>>;
  /** Fee for one web search, in US dollars. */
  readonly search?: number;
  /** True if all searches of a call cost one fee together. */
  readonly searchPerCall?: boolean;
  /** Prices of service tiers, as multiples of the standard price. */
  readonly tiers?: Readonly<Record<string, number>>;
  /** Multiples for cached input, if they differ from `tiers`. */
  readonly cachedTiers?: Readonly<Record<string, number>>;
  /** Maximum number of input tokens. */
  readonly contextWindow?: number;
  /**
   * Supported efforts, from the lowest. Empty if the model takes no effort. For Claude, `none` means that thinking
   * can be disabled, which is also true of the models that take no effort.
   */
  readonly efforts?: readonly ReasoningEffort[];
  /** True if Claude has the thinking type `between_tools` in place of `disabled`. */
  readonly thinksBetweenTools?: boolean;
  /** Supported inputs other than text. */
  readonly inputs?: readonly ('image' | 'pdf' | 'audio' | 'video')[];
  /** Day on which the provider shuts the model down, such as `2026-12-11`. Each cloud has its own day. */
  readonly retires?: string;
}

interface Row extends ModelFacts {
  readonly retiresOn?: Readonly<Partial<Record<Cloud, string>>>;
}

const ROWS = table.models as Readonly<Record<string, Row>>;

/** Returns the facts of `name` (`provider/model`), also on a host or with a date. Returns undefined if it is unknown. */
export function modelFacts(name: string): ModelFacts | undefined {
  const base = baseModel(name).name;
  const listed = [base, undatedName(base)].find((one) => Object.hasOwn(ROWS, one));
  const row = listed === undefined ? undefined : ROWS[listed];
  if (row === undefined) return undefined;
  const { retires: atMaker, retiresOn, ...facts } = row;
  const cloud = cloudOf(name);
  const retires = cloud === undefined ? atMaker : retiresOn?.[cloud];
  return retires === undefined ? facts : { ...facts, retires };
}

const DAY = 24 * 60 * 60 * 1000;
let latest: { readonly day: number; readonly prices: Prices } | undefined;

/** Returns the built-in prices that apply at the time `now`. They change only at midnight (UTC). */
export function builtInPrices(now: number): Prices {
  const day = Math.floor(now / DAY);
  if (latest?.day !== day) latest = { day, prices: selectPrices(now) };
  return latest.prices;
}

function selectPrices(now: number): Prices {
  const prices = Object.entries(ROWS).map(([name, { price, pricesFrom = {} }]): [string, Price] => {
    const begun = Object.entries(pricesFrom).filter(([day]) => Date.parse(day) <= now);
    return [name, begun.at(-1)?.[1] ?? price];
  });
  return { date: table.date, source: table.source, models: Object.fromEntries(prices) };
}

/** Returns `name` without a version suffix such as `-2026-11-22`, `-20261122` or `-latest`. */
export function undatedName(name: string): string {
  return name.replace(/-(?:\d{4}-\d\d-\d\d|\d{8}|latest)$/, '');
}
