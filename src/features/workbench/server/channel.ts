/** A queue that several sources fill while one reader empties it. */
export class Channel<Item> implements AsyncIterable<readonly Item[]> {
  private waiting: Item[] = [];
  private closed = false;
  private wake: () => void = () => undefined;

  push(item: Item): void {
    if (this.closed) return;
    this.waiting.push(item);
    this.wake();
  }

  /** Ends the reader after the items that it has not read yet. */
  close(): void {
    this.closed = true;
    this.wake();
  }

  /** Yields everything that has arrived since the last read. */
  async *[Symbol.asyncIterator](): AsyncGenerator<readonly Item[]> {
    for (;;) {
      if (this.waiting.length > 0) {
        const items = this.waiting;
        this.waiting = [];
        yield items;
      } else if (this.closed) return;
      else {
        await new Promise<void>((resolve) => {
          this.wake = resolve;
        });
      }
    }
  }
}
