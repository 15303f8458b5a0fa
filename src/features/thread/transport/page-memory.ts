/** The facts about one chat that a page needs for its requests, and that its messages do not show. */
import type { PageMessage } from './followed-chat';
import type { PageState } from './protocol';

const SEEN_MAXIMUM = 4;

export function makeId(): string {
  return [...crypto.getRandomValues(new Uint32Array(2))].map((number) => number.toString(36)).join('');
}

export class PageMemory {
  private readonly id = makeId();
  /** The turns that must still come as streams, so that `onData` and `onFinish` run. Those of this page have their message. */
  readonly unread = new Map<string, PageMessage | undefined>();
  /** The messages that were typed during an answer, and that the handler has not accepted yet. */
  readonly sending = new Set<PageMessage>();
  /** Ids of the user's messages that belong to the thread, or were meant for it. */
  readonly sent = new Set<string>();
  /** The unfinished turn that the page shows. */
  running: string | undefined;
  pieces: [turn: string, count: number] | undefined;
  shown: readonly string[] = [];
  stopped: readonly string[] = [];
  /** The SDK cuts messages off before it sends an edit, so the transport must remember them. */
  seen: readonly string[] = [];

  noteSeen(id: string | undefined): void {
    if (id !== undefined) this.seen = [...this.seen.filter((one) => one !== id), id].slice(-SEEN_MAXIMUM);
  }

  /** Forgets what `messages` lack, because a component may be mounted again with an older history. */
  mount(messages: readonly PageMessage[]): void {
    const isRendered = (turn: string | undefined): boolean => messages.some(({ id }) => id === turn);
    this.seen = this.seen.filter(isRendered);
    this.noteSeen(messages.at(-1)?.id);
    if (!isRendered(this.running)) this.shown = [];
  }

  /** Notes that the stream of a turn begins. */
  start(turn: string): void {
    if (this.running !== turn) this.shown = [];
    this.running = turn;
    if (this.pieces?.[0] !== turn) this.pieces = [turn, 0];
    if (!this.unread.has(turn)) this.unread.set(turn, undefined);
    this.noteSeen(turn);
  }

  /** Notes that the stream of a turn is complete. `waits`: the turn waits for the page. */
  finish(turn: string, waits: boolean): void {
    this.unread.delete(turn);
    if (waits || this.running !== turn) return;
    this.running = this.pieces = undefined;
    this.shown = [];
  }

  toState(): PageState {
    const { id, pieces, shown, stopped } = this;
    const lists = Object.entries({ pieces, shown, stopped, unread: [...this.unread.keys()] });
    return { id, ...Object.fromEntries(lists.filter(([, list]) => list?.length)) };
  }
}
