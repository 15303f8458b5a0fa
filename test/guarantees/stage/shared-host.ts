import type { CadreClient } from '../../../src/client/cadre-client';
import type { Host } from './hosts';

/**
 * A host that concurrent cells share. It crashes only when all its cells wait for that, so a crash never hits
 * a cell by surprise, and one restart serves several cells.
 */
export class SharedHost {
  private cells = 0;
  private readonly waiting: ((restarted: Promise<void>) => void)[] = [];
  /** Present from a crash until its cells have ended: the cells that wait to begin. */
  private next: (() => void)[] | undefined;

  constructor(
    readonly client: CadreClient,
    private readonly host: Host,
  ) {}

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
      this.crashIfAllWait();
    }
  }

  crash(): Promise<void> {
    return new Promise((resolve) => {
      this.waiting.push(resolve);
      this.crashIfAllWait();
    });
  }

  private crashIfAllWait(): void {
    if (this.waiting.length === 0 || this.waiting.length < this.cells) return;
    this.next ??= [];
    const restarted = this.host.crash();
    for (const resolve of this.waiting.splice(0)) resolve(restarted);
  }
}
