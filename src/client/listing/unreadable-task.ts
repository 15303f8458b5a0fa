/** Keeps one task that cannot be read from failing a call that reads many tasks. */
import { isGrpcServiceError } from '@temporalio/client';
import type { CadreError } from '../../core/errors/failures';
import { errorChain } from '../../core/errors/key-failure';
import { unreadablePayload } from '../extensions/unreadable-payload';
import { mapConcurrently } from '../../util/map-concurrently';

/** A task that this client cannot read, for example because it lacks the key or the codec. */
export interface UnreadableTask {
  readonly id: string;
  /** Type of the error, such as `EncryptionKeyMissing` or `PayloadUnreadable`. */
  readonly type: string;
  readonly message: string;
}

/** Returns the value of `read`, or why the task's data is unreadable. Throws errors of the server and the key service. */
export async function orUnreadable<Value>(
  read: () => Promise<Value>,
): Promise<{ readonly value: Value } | { readonly error: CadreError }> {
  try {
    return { value: await read() };
  } catch (thrown) {
    const error = unreadablePayload(thrown, 'the task');
    if (error.type === 'KeyServiceUnavailable') throw error;
    if (error.type === 'PayloadUnreadable' && errorChain(thrown).some(isGrpcServiceError)) throw thrown;
    return { error };
  }
}

/** Reads `tasks`, at most `most` at a time. `error` is the error of the first unreadable one. */
export async function readEachTask<Task extends { readonly id: string }, Value>(
  tasks: readonly Task[],
  most: number,
  read: (task: Task) => Promise<Value>,
): Promise<{ values: Value[]; unreadable: UnreadableTask[]; error: CadreError | undefined }> {
  const all = await mapConcurrently(tasks, most, async (task) => ({
    id: task.id,
    ...(await orUnreadable(() => read(task))),
  }));
  const failed = all.filter((one) => 'error' in one);
  return {
    values: all.flatMap((one) => ('value' in one ? [one.value] : [])),
    unreadable: failed.map(({ id, error: { type, message } }) => ({ id, type, message })),
    error: failed[0]?.error,
  };
}
