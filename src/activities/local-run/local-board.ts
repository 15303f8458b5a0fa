import { noteEvent } from '../../core/board/note-event';
import type { BoardPort, PostedNote } from '../../core/board/notes';
import { readBoard } from '../../core/board/withdrawal';
import type { TaskEvent } from '../../core/event-log/event';
import type { RunRecord } from './run-record';

/** Returns the board of a row, or of another task that runs in this process. */
export function openLocalBoard(log: RunRecord, record: (event: TaskEvent) => void): BoardPort {
  let durable: readonly PostedNote[] = [];
  return {
    async send(note, signal) {
      signal.throwIfAborted();
      const event = noteEvent(log.state, note);
      if (event.type === 'notePosted') record(event);
      await log.durable();
    },
    async read() {
      const content = readBoard(log.state);
      await log.durable();
      durable = content.notes;
      return content;
    },
    peek: () => durable,
  };
}
