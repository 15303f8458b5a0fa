/** Counts the web searches that a provider runs during a call, each of which has a fee. */
import type { LanguageModelV3CallOptions, LanguageModelV3GenerateResult } from '@ai-sdk/provider';
import { valueAt } from '../../core/values/json';
import { modelFacts } from '../model-facts';

type Request = Pick<LanguageModelV3CallOptions, 'tools' | 'providerOptions'>;
type Answer = Pick<LanguageModelV3GenerateResult, 'content' | 'providerMetadata'>;

/** Ids of search tools, such as `anthropic.web_search_20260209`, `openai.web_search` and `google.google_search`. */
const SEARCH_TOOL = /\.(?:web_search|google_search|enterprise_web_search)/;

/** Returns the number of searches to reserve: the limit of each search tool, or 1 for a tool without a limit. */
export function reservedSearches(name: string, request: Request): number {
  const { maxToolCalls } = request.providerOptions?.['azure'] ?? request.providerOptions?.['openai'] ?? {};
  const limits = searchTools(request).map(
    ({ id, args }) => countOf(id.startsWith('openai.') ? maxToolCalls : args['maxUses']) ?? 1,
  );
  return chargeable(
    name,
    limits.reduce((sum, limit) => sum + limit, 0),
  );
}

/** Returns the number of fees for `answer`. */
export function billedSearches(name: string, request: Request, answer: Answer): number {
  const reported = Object.values(answer.providerMetadata ?? {}).map(reportedSearches);
  return chargeable(name, reported.find((count) => count !== undefined) ?? searchResults(request, answer));
}

/** Reads the number of searches from the metadata of Anthropic or Google. */
function reportedSearches(metadata: unknown): number | undefined {
  const queries = valueAt(metadata, ['groundingMetadata', 'webSearchQueries']);
  if (Array.isArray(queries)) return new Set(queries.filter(Boolean)).size;
  return countOf(valueAt(metadata, ['usage', 'server_tool_use', 'web_search_requests']));
}

/** Counts the results of search tools. Failed searches are free, and so is opening or reading a page at OpenAI. */
function searchResults(request: Request, { content }: Answer): number {
  const names = searchTools(request).map(({ name }) => name);
  return content.filter(
    (part) =>
      part.type === 'tool-result' &&
      names.includes(part.toolName) &&
      !part.isError &&
      (valueAt(part.result, ['action', 'type']) ?? 'search') === 'search',
  ).length;
}

function searchTools({ tools = [] }: Request) {
  return tools.flatMap((tool) => (tool.type === 'provider' && SEARCH_TOOL.test(tool.id) ? [tool] : []));
}

function chargeable(name: string, searches: number): number {
  return searches > 1 && modelFacts(name)?.searchPerCall ? 1 : searches;
}

function countOf(value: unknown): number | undefined {
  return Number.isSafeInteger(value) && Number(value) >= 0 ? Number(value) : undefined;
}
