import type { TaskHandle } from '../../../assembly/task-handle';
import { listBlockingQuestions } from '../../../core/task/details';
import { listAsked } from './approvals';
import { type Chunk, toChunk } from './event-stream';

/** Tracks whether the events of a turn show a wait for an operator. */
export class OperatorWait {
  /** True if the turn has an open question, as far as the reader has got. */
  isWaiting = false;

  constructor(
    private readonly turn: Pick<TaskHandle<unknown>, 'describe'>,
    /** True if an open question is known not to be for the page. */
    public isConfirmed: boolean,
    /** True if the page wants to know which questions it shows. */
    private readonly namesQuestions: boolean,
  ) {}

  /** Call it when no question is for the page. `hasAsked`: true if a question has come since the last call. */
  async update(hasAsked: boolean): Promise<Chunk[]> {
    this.isConfirmed &&= this.isWaiting;
    if (!this.isWaiting || (this.isConfirmed && !hasAsked)) return [];
    // The question may have been for the page, and has its answer by now.
    const { state } = await this.turn.describe();
    this.isWaiting = listBlockingQuestions(state).length > 0;
    this.isConfirmed = this.isWaiting;
    const hashes = listAsked(state).map(({ hash }) => hash);
    return this.namesQuestions ? [toChunk({ type: 'asked', hashes })] : [];
  }
}
