import { randomUUID } from 'node:crypto';
import type { TaskMessage } from '../core/delegation/types';
import { MESSAGE_ID, MESSAGE_INLINE_BYTES, MESSAGE_NAME } from '../core/delegation/waits';
import { inputInvalid } from '../core/failures';
import type { ArtifactStore } from '../storage/artifact-store';
import { store } from '../storage/stored-values';

export interface SendOptions {
  /** Messages with the same id count once. 1 to 100 printable ASCII characters. Default: a new id. */
  readonly id?: string;
}

/** Checks a message and stores large data. Throws InputInvalid. */
export async function makeMessage(
  artifacts: ArtifactStore,
  name: string,
  data: unknown,
  { id = randomUUID() }: SendOptions,
): Promise<TaskMessage> {
  if (!MESSAGE_NAME.test(name))
    throw inputInvalid('`name`', 'up to 63 letters, digits, ".", ":", "_" or "-"', name);
  if (typeof id !== 'string' || !MESSAGE_ID.test(id))
    throw inputInvalid('`id`', '1 to 100 printable ASCII characters', id);
  return {
    id,
    name,
    data: await store(artifacts, data ?? null, MESSAGE_INLINE_BYTES, 'The message'),
    sentAt: Date.now(),
  };
}
