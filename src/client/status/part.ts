/** Reads the parts of a status, each within a time limit. */
import { setMaxListeners } from 'node:events';
import { setTimeout as delay } from 'node:timers/promises';
import type { Client } from '@temporalio/client';
import { CadreError, isCadreError } from '../../core/errors/failures';
import { GRPC_STATUS, hasStatus } from '../connection/grpc-status';

/** A part of a status: its value, or the reason why it could not be read. */
export type Part<Value> =
  | { readonly kind: 'read'; readonly value: Value }
  /** `type`: type of the failure, if it is one of `FAILURES`. */
  | { readonly kind: 'unread'; readonly why: string; readonly type?: string };

/**
 * Returns the result of `read` as a part of a status. Cancels its calls after `timeLimit` ms. Never rejects.
 */
export async function readPart<Value>(
  client: Client,
  timeLimit: number,
  read: () => Promise<Value>,
): Promise<Part<Value>> {
  const controller = new AbortController();
  const { signal } = controller;
  // Each call of a part adds a listener to the signal.
  setMaxListeners(0, signal);
  const late = new CadreError('ServerUnreachable', `no answer within ${timeLimit / 1000} s`);
  const over = delay(timeLimit, undefined, { signal }).then(() => {
    throw late;
  });
  try {
    const reading = client.withAbortSignal(signal, () => client.withDeadline(Date.now() + timeLimit, read));
    return { kind: 'read', value: await Promise.race([reading, over]) };
  } catch (error) {
    return unread(TIMED_OUT.some((code) => hasStatus(error, code)) ? late : error);
  } finally {
    controller.abort();
    await over.catch(() => undefined);
  }
}

/** gRPC status codes of a call that took too long: CANCELLED, DEADLINE_EXCEEDED. */
const TIMED_OUT = [1, 4];

function unread(error: unknown): Part<never> {
  if (hasStatus(error, GRPC_STATUS.unimplemented)) {
    return { kind: 'unread', why: 'the server does not report it' };
  }
  if (isCadreError(error)) return { kind: 'unread', why: error.message, type: error.type };
  // The SDK's own message is the same for all errors of the server.
  const said = error instanceof Error && error.cause instanceof Error ? error.cause : error;
  return { kind: 'unread', why: said instanceof Error ? said.message : String(said) };
}

/** Returns undefined if `read` fails or is not finished by `deadline`. */
export function resultBy<Value>(deadline: number, read: () => Promise<Value>): Promise<Value | undefined> {
  const controller = new AbortController();
  const over = delay(Math.max(0, deadline - Date.now()), undefined, { signal: controller.signal });
  const reading = read()
    .catch(() => undefined)
    .finally(() => controller.abort());
  return Promise.race([reading, over.catch(() => reading)]);
}
