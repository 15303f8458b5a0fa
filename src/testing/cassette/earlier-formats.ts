/** Lets cassettes of earlier releases match, which used another API, response format or transport. */
import { isRecord } from '../../core/values/json';
import { hasJsonTool } from './earlier-recordings';
import type { RecordedRequest } from './exchange';
import type { Tape } from './tape';

const NO_RESPONSES = 'The cassette has recordings of /chat/completions, and none of /responses';
const NO_SCHEMA = 'The cassette has the request with another response_format';
const ONLY_STREAMED = 'The cassette has this request only as a stream';

/**
 * Returns an error that makes the agent repeat the request in an older format, if the cassette was recorded
 * by an earlier version. Earlier versions used Chat Completions for OpenAI, requested JSON without a
 * schema from compatible servers and after any rejected schema, and streamed in batch rows.
 */
export function refuseNewerFormat(
  tape: Pick<Tape, 'hasEarlier' | 'hasOnlyChat'>,
  request: RecordedRequest,
): readonly [status: 400 | 404, message: string] | undefined {
  const { provider, path, body } = request;
  if (provider === 'openai' && path === '/responses' && tape.hasOnlyChat) return [404, NO_RESPONSES];
  if (isRecord(body) && body['stream'] === undefined) {
    const usage = path === '/chat/completions' ? { stream_options: { include_usage: true } } : {};
    if (tape.hasEarlier({ ...request, body: { ...body, stream: true, ...usage } }))
      return [400, ONLY_STREAMED];
  }
  const isRecorded = withWeakerFormats(body).some((weaker) => tape.hasEarlier({ ...request, body: weaker }));
  return isRecorded ? [400, NO_SCHEMA] : undefined;
}

/** Returns the bodies that ask for the same answer as any JSON, and without a format. */
function withWeakerFormats(body: unknown): Record<string, unknown>[] {
  if (!isRecord(body)) return [];
  const anyJson = { type: 'json_object' };
  const { response_format: format, text, ...rest } = body;
  if (format !== undefined) return [{ ...rest, response_format: anyJson }, rest];
  return isRecord(text) && 'format' in text
    ? [{ ...rest, text: { ...text, format: anyJson } }, rest]
    : withoutJsonTool(body);
}

function withoutJsonTool(body: Record<string, unknown>): Record<string, unknown>[] {
  if (!hasJsonTool(body)) return [];
  const { tools, tool_choice: _choice, ...rest } = body;
  const others = (tools as unknown[]).slice(0, -1);
  return [others.length === 0 ? rest : { ...rest, tools: others, tool_choice: { type: 'auto' } }];
}
