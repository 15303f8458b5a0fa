/** Simulates the prompt caches of Anthropic and OpenAI. The files in `cache/` have the rules of each provider. */
import { checkAnthropicBreakpoints, planAnthropicCache } from './cache/anthropic-cache';
import { checkOpenaiBreakpoints, isOpenaiModel, planOpenaiCache } from './cache/openai-cache';
import { type CachePlan, type Fields, LIFETIME_MINUTES, type Lifetime } from './cache/prefixes';

/** Input tokens of a request that were read from the cache or written to it. */
export interface CacheUsage {
  readonly read: number;
  /** Only writes with a surcharge are counted. */
  readonly written: Readonly<Record<Lifetime, number>>;
}

export const NO_CACHE: CacheUsage = { read: 0, written: { '5m': 0, '30m': 0, '1h': 0, '12h': 0 } };

export class PromptCache {
  private readonly entries = new Map<string, { readonly lifetime: Lifetime; readonly usedAt: number }>();

  /**
   * Reads the longest cached prefix of a request, and writes the prefixes of its breakpoints. `body` is a request to
   * Anthropic's Messages API, or to OpenAI's Responses or Chat Completions API. Its model selects the rules.
   */
  use(body: Fields, now: number = Date.now()): CacheUsage {
    const { lookups, writes, hasFreeWrites } = planCache(body);
    const hit = lookups.findLast(({ hash }) => this.refresh(hash, now));
    const read = hit?.tokens ?? 0;
    const written = { ...NO_CACHE.written };
    let covered = read;
    for (const { hash, tokens, lifetime } of writes) {
      if (!this.refresh(hash, now)) this.entries.set(hash, { lifetime, usedAt: now });
      if (!hasFreeWrites) written[lifetime] += Math.max(0, tokens - covered);
      covered = Math.max(covered, tokens);
    }
    return { read, written };
  }

  /** Restarts the lifetime of an entry. Returns false if it is missing or has expired. */
  private refresh(hash: string, now: number): boolean {
    const entry = this.entries.get(hash);
    if (entry === undefined || now - entry.usedAt >= LIFETIME_MINUTES[entry.lifetime] * 60_000) return false;
    this.entries.set(hash, { ...entry, usedAt: now });
    return true;
  }
}

/** Throws BadRequest if the maker of the model would refuse the cache fields of a request. */
export function checkBreakpoints(body: Fields): void {
  if (isOpenaiModel(body)) checkOpenaiBreakpoints(body);
  else checkAnthropicBreakpoints(body);
}

function planCache(body: Fields): CachePlan {
  return isOpenaiModel(body) ? planOpenaiCache(body) : planAnthropicCache(body);
}
