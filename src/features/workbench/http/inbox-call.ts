/** Reads a call of the page. A mounted inbox has only these functions. */
import { z } from 'zod';
import { parseJson } from '../../../core/values/json';
import { Refusal } from '../../thread/http/refusal';
import type { AnswerRequest, CardsRequest, InboxApi } from '../client/inbox-api';

export type InboxCall =
  | { readonly name: 'person' }
  | { readonly name: 'inbox'; readonly request: Parameters<InboxApi['inbox']>[0] }
  | { readonly name: 'cards'; readonly request: CardsRequest }
  | { readonly name: 'answer'; readonly request: Omit<AnswerRequest, 'by'> };

/** An answer has up to 10,000 characters, and JSON may need six bytes for each. */
const BODY_MAXIMUM_BYTES = 100_000;
/** The latest time that a `Date` formats with a year of four digits. */
const TIME_MAXIMUM = Date.UTC(9999, 0);

/** Throws Refusal. */
export async function readInboxCall(name: string | null, request: Request): Promise<InboxCall> {
  // A form of another site cannot send this type.
  if (!request.headers.get('content-type')?.startsWith('application/json'))
    throw new Refusal(415, 'Expected the content type application/json.');
  const parsed = makeSchema().safeParse({ name, request: parseJson(await readText(request)) });
  if (parsed.success) return parsed.data;
  const isUnknown = parsed.error.issues.some(({ path }) => path[0] === 'name');
  if (isUnknown) throw new Refusal(404, 'This inbox only shows and answers questions.');
  throw new Refusal(400, z.prettifyError(parsed.error));
}

function makeSchema(): z.ZodType<InboxCall> {
  const id = z.string().min(1).max(1000);
  const time = z.int().min(0).max(TIME_MAXIMUM);
  const cursor = z.object({ startedUntil: time.exactOptional(), after: z.tuple([time, id]).exactOptional() });
  const cards = z.object({ id, step: id.exactOptional(), hash: id.exactOptional() });
  const answer = z.object({
    task: id,
    step: id,
    hash: id,
    since: time,
    answer: z.string(),
    note: z.string(),
  });
  return z.discriminatedUnion('name', [
    z.object({ name: z.literal('person') }),
    z.object({ name: z.literal('inbox'), request: z.object({ cursor: cursor.exactOptional() }) }),
    z.object({ name: z.literal('cards'), request: cards }),
    z.object({ name: z.literal('answer'), request: answer }),
  ]);
}

async function readText({ body }: Request): Promise<string> {
  const chunks: Uint8Array[] = [];
  let bytes = 0;
  for await (const chunk of (body ?? []) as AsyncIterable<Uint8Array>) {
    bytes += chunk.length;
    if (bytes > BODY_MAXIMUM_BYTES)
      throw new Refusal(413, `Expected a request of up to ${BODY_MAXIMUM_BYTES} bytes.`);
    chunks.push(chunk);
  }
  return Buffer.concat(chunks).toString('utf8');
}
