import { type Payload, defaultPayloadConverter } from '@temporalio/common';

/** Returns the JSON value of a header. Undefined if it is absent or has another encoding. */
export function readHeader(headers: Readonly<Record<string, Payload>>, name: string): unknown {
  const payload = headers[name];
  try {
    return payload === undefined ? undefined : defaultPayloadConverter.fromPayload(payload);
  } catch {
    return undefined;
  }
}
