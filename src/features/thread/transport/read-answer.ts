/** Reads one answer from as many responses as it takes. */
import { type Connection, expectStream, isRefusal, readStatusCode } from './connection';
import type { Outline } from './outline';
import { type Chunk, readChunks, readEvent } from './read-chunks';

/**
 * An answer ends with a `finish` or an `error`. If a response ends earlier, the next request has an outline of what the page has,
 * and its response continues there. `send` must be safe to repeat.
 */
export async function* readAnswer(
  connection: Connection,
  outline: Outline,
  send: () => Promise<Response>,
): AsyncGenerator<Chunk, void> {
  const reconnect = (): Promise<Response> => {
    const { id, waitsFor } = outline;
    const message = { id, role: 'assistant', parts: outline, metadata: { waitsFor } };
    return id === undefined ? send() : connection.post({ trigger: 'reconnect', messages: [message] });
  };
  for (
    let response = await connection.begin(() => sendWithinLimit(send, outline));
    response.status !== 204;
    response = await connection.retry(() => sendWithinLimit(reconnect, outline))
  ) {
    expectStream(response);
    const began = Date.now();
    let hasEnded = false;
    for await (const chunk of readChunks(response, connection.signal)) {
      connection.signal.throwIfAborted();
      const event = readEvent(chunk);
      if (chunk.type !== 'start' && event === undefined) connection.noteProgress();
      // The error of a failed or outdated answer follows its `finish`.
      const isFinish = chunk.type === 'finish' && !/failed|outdated/.test(readStatus(chunk));
      hasEnded ||= isFinish || chunk.type === 'error' || event?.type === 'end';
      outline.add(chunk);
      yield chunk;
    }
    if (hasEnded) return;
    connection.signal.throwIfAborted();
    connection.noteEnd(began);
  }
}

/** A host in front of the handler may refuse a large body. The largest result of a browser tool then becomes its error. */
async function sendWithinLimit(send: () => Promise<Response>, outline: Outline): Promise<Response> {
  try {
    return await send();
  } catch (error) {
    const isTooLarge = readStatusCode(error) === 413 && !isRefusal(error);
    if (isTooLarge && outline.dropLargestResult()) return sendWithinLimit(send, outline);
    throw error;
  }
}

export function readStatus({ messageMetadata }: Chunk): string {
  return (messageMetadata as { readonly status?: string } | undefined)?.status ?? '';
}
