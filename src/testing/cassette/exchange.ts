/** Format of the requests and replies in a cassette. */
import { z } from 'zod';
import { assertNever } from '../../core/values/json';

/** Providers whose address can be set by an environment variable. */
export const CASSETTE_PROVIDERS = ['openai', 'anthropic', 'compatible'] as const;

export type CassetteProvider = (typeof CASSETTE_PROVIDERS)[number];

const bodySchema = z.discriminatedUnion('kind', [
  z.object({ kind: z.literal('json'), json: z.unknown() }),
  /** Events of a stream, each with the empty line at its end. */
  z.object({ kind: z.literal('events'), events: z.array(z.string()) }),
  z.object({ kind: z.literal('text'), text: z.string() }),
]);

const exchangeSchema = z.object({
  request: z.object({
    provider: z.enum(CASSETTE_PROVIDERS),
    method: z.string(),
    /** Path relative to the provider's address, without the query. */
    path: z.string(),
    /** Body as JSON. A string if it is not JSON, null if there is no body. */
    body: z.unknown(),
  }),
  /** The body without Cadre's own texts. Absent in recordings of 0.7.0 and earlier, until they are upgraded. */
  supplied: z.unknown().optional(),
  /** True if `request` is from 0.7.0 or earlier, and `supplied` from a later replay. */
  upgraded: z.boolean().optional(),
  reply: z.object({
    status: z.int().min(200).max(599),
    headers: z.record(z.string(), z.string()),
    body: bodySchema,
  }),
});

/** Format of the file. `cassette` is 1 in the files of 0.7.0 and earlier, and 2 after their upgrade and in those of 0.8.0. */
export const fileSchema = z.object({ cassette: z.literal([1, 2, 3]), exchanges: z.array(exchangeSchema) });

export type CassetteFile = z.infer<typeof fileSchema>;
export type Exchange = z.infer<typeof exchangeSchema>;
export type RecordedRequest = Exchange['request'];
export type RecordedReply = Exchange['reply'];
type ReplyBody = z.infer<typeof bodySchema>;

/** Headers of a reply that are recorded. Others may identify accounts, hosts or sessions. */
const KEPT_HEADERS: readonly string[] = ['content-type', 'retry-after', 'retry-after-ms'];

export function keptHeaders(headers: Headers): Record<string, string> {
  return Object.fromEntries([...headers].filter(([name]) => KEPT_HEADERS.includes(name)));
}

export function requestBody(text: string): unknown {
  return text === '' ? null : (parsed(text)?.json ?? text);
}

export function replyBody(text: string, contentType = ''): ReplyBody {
  if (contentType.startsWith('text/event-stream')) {
    return { kind: 'events', events: text.split(/(?<=\n\r?\n)/) };
  }
  const json = parsed(text);
  return json === undefined ? { kind: 'text', text } : { kind: 'json', ...json };
}

/** Returns the parts to write to the connection, in order. */
export function piecesOf(body: ReplyBody): readonly string[] {
  switch (body.kind) {
    case 'json':
      return [JSON.stringify(body.json)];
    case 'events':
      return body.events;
    case 'text':
      return [body.text];
    default:
      return assertNever(body);
  }
}

/** Parses JSON. Returns an object, since the value may be null. */
function parsed(text: string): { readonly json: unknown } | undefined {
  try {
    return { json: JSON.parse(text) };
  } catch {
    return undefined;
  }
}
