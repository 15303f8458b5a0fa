/** Simulates Anthropic's prompt cache, which stores the prefixes of a prompt that end at a breakpoint. */
import { createHash } from 'node:crypto';
import { isRecord } from '../../core/values/json';
import { filesIn, inputTokensOf } from './files';
import { BadRequest, listOf, textOf } from './request';

type Fields = Readonly<Record<string, unknown>>;

/** Input tokens of a request that were read from the cache or written to it. */
export interface CacheUsage {
  readonly read: number;
  readonly written: Readonly<Record<Lifetime, number>>;
}

export const NO_CACHE: CacheUsage = { read: 0, written: { '5m': 0, '1h': 0 } };

const LIFETIME_MILLISECONDS = { '5m': 300_000, '1h': 3_600_000 } as const;
type Lifetime = keyof typeof LIFETIME_MILLISECONDS;

const BREAKPOINTS_MAXIMUM = 4;
/** Number of blocks that are searched for a cached prefix, starting at a breakpoint. */
const LOOKBACK_BLOCKS = 20;
/** Shorter prefixes are not cached. The first match applies; other models need 512 tokens. */
const MINIMUM_TOKENS: readonly (readonly [RegExp, number])[] = [
  [/haiku-4|opus-4-[56]/, 4096],
  [/opus-4-7/, 2048],
  [/-4\b|sonnet-5(?!-5)/, 1024],
];

/** The prompt up to the end of a block. */
interface Prefix {
  readonly hash: string;
  readonly tokens: number;
  /** Present if the block is a breakpoint. */
  readonly lifetime: Lifetime | undefined;
}

export class PromptCache {
  private readonly entries = new Map<string, { readonly lifetime: Lifetime; readonly usedAt: number }>();

  /** Reads the longest cached prefix of a request, and writes the prefixes of its breakpoints. */
  use(body: Fields, now: number = Date.now()): CacheUsage {
    const prefixes = prefixesOf(body);
    const hit = prefixes.findLast(({ hash }, index) => {
      const entry = this.entries.get(hash);
      const isFresh = entry !== undefined && now - entry.usedAt < LIFETIME_MILLISECONDS[entry.lifetime];
      return isFresh && prefixes.slice(index, index + LOOKBACK_BLOCKS).some(({ lifetime }) => lifetime);
    });
    const found = hit && this.entries.get(hit.hash);
    if (hit && found) this.entries.set(hit.hash, { ...found, usedAt: now });
    const [, minimum = 512] = MINIMUM_TOKENS.find(([models]) => models.test(textOf(body['model']))) ?? [];
    const read = hit?.tokens ?? 0;
    const written = { '5m': 0, '1h': 0 };
    let covered = read;
    for (const { hash, tokens, lifetime } of prefixes) {
      if (lifetime === undefined || tokens < minimum) continue;
      this.entries.set(hash, { lifetime, usedAt: now });
      written[lifetime] += Math.max(0, tokens - covered);
      covered = Math.max(covered, tokens);
    }
    return { read, written };
  }
}

/** Throws BadRequest if Anthropic would refuse the breakpoints of a request. */
export function checkBreakpoints(body: Fields): void {
  const lifetimes = blocksOf(body).flatMap(({ block }) => lifetimeOf(block) ?? []);
  if (lifetimes.length > BREAKPOINTS_MAXIMUM) {
    throw new BadRequest(
      `A maximum of 4 blocks with cache_control may be provided. Found ${lifetimes.length}.`,
    );
  }
  if (lifetimes.join().includes('5m,1h')) {
    throw new BadRequest("A ttl='1h' cache_control block must not come after a ttl='5m' cache_control block");
  }
}

function prefixesOf(body: Fields): Prefix[] {
  const hash = createHash('sha256').update(textOf(body['model']));
  let tokens = 0;
  return blocksOf(body).map(({ block, scope }) => {
    const { cache_control: _control, ...content } = block;
    const json = JSON.stringify(content);
    const { files = [] } = filesIn([block, ...listOf(block['content'])]);
    // Rounded down, so that the blocks never add up to more than the whole request.
    tokens += inputTokensOf(Buffer.byteLength(json), files) - 1;
    hash.update(scope).update(json);
    return { hash: hash.copy().digest('hex'), tokens, lifetime: lifetimeOf(block) };
  });
}

/** Returns the blocks in the order of the cache. A block matches only if its `scope` is also the same. */
function blocksOf(body: Fields): { readonly block: Fields; readonly scope: string }[] {
  const scoped = (content: unknown, ...scope: unknown[]): { block: Fields; scope: string }[] =>
    (typeof content === 'string' ? [{ type: 'text', text: content }] : listOf(content).filter(isRecord)).map(
      (block) => ({ block, scope: JSON.stringify(scope) }),
    );
  const blocks = [
    ...scoped(body['tools'], 'tools'),
    ...scoped(body['system'], 'system'),
    ...listOf(body['messages'])
      .filter(isRecord)
      .flatMap(({ role, content }) => scoped(content, role, body['tool_choice'], body['thinking'])),
  ];
  // The option of the request sets a breakpoint on the last block.
  const last = blocks.at(-1);
  if (last !== undefined) last.block = { cache_control: body['cache_control'], ...last.block };
  return blocks;
}

function lifetimeOf({ cache_control: control, type, text }: Fields): Lifetime | undefined {
  if (control === undefined || control === null) return undefined;
  const { type: kind, ttl = '5m' } = isRecord(control) ? control : {};
  if (kind !== 'ephemeral' || (ttl !== '5m' && ttl !== '1h')) {
    throw new BadRequest("cache_control: expected the type 'ephemeral' and a ttl of '5m' or '1h'");
  }
  if (type === 'thinking' || text === '') {
    throw new BadRequest('cache_control cannot be set for thinking blocks or empty text blocks');
  }
  return ttl;
}
