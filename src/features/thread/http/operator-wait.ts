import type { TaskHandle } from '../../../assembly/task-handle';
import { openQuestions } from '../../../core/task/details';
import { listAsked } from './approvals';
import type { ChatChunk } from './chat-message';
import { type Chunk, toChunk } from './event-stream';

/** Reports in the metadata of an answer whether its turn waits for an operator. */
export class OperatorWait {
  /** True if the turn has an open question, as far as the reader has got. */
  isWaiting = false;

  constructor(
    private readonly turn: Pick<TaskHandle<unknown>, 'describe'>,
    private isShown: boolean,
    /** True if the page wants to know which questions it shows. */
    private readonly namesQuestions: boolean,
  ) {}

  /** Call it when no question is for the page. `hasAsked`: true if a question has come since the last call. */
  async update(hasAsked: boolean): Promise<Chunk[]> {
    if (!this.isWaiting || (this.isShown && !hasAsked)) return this.show(this.isWaiting);
    // The question may have been for the page, and has its answer by now.
    const { state } = await this.turn.describe();
    this.isWaiting = openQuestions(state).length > 0;
    const hashes = listAsked(state).map(({ hash }) => hash);
    return [
      ...(this.namesQuestions ? [toChunk({ type: 'asked', hashes })] : []),
      ...this.show(this.isWaiting),
    ];
  }

  end(): ChatChunk[] {
    return this.show(false);
  }

  /** The page merges metadata, so the field cannot be removed. */
  private show(waitsForOperator: boolean): ChatChunk[] {
    if (waitsForOperator === this.isShown) return [];
    this.isShown = waitsForOperator;
    return [{ type: 'message-metadata', messageMetadata: { status: 'running', waitsForOperator } }];
  }
}
