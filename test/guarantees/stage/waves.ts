/**
 * Shares a fault among concurrent cells. It happens only when all of them wait for it, so it never hits a cell by
 * surprise, and one fault serves several cells.
 */
export class Waves {
  private cells = 0;
  private readonly waiting: ((over: Promise<void>) => void)[] = [];
  /** Present from a fault until its cells have ended: the cells that wait to begin. */
  private next: (() => void)[] | undefined;

  constructor(private readonly cause: () => Promise<void>) {}

  async use(cell: () => Promise<void>): Promise<void> {
    // A row may run alone after a crash. It would wait for a new cell's row that hangs until the next crash.
    const { next } = this;
    if (next !== undefined) await new Promise<void>((resolve) => next.push(resolve));
    this.cells += 1;
    try {
      await cell();
    } finally {
      this.cells -= 1;
      if (this.cells === 0) {
        for (const begin of this.next ?? []) begin();
        this.next = undefined;
      }
      this.causeIfAllWait();
    }
  }

  /** Resolves when the fault has happened. */
  fault(): Promise<void> {
    return new Promise((resolve) => {
      this.waiting.push(resolve);
      this.causeIfAllWait();
    });
  }

  private causeIfAllWait(): void {
    if (this.waiting.length === 0 || this.waiting.length < this.cells) return;
    this.next ??= [];
    const over = this.cause();
    for (const resolve of this.waiting.splice(0)) resolve(over);
  }
}
