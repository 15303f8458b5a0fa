/**
 * The rules of Claude's prompt cache, which also apply through OpenRouter.
 * Source: https://platform.claude.com/docs/en/build-with-claude/prompt-caching
 */
import { isRecord } from '../../../core/values/json';
import { BadRequest, textOf } from '../request';
import { type Block, type CachePlan, type Fields, listBlocks, listPrefixes } from './prefixes';

type Lifetime = '5m' | '1h';

const BREAKPOINTS_MAXIMUM = 4;
/** Number of blocks that are searched for a cached prefix, starting at a breakpoint. */
const LOOKBACK_BLOCKS = 20;
/** Shorter prefixes are not cached. The first match applies; other models need 512 tokens. */
const MINIMUM_TOKENS: readonly (readonly [RegExp, number])[] = [
  [/haiku-4|opus-4[-.][56]/, 4096],
  [/opus-4[-.]7/, 2048],
  [/-4\b|sonnet-5(?![-.]5)/, 1024],
];

export function planAnthropicCache(body: Fields): CachePlan {
  const blocks = listBlocks(body);
  const lifetimes = listLifetimes(body, blocks);
  if (!lifetimes.some(Boolean)) return { lookups: [], writes: [] };
  const prefixes = listPrefixes(body, blocks, ({ role }) =>
    role === 'tools' || role === 'system' ? [] : [body['tool_choice'], body['thinking']],
  );
  const [, minimum = 512] = MINIMUM_TOKENS.find(([models]) => models.test(textOf(body['model']))) ?? [];
  return {
    lookups: prefixes.filter((_prefix, index) =>
      lifetimes.slice(index, index + LOOKBACK_BLOCKS).some(Boolean),
    ),
    writes: prefixes.flatMap((prefix, index) => {
      const lifetime = lifetimes[index];
      return lifetime === undefined || prefix.tokens < minimum ? [] : [{ ...prefix, lifetime }];
    }),
  };
}

/** Throws BadRequest if Anthropic would refuse the breakpoints of a request. */
export function checkAnthropicBreakpoints(body: Fields): void {
  const lifetimes = listLifetimes(body, listBlocks(body)).filter(Boolean);
  if (lifetimes.length > BREAKPOINTS_MAXIMUM) {
    throw new BadRequest(
      `A maximum of 4 blocks with cache_control may be provided. Found ${lifetimes.length}.`,
    );
  }
  if (lifetimes.join().includes('5m,1h')) {
    throw new BadRequest("A ttl='1h' cache_control block must not come after a ttl='5m' cache_control block");
  }
}

/** Returns the lifetime of each block that is a breakpoint. The option of the request marks only the last block. */
function listLifetimes(body: Fields, blocks: readonly Block[]): (Lifetime | undefined)[] {
  const lifetimes = blocks.map(({ fields }) => readLifetime(fields));
  const automatic = readLifetime(body);
  if (automatic === undefined || blocks.length === 0) return lifetimes;
  if ((lifetimes.at(-1) ?? automatic) !== automatic) {
    throw new BadRequest('The top-level cache_control must have the same ttl as that of the last block');
  }
  return [...lifetimes.slice(0, -1), automatic];
}

function readLifetime({ cache_control: control, type, text }: Fields): Lifetime | undefined {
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
