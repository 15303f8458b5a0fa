/** Adds `waitsFor` to the stream of an answer. It asks Temporal only while the answer is silent. */
import type { WaitReason } from '../../../core/thread/wait-reason';
import { LATE, within } from '../../../util/waiting';
import type { ChatChunk } from './chat-message';
import type { Chunk } from './event-stream';
import type { OperatorWait } from './operator-wait';
import { Refusal } from './refusal';

/** Silence in ms before a check. */
const SILENCE = 3000;
/** The same for the first check of a resumed answer, which may have waited for long. */
const RESUMED_SILENCE = 500;
/** Interval of further checks in ms. It grows to a tenth of the silence, within this range. */
const INTERVAL_MINIMUM = 1000;
const INTERVAL_MAXIMUM = 10_000;
/** Types of the chunks that show that the answer continues. */
const CONTENT = /^(text|reasoning|tool|data|source)-|^file$/;
const WITHDRAWN: ChatChunk = {
  type: 'message-metadata',
  messageMetadata: { status: 'cancelled', waitsFor: null },
};

interface WaitOptions {
  readonly read: () => Promise<WaitReason | null>;
  readonly operator: Pick<OperatorWait, 'isConfirmed'>;
  /** The wait that the page shows already. */
  readonly shown: WaitReason | null;
  readonly isResumed: boolean;
  /** The chunk that creates the answer on the page. */
  readonly start: ChatChunk;
}

/** The result of a check. */
interface Finding {
  readonly reason: WaitReason | null;
}

export class WaitReporter {
  private shown: WaitReason | null;
  /** True if the turn's events show a wait for an operator. They also show its end, so it needs no checks. */
  private asksOperator: boolean;
  private hasStarted = false;
  private silence: number;
  private silentSince = performance.now();
  private nextCheck: number;
  private check: Promise<Finding> | undefined;

  constructor(private readonly options: WaitOptions) {
    this.shown = options.shown;
    this.asksOperator = options.operator.isConfirmed;
    this.silence = options.isResumed ? RESUMED_SILENCE : SILENCE;
    this.nextCheck = this.silentSince + this.silence;
  }

  async *addTo(source: AsyncGenerator<Chunk[]>): AsyncGenerator<Chunk[]> {
    try {
      for (;;) {
        const next = yield* this.checkUntil(source.next());
        if (next.done) return;
        yield this.pass(next.value);
      }
    } catch (error) {
      // The worker that the answer has waited for refuses a file of the message.
      if (error instanceof Refusal && this.hasStarted) yield [WITHDRAWN];
      throw error;
    } finally {
      // The page may have left during a read of the source, which then ends with the request's signal.
      source.return(undefined).catch(() => undefined);
    }
  }

  /** Yields changes of the wait until `next` resolves. A check never delays the answer. */
  private async *checkUntil(
    next: Promise<IteratorResult<Chunk[]>>,
  ): AsyncGenerator<Chunk[], IteratorResult<Chunk[]>> {
    if (this.asksOperator) return await next;
    for (;;) {
      const early = await within(next, Math.max(0, this.nextCheck - performance.now()));
      if (early !== LATE) return early;
      this.check ??= this.startCheck();
      const first = await Promise.race([next, this.check]);
      if (!('reason' in first)) return first;
      const interval = (performance.now() - this.silentSince) / 10;
      this.scheduleCheck(Math.min(Math.max(interval, INTERVAL_MINIMUM), INTERVAL_MAXIMUM));
      this.silence = SILENCE;
      yield this.show(first.reason);
    }
  }

  private async startCheck(): Promise<Finding> {
    // The source reports an outage. A failed check changes nothing.
    return { reason: await this.options.read().catch(() => this.shown) };
  }

  /** Also discards a running check, whose result is outdated. */
  private scheduleCheck(delay: number): void {
    this.check = undefined;
    this.nextCheck = performance.now() + delay;
  }

  private pass(chunks: Chunk[]): Chunk[] {
    this.hasStarted ||= chunks.some(({ type }) => type === 'start');
    const end = chunks.findIndex(({ type }) => type === 'finish');
    if (end >= 0) return chunks.toSpliced(end, 0, ...this.show(null));
    const { isConfirmed } = this.options.operator;
    if (isConfirmed === this.asksOperator && !chunks.some(({ type }) => CONTENT.test(type))) return chunks;
    this.asksOperator = isConfirmed;
    this.silentSince = performance.now();
    this.scheduleCheck(this.silence);
    return [...chunks, ...this.show(isConfirmed ? 'operator' : null)];
  }

  /** The page merges metadata, so the fields cannot be removed. */
  private show(waitsFor: WaitReason | null): ChatChunk[] {
    if (waitsFor === this.shown) return [];
    const waitsForOperator = waitsFor === 'operator';
    const flag = waitsForOperator || this.shown === 'operator' ? { waitsForOperator } : {};
    // The source may hold back its start until a worker has begun the turn.
    const opening = this.hasStarted ? [] : [this.options.start];
    this.hasStarted = true;
    this.shown = waitsFor;
    return [
      ...opening,
      { type: 'message-metadata', messageMetadata: { status: 'running', waitsFor, ...flag } },
    ];
  }
}
