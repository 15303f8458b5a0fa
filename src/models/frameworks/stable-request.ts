import { isRecord } from '../../core/json';

/**
 * Returns a request without the fields that frameworks set differently in each run, so that a retry finds its
 * record. Ids of tool calls become numbers, results are sorted by them, and metadata of messages is left out.
 */
export function stableRequest(request: unknown): unknown {
  if (!isRecord(request) || !Array.isArray(request['prompt'])) return request;
  const numbers = new Map<unknown, number>();
  const partOf = ({
    providerOptions: _metadata,
    ...part
  }: Record<string, unknown>): Record<string, unknown> => {
    const { toolCallId: id } = part;
    if (id === undefined) return part;
    if (!numbers.has(id)) numbers.set(id, numbers.size);
    return { ...part, toolCallId: numbers.get(id) };
  };
  const prompt = (request['prompt'] as Record<string, unknown>[]).map(({ role, content }) => {
    if (!Array.isArray(content)) return { role, content };
    const parts = (content as Record<string, unknown>[]).map(partOf);
    if (role === 'tool') parts.sort((one, other) => Number(one['toolCallId']) - Number(other['toolCallId']));
    return { role, content: parts };
  });
  const { includeRawChunks: _raw, ...rest } = request;
  return { ...rest, prompt };
}
