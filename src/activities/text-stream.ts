/**
 * Streams text of an attempt to clients that follow its task. The text is sent in heartbeats. The client
 * reads it in `task-stream.ts`.
 *
 * 1. The number of characters so far never decreases, so that a reader can detect missing text.
 * 2. Sent text is soon removed from the heartbeats, because Temporal writes the last heartbeat of a timed-out
 *    attempt to the history.
 */
import {
  STREAM_INTERVAL,
  STREAM_POLL_INTERVAL,
  STREAM_TEXT_MAXIMUM,
  type StreamDetails,
} from '../core/text-stream';

/** Minimum average interval in ms between the heartbeats that the streams of a process cause. */
const SHARED_INTERVAL = 125;
/** Time in ms for which sent text is repeated in heartbeats, so that clients that poll see it. */
const SENT_FOR = 2000;
/** Time in ms that sent text needs to reach a client: the SDK's heartbeat throttle, and two polls. */
export const DELIVERY_TIME = STREAM_INTERVAL + 2 * STREAM_POLL_INTERVAL;

/** Number of streams in this process that have text to send. */
let waiting = 0;

export class TextStream {
  private characters = 0;
  private text = '';
  /** Time when the end of the text was first sent, in ms since 1970. Undefined until then. */
  private sentAt: number | undefined;
  private timer: NodeJS.Timeout | undefined;
  /** Timer for the heartbeat that removes the text. */
  private finalHeartbeat: NodeJS.Timeout | undefined;
  private stopped = false;

  /**
   * `sendHeartbeat` sends a heartbeat with the details from {@link take}. While no client follows, text waits for the
   * next regular heartbeat.
   */
  constructor(
    private readonly sendHeartbeat: () => void,
    private readonly isFollowed: () => boolean = () => true,
  ) {}

  write(text: string): void {
    if (text === '' || this.stopped) return;
    this.characters += text.length;
    this.text = (this.text + text).slice(-STREAM_TEXT_MAXIMUM);
    this.sentAt = undefined;
    // `isFollowed` may return an old value and then refresh it. Call it now, so that the value is current
    // when the text is due.
    this.isFollowed();
    this.schedule();
  }

  /** Returns the details for a heartbeat that is sent now. Undefined if nothing was streamed. */
  take(): StreamDetails | undefined {
    if (this.characters === 0) return undefined;
    this.sentAt ??= Date.now();
    if (Date.now() - this.sentAt > SENT_FOR) this.text = '';
    return { characters: this.characters, text: this.text };
  }

  /** Time in ms that clients still need to receive the end of the text, if unsent text is sent now. */
  get deliveryTimeLeft(): number {
    if (this.characters === 0) return 0;
    return this.sentAt === undefined ? DELIVERY_TIME : Math.max(0, this.sentAt + DELIVERY_TIME - Date.now());
  }

  /** Stops the stream. Nothing more is sent. */
  stop(): void {
    this.stopped = true;
    clearTimeout(this.finalHeartbeat);
    this.settle();
  }

  private schedule(): void {
    if (this.timer !== undefined) return;
    waiting += 1;
    this.timer = setTimeout(() => this.send(), Math.max(STREAM_INTERVAL, waiting * SHARED_INTERVAL));
  }

  private send(): void {
    this.settle();
    if (!this.isFollowed()) {
      // A client may start to follow before the next regular heartbeat.
      if (this.sentAt === undefined) this.schedule();
      return;
    }
    this.sendHeartbeat();
    clearTimeout(this.finalHeartbeat);
    this.finalHeartbeat = setTimeout(() => {
      if (this.timer === undefined) this.sendHeartbeat();
    }, SENT_FOR + 1);
  }

  private settle(): void {
    if (this.timer === undefined) return;
    clearTimeout(this.timer);
    this.timer = undefined;
    waiting -= 1;
  }
}
