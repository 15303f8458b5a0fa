import type { AnswerView } from '../../../core/thread/answer-view';
import { type Chunk, toChunk } from './event-stream';
import type { PageState } from '../transport/protocol';

/** Gives a page each transient part of a turn once. Such a part leaves no trace in the message, so the page counts them. */
export class TransientParts {
  /** Number of the parts that the page has got. Undefined if it has just joined, and gets only the later ones. */
  private known: number | undefined;
  private count = 0;
  private readonly due: Chunk[] = [];

  constructor(
    private readonly view: AnswerView,
    private readonly page: PageState | undefined,
    turn: string,
    private readonly isResume: boolean,
  ) {
    if (page?.pieces?.[0] === turn) {
      // The page returns to a turn whose parts it has counted.
      this.known = page.pieces[1];
      return;
    }
    const isFromStart = !isResume || page?.unread?.includes(turn);
    this.known = isFromStart ? 0 : undefined;
  }

  /** Must run after each event. Other transports do not count, so the view keeps their parts since the last question. */
  collect(): void {
    if (!this.page) return;
    for (const part of this.view.takeTransient()) {
      this.count += 1;
      const isNewToPage = this.count > (this.known ?? Infinity);
      if (isNewToPage) this.due.push(part);
    }
  }

  /** Must run when the reader has all events that existed at its start. */
  catchUp(): void {
    if (this.isResume) this.view.takeTransient();
    const hasJustJoined = this.page && this.known === undefined;
    if (!hasJustJoined) return;
    // The page skips the earlier parts, but needs their number to reconnect.
    this.known = this.count;
    this.due.push(toChunk({ type: 'pieces', count: this.count }));
  }

  take(): Chunk[] {
    return [...this.due.splice(0), ...this.view.takeTransient()];
  }
}
