/** Gives equal requests with the same idempotency key one effect. The page repeats a request if its response was lost. */
import type { CadreClient } from '../../../assembly/cadre-client';
import { keyringOf } from '../../../client/extensions/extend-client';
import { isCadreError } from '../../../core/errors/failures';
import { ID_SUFFIX_LENGTH, newTaskId } from '../../../core/naming/task-id';
import { inputHash } from '../../../core/task/approval';
import type { Keyed } from '../api';

const ANSWERS_MAXIMUM = 200;

/** The answers to the latest requests that had a key. */
export class KeptAnswers {
  private readonly answers = new Map<string, Promise<unknown>>();

  /** Returns the answer to an equal request that runs or has succeeded. Otherwise calls `run`. */
  answerOnce(name: string, request: Keyed, run: () => unknown): unknown {
    if (request.idempotencyKey === undefined) return run();
    const hash = inputHash([name, request]);
    const kept = this.answers.get(hash);
    if (kept !== undefined) return kept;
    const answer = Promise.resolve(run());
    this.answers.set(hash, answer);
    answer.catch(() => this.answers.delete(hash));
    for (const oldest of [...this.answers.keys()].slice(0, -ANSWERS_MAXIMUM)) this.answers.delete(oldest);
    return answer;
  }
}

/** Returns the same task id for equal requests, also after a restart. It has the client's default style. */
export function deriveTaskId({ temporal }: CadreClient, request: Keyed, name?: string): string {
  const suffix = inputHash(request).slice(0, ID_SUFFIX_LENGTH);
  return newTaskId({ name, goal: '' }, suffix, keyringOf(temporal) === undefined ? 'name' : 'opaque');
}

/** Returns the options that give equal requests the same message id, also after a restart. */
export function deriveMessageId(request: Keyed): { readonly id?: string } {
  return request.idempotencyKey ? { id: inputHash(request) } : {};
}

/** Returns the id of the task that `start` starts, or `id` if an earlier request has started that task. */
export async function startOnce(
  id: string | undefined,
  start: () => Promise<{ readonly id: string }>,
): Promise<string> {
  try {
    return (await start()).id;
  } catch (error) {
    if (id !== undefined && isCadreError(error) && error.type === 'TaskExists') return id;
    throw error;
  }
}
