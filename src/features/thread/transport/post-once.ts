/** Sends a change so that a limit in `authorize` cannot refuse the repetition of an accepted request. */
import { type Connection, isOutage, isRefusal, readStatusCode } from './connection';

/**
 * Returns a function that posts `fields`. After a lost response, it first asks whether the request was accepted, and returns
 * that stream if so. `sent` names the request in this check.
 */
export function postOnce(connection: Connection, fields: object, sent: object): () => Promise<Response> {
  let mayBeAccepted = false;

  async function check(isLast: boolean): Promise<Response | undefined> {
    try {
      return await connection.post({ trigger: 'check', messages: undefined, sent, isLast });
    } catch (error) {
      connection.signal.throwIfAborted();
      // An app's own code in front of the handler may fail on this body.
      if (isOutage(error) && readStatusCode(error) !== 500) throw error;
      return undefined;
    }
  }

  return async () => {
    const isRepeated = mayBeAccepted;
    const accepted = isRepeated ? await check(false) : undefined;
    if (accepted) return accepted;
    try {
      mayBeAccepted = true;
      return await connection.post(fields);
    } catch (error) {
      mayBeAccepted = isRepeated || isOutage(error);
      if (!isRepeated || !isRefusal(error)) throw error;
      // The first request may have been in the handler during the first check.
      const late = await check(true).catch(() => undefined);
      if (late) return late;
      throw error;
    }
  };
}
