/** Keeps the live output of an attempt in a chat, so that the end of its turn need not read the stream. */
import type { StreamItem } from '../../core/streams/entry';
import { AnswerView } from '../../core/thread/answer-view';
import type { StoredGroup } from '../../core/thread/finish-answer';

/** Limit in characters of JSON. It is far below the size from which a writer drops output. */
const LENGTH_MAXIMUM = 512 * 1024;

export class ChatOutput {
  /** JSON, because a tool may change its objects later. Undefined if the output is incomplete. */
  private batches: string[] | undefined = [];
  private length = 0;

  constructor(private readonly step: string) {}

  add(items: readonly StreamItem[]): void {
    if (this.batches === undefined) return;
    const json = JSON.stringify(items);
    this.batches.push(json);
    if ((this.length += json.length) > LENGTH_MAXIMUM) this.discard();
  }

  discard(): void {
    this.batches = undefined;
  }

  /** Returns the parts that a reader has at the end of the step. `unsent`: the items that follow the added ones. */
  toGroups(unsent: readonly StreamItem[]): StoredGroup[] | undefined {
    const last = JSON.stringify(unsent);
    if (this.batches === undefined || this.length + last.length > LENGTH_MAXIMUM) return undefined;
    const { step } = this;
    const view = new AnswerView();
    for (const json of [...this.batches, last])
      view.add({ type: 'items', step, items: JSON.parse(json) as StreamItem[] });
    view.add({ type: 'items', step, items: [], after: 'end' });
    return view.toGroups();
  }
}
