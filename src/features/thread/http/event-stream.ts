/** Sends chunks as server-sent events, in the format of the AI SDK's UI message stream. */
import { PROTOCOL, type PageEvent } from '../transport/protocol';

export interface Chunk {
  readonly type: string;
}

/** Returns the chunk with an event for `cadre/chat`. It is sent as a comment. */
export function toChunk(event: PageEvent): Chunk & { readonly event: PageEvent } {
  return { type: PROTOCOL, event };
}

/** Yields batches of chunks. `signal` aborts when the connection closes. */
export type ChunkSource = (signal: AbortSignal) => AsyncIterable<Chunk[]> | Iterable<Chunk[]>;

/** Interval of comments in ms. Proxies close connections that are silent for longer. */
const KEEP_ALIVE = 15_000;

const HEADERS = {
  'content-type': 'text/event-stream',
  // `no-transform` keeps compression from buffering the events.
  'cache-control': 'no-store, no-transform',
  'x-accel-buffering': 'no',
  'x-vercel-ai-ui-message-stream': 'v1',
};

/** Returns a response with the chunks of `source`. If it throws, the stream ends with the text of `describe`, if it has one. */
export function eventStream(
  request: Request,
  source: ChunkSource,
  describe: (error: unknown) => string | undefined,
): Response {
  const closed = new AbortController();
  const batches = (async function* () {
    yield* source(closed.signal);
  })();
  let timer: NodeJS.Timeout | undefined;
  const release = (): void => {
    clearInterval(timer);
    closed.abort();
    batches.return(undefined).catch(() => undefined);
  };
  const body = new ReadableStream<Uint8Array>({
    start(controller) {
      timer = setInterval(() => controller.enqueue(Buffer.from(':\n\n')), KEEP_ALIVE).unref();
      if (request.signal.aborted) release();
      else request.signal.addEventListener('abort', release, { once: true });
    },
    async pull(controller) {
      let last = '';
      try {
        for (let next = await batches.next(); !next.done; next = await batches.next()) {
          if (next.value.length > 0)
            return controller.enqueue(Buffer.from(next.value.map(formatChunk).join('')));
        }
      } catch (error) {
        const errorText = closed.signal.aborted ? undefined : describe(error);
        if (errorText !== undefined) last = formatChunk({ type: 'error', errorText });
      }
      // Reading `request` here also keeps it alive. Node.js stops forwarding aborts to a collected request.
      request.signal.removeEventListener('abort', release);
      release();
      controller.enqueue(Buffer.from(`${last}data: [DONE]\n\n`));
      controller.close();
    },
    cancel: release,
  });
  return new Response(body, { headers: HEADERS });
}

function formatChunk(chunk: object): string {
  if (Reflect.get(chunk, 'type') === PROTOCOL) return `: ${PROTOCOL} ${JSON.stringify(chunk)}\n`;
  return `data: ${JSON.stringify(chunk)}\n\n`;
}
