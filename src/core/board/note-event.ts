import type { TaskEvent } from '../event-log/event';
import type { TaskState } from '../event-log/state';
import { omitUndefined } from '../values/omit-undefined';
import { hasRoom, isNote } from './notes';
import { countReruns } from './withdrawal';

/** Returns the event of a signal with a note. A signal cannot be refused, so the sender reads the board afterwards. */
export function noteEvent(state: TaskState, candidate: unknown): TaskEvent {
  if (!isNote(candidate)) return { type: 'noteIgnored', why: 'invalid' };
  const { id, step, agent, value } = candidate;
  const { board = [] } = state;
  if (board.some((one) => one.id === id)) return { type: 'noteIgnored', why: 'repeated' };
  const note = { id, step, agent, value, ...omitUndefined({ rerun: countReruns(state, step) }) };
  return hasRoom(board, note) ? { type: 'notePosted', note } : { type: 'noteIgnored', why: 'tooMany' };
}
