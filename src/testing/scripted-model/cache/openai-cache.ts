/**
 * The rules of OpenAI's prompt cache, which also apply through OpenRouter.
 * Source: https://developers.openai.com/api/docs/guides/prompt-caching
 */
import { isRecord, valueAt } from '../../../core/values/json';
import { BadRequest, textOf } from '../request';
import { type Block, type CachePlan, type Fields, type Lifetime, listBlocks, listPrefixes } from './prefixes';

const MODELS = /^(?:openai\/)?(?:gpt-(?!oss)|o\d)/;
const WITHOUT_CACHE = /gpt-(?:3|4(?![o.]))/;
/** Models before GPT-5.6. They have no breakpoints, and their writes are free. */
const EARLIER_MODELS = /^(?:openai\/)?(?:o\d|gpt-(?:[34]|5(?!\.(?:[6-9]|\d\d))))/;

const MINIMUM_TOKENS = 1024;
const WRITES_MAXIMUM = 4;
/** Number of earlier messages whose ends are searched in the implicit mode. */
const LOOKBACK_MESSAGES = 20;
/** The first and the latest explicit breakpoints are searched. */
const SEARCHED_BREAKPOINTS = { first: 2, latest: 50 } as const;
/** Earlier models cache multiples of this number of tokens. */
const INTERVAL_TOKENS = 128;

export function isOpenaiModel({ model }: Fields): boolean {
  return MODELS.test(textOf(model));
}

export function planOpenaiCache(body: Fields): CachePlan {
  const model = textOf(body['model']);
  if (WITHOUT_CACHE.test(model)) return { lookups: [], writes: [] };
  const blocks = listBlocks(body);
  // These settings are part of the hidden text before the instructions.
  const settings = ['text', 'response_format', 'reasoning', 'reasoning_effort', 'prompt_cache_key'];
  const prefixes = listPrefixes(body, blocks, (block) =>
    block === blocks[0] ? settings.map((name) => body[name]) : [],
  )
    .map((prefix, index) => ({
      ...prefix,
      index,
      breakpoint: blocks[index]?.fields['prompt_cache_breakpoint'],
    }))
    .filter(({ tokens }) => tokens >= MINIMUM_TOKENS);
  if (EARLIER_MODELS.test(model)) {
    // Only whole blocks match here. The real cache also finds the common start of two texts.
    const lookups = prefixes.map(({ hash, tokens }) => ({
      hash,
      tokens: tokens - (tokens % INTERVAL_TOKENS),
    }));
    return { lookups, writes: lookups.map((one) => ({ ...one, lifetime: '5m' })), hasFreeWrites: true };
  }
  const options = body['prompt_cache_options'];
  const isImplicit = valueAt(options, ['mode']) !== 'explicit';
  const explicit = prefixes.filter(({ breakpoint }) => breakpoint !== undefined);
  const eligible = prefixes.filter(({ index }) => isImplicit && endsEligibleMessage(blocks, index));
  const searched = new Set([
    ...explicit.slice(0, SEARCHED_BREAKPOINTS.first),
    ...explicit.slice(-SEARCHED_BREAKPOINTS.latest),
    ...eligible.slice(-1 - LOOKBACK_MESSAGES),
    ...eligible.filter(({ index }) => blocks[index]?.role === 'system'),
  ]);
  const written = new Set([...explicit.slice(Number(isImplicit) - WRITES_MAXIMUM), ...eligible.slice(-1)]);
  return {
    lookups: prefixes.filter((prefix) => searched.has(prefix)),
    writes: prefixes
      .filter((prefix) => written.has(prefix))
      .map((prefix) => ({ ...prefix, lifetime: readTtl(prefix.breakpoint) ?? readTtl(options) ?? '30m' })),
  };
}

/** Throws BadRequest if OpenAI would refuse the cache fields of a request. */
export function checkOpenaiBreakpoints(body: Fields): void {
  const { model, prompt_cache_options: options, prompt_cache_retention: retention } = body;
  const marked = listBlocks(body).filter(({ fields }) => fields['prompt_cache_breakpoint'] !== undefined);
  if (EARLIER_MODELS.test(textOf(model))) {
    if (marked.length > 0) throw new BadRequest('prompt_cache_breakpoint is not supported on this model');
    if (options !== undefined) throw new BadRequest('prompt_cache_options is not supported on this model');
  }
  const breakpoints = marked.map(({ fields }) => fields['prompt_cache_breakpoint']);
  if (breakpoints.some((breakpoint) => valueAt(breakpoint, ['mode']) !== 'explicit'))
    throw new BadRequest("Invalid 'prompt_cache_breakpoint.mode': expected 'explicit'");
  const lifetimes = [options, ...breakpoints].map(readTtl);
  if (lifetimes.includes('12h') && body['input'] === undefined)
    throw new BadRequest("Invalid 'prompt_cache_options.ttl': Chat Completions supports only '30m'");
  if (retention !== undefined && readTtl(options) !== undefined)
    throw new BadRequest('prompt_cache_retention cannot be combined with prompt_cache_options.ttl');
}

/** Returns true at the end of a user message, of a group of tool results, and of the first instructions. */
function endsEligibleMessage(blocks: readonly Block[], index: number): boolean {
  const { role, endsMessage } = blocks[index] as Block;
  if (role === 'user') return endsMessage;
  if (blocks[index + 1]?.role === role) return false;
  if (role !== 'system') return role === 'tool';
  return blocks.slice(0, index).every((earlier) => earlier.role === 'tools' || earlier.role === 'system');
}

function readTtl(option: unknown): Lifetime | undefined {
  const { ttl } = isRecord(option) ? option : {};
  if (ttl === undefined || ttl === '30m' || ttl === '12h') return ttl;
  throw new BadRequest("Invalid 'prompt_cache_options.ttl': expected '30m' or '12h'");
}
