import { type BoardPort, type PostedNote, hasRoom } from '../core/board/notes';

/** Returns the board of an agent that runs without a task. It has only that agent's notes. */
export function openLoneBoard(): BoardPort {
  let notes: readonly PostedNote[] = [];
  return {
    send(note) {
      const isNew = !notes.some(({ id }) => id === note.id);
      if (isNew && hasRoom(notes, note)) notes = [...notes, note];
      return Promise.resolve();
    },
    read: () => Promise.resolve({ notes, withdrawn: [] }),
    peek: () => notes,
  };
}
