/** Recognises the turns that `cadre dismiss` can end. */
import type { Client } from '@temporalio/client';
import type { TaskEventType } from '../../core/event-log/event';
import { TaskProjection } from '../../core/event-log/projection';
import { isOpen } from '../../core/event-log/state';
import { waitsOnlyForUser } from '../../core/thread/dismissal';
import { isTurn } from '../../core/thread/turn-of-task';
import { isNotFound } from '../connection/grpc-status';
import { readFacts } from '../event-log/history-reader';
import { orUnreadable } from '../listing/unreadable-task';

const QUESTIONS_AND_ANSWERS: readonly TaskEventType[] = [
  'approvalRequested',
  'approvalAnswered',
  'questionAsked',
  'questionAnswered',
];

/**
 * Returns the time of the turn's last question or answer, in ms since 1970. Returns undefined unless `id` is a turn
 * that waits only for approvals or browser calls. Needs no worker.
 */
export async function readIdleSince(client: Client, id: string): Promise<number | undefined> {
  if (!isTurn(id)) return undefined;
  const projection = new TaskProjection();
  let idleSince: number | undefined;
  try {
    for await (const fact of readFacts(client, id))
      for (const { type, time } of projection.next(fact))
        if (idleSince === undefined || QUESTIONS_AND_ANSWERS.includes(type)) idleSince = time;
  } catch (error) {
    // The turn has not started yet, or was deleted after it was listed.
    if (isNotFound(error)) return undefined;
    throw error;
  }
  const { state } = projection;
  return isOpen(state.phase) && waitsOnlyForUser(state) ? idleSince : undefined;
}

/** For hints. Returns false if this client cannot decode the turn, such as a release job without the key. */
export async function canBeDismissed(client: Client, id: string): Promise<boolean> {
  const read = await orUnreadable(() => readIdleSince(client, id));
  return 'value' in read && read.value !== undefined;
}

/** Returns the rest of a sentence whose subject is the turn `id`. */
export function formatDismissHint(id: string): string {
  return `waits only for its user. To end it, run \`cadre dismiss ${id}\``;
}
