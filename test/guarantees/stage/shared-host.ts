import type { CadreClient } from '../../../src/client/cadre-client';
import type { Host } from './hosts';

/**
 * A host that concurrent cells share. It crashes only when all its cells wait for that, so a crash never hits
 * a cell by surprise, and one restart serves several cells.
 */
export class SharedHost {
  private cells = 0;
  private readonly waiting: ((restarted: Promise<void>) => void)[] = [];
  private restarted: Promise<void> = Promise.resolve();

  constructor(
    readonly client: CadreClient,
    private readonly host: Host,
  ) {}

  async use(cell: () => Promise<void>): Promise<void> {
    this.cells += 1;
    try {
      await this.restarted;
      await cell();
    } finally {
      this.cells -= 1;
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
    this.restarted = this.host.crash();
    for (const resolve of this.waiting.splice(0)) resolve(this.restarted);
  }
}
