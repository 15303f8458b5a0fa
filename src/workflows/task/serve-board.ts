import { setHandler, workflowInfo } from '@temporalio/workflow';
import { noteEvent } from '../../core/board/note-event';
import type { BoardAnswer } from '../../core/board/notes';
import { readBoard } from '../../core/board/withdrawal';
import type { TaskRecord } from '../event-log/task-record';
import { boardQuery, noteSignal } from '../messages';

/** Lets the steps of a task post notes and read them. The handlers make no commands. */
export function serveBoard(task: TaskRecord): void {
  setHandler(noteSignal, (note) => task.record(noteEvent(task.state, note)), {
    description: 'Adds the note of a step to the board',
  });
  const answer = (known = 0): BoardAnswer => {
    const { notes, withdrawn } = readBoard(task.state);
    return { added: notes.slice(known), withdrawn, historyLength: workflowInfo().historyLength };
  };
  setHandler(boardQuery, answer, {
    description: 'The notes of the steps, and the positions of the withdrawn ones',
  });
}
