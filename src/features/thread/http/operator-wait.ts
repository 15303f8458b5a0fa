import type { TaskHandle } from '../../../assembly/task-handle';
import { openQuestions } from '../../../core/task/details';
import type { ChatChunk } from './chat-message';

/** Reports in the metadata of an answer whether its turn waits for an operator. */
export class OperatorWait {
  /** True if the turn has an open question, as far as the reader has got. */
  isWaiting = false;

  constructor(
    private readonly turn: Pick<TaskHandle<unknown>, 'describe'>,
    private isShown: boolean,
  ) {}

  /** Call it when no question is for the page. */
  async update(): Promise<ChatChunk[]> {
    // The question may have been for the page, and has its answer by now.
    if (this.isWaiting && !this.isShown)
      this.isWaiting = openQuestions((await this.turn.describe()).state).length > 0;
    return this.show(this.isWaiting);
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
