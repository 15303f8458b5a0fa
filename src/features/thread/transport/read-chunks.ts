import { PROTOCOL, type PageEvent } from './protocol';

/** A chunk of the UI message stream, or a part of a message. */
export interface Chunk {
  readonly type: string;
  readonly [field: string]: unknown;
}

/** The handler sends a comment every 15 s, so a connection is dead after this many ms of silence. */
const SILENCE_MAXIMUM = 45_000;

/** Yields the whole events of a response. Ends without an error if the connection breaks or `signal` aborts. */
export async function* readChunks({ body }: Response, signal: AbortSignal): AsyncGenerator<Chunk> {
  const reader = (body as ReadableStream<Uint8Array> | null)?.getReader();
  if (reader === undefined) return;
  const close = (): void => void reader.cancel().catch(() => undefined);
  signal.addEventListener('abort', close);
  const decoder = new TextDecoder();
  let rest = '';
  try {
    while (!signal.aborted) {
      const timer = setTimeout(close, SILENCE_MAXIMUM);
      const read = await reader.read().catch(() => undefined);
      clearTimeout(timer);
      if (read?.value === undefined) return;
      const [first, ...later] = decoder.decode(read.value, { stream: true }).split('\n');
      const lines = [rest + first, ...later];
      rest = lines.pop() ?? '';
      for (const line of lines) {
        if (!line.startsWith('data: {') && !line.startsWith(`: ${PROTOCOL} {`)) continue;
        const chunk = parseChunk(line.slice(line.indexOf('{')));
        if (chunk === undefined) return;
        yield chunk;
      }
    }
  } finally {
    signal.removeEventListener('abort', close);
    close();
  }
}

/** Returns undefined for a chunk of the AI SDK. */
export function readEvent(chunk: Chunk): PageEvent | undefined {
  return chunk.type === PROTOCOL ? (chunk['event'] as PageEvent) : undefined;
}

/** A host that cuts a stream may append its own text to half an event. */
function parseChunk(json: string): Chunk | undefined {
  try {
    return JSON.parse(json) as Chunk;
  } catch {
    return undefined;
  }
}
