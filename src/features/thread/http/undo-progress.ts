import type { ChatEvent } from '../../../core/streams/entry';
import { ANSWER_STEP } from '../../../core/thread/turn';
import type { Thread } from '../client/thread';
import type { ChatChunk } from './chat-message';
import { type MessageWriter, isRenamed, toOriginalId } from './message-writer';

/** Reports the calls that a turn has undone while it is unfinished. */
export class UndoProgress {
  /** True if the turn was stopped. Its parts may then end before the undo. */
  isCancelled = false;
  private undoneSteps = 0;
  private checkedSteps = 0;
  private reportedCalls = 0;

  constructor(
    private readonly thread: Pick<Thread, 'readUndoneCalls'>,
    private readonly turn: string,
    private readonly page: Pick<MessageWriter, 'calls'>,
  ) {}

  /** True if the parts show an undone step that the last read may have missed. */
  get isBehind(): boolean {
    return this.undoneSteps > Math.max(this.checkedSteps, this.reportedCalls);
  }

  add(part: ChatEvent): void {
    if (part.type !== 'step') return;
    if (part.state === 'undone') this.undoneSteps += 1;
    this.isCancelled ||= part.state === 'cancelled' && part.step === ANSWER_STEP;
  }

  /** Returns new metadata if further calls were undone. */
  async read(): Promise<ChatChunk[]> {
    this.checkedSteps = this.undoneSteps;
    const ids = await this.thread.readUndoneCalls(this.turn);
    const renamed = this.page.calls
      .map(({ toolCallId }) => toolCallId)
      .filter(isRenamed)
      .map(toOriginalId);
    // Only the stored answer can tell calls with a reused id apart.
    const undone = ids.filter((id) => !renamed.includes(id));
    if (undone.length <= this.reportedCalls) return [];
    this.reportedCalls = undone.length;
    return [{ type: 'message-metadata', messageMetadata: { status: 'running', undone } }];
  }
}
