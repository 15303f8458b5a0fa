import type { StoreGate } from './store-gate';
import type { WorkerPart } from '../worker-parts';

/** The parts of a worker that must wait for its store or for another release. They are made later, so Temporal sees no poll before. */
export class WaitingParts implements WorkerPart {
  private parts: readonly WorkerPart[] = [];
  private isStopped = false;
  private endWait = (): void => undefined;

  constructor(
    private readonly gate: StoreGate,
    private readonly waitForAdmission: () => Promise<void>,
    private readonly make: () => Promise<readonly WorkerPart[]>,
  ) {}

  async run(): Promise<void> {
    if (!this.gate.isOpen && !this.isStopped) {
      await new Promise<void>((resolve) => {
        this.endWait = resolve;
        this.gate.onOpen(resolve);
      });
    }
    if (!this.isStopped) await this.waitForAdmission();
    if (this.isStopped) return;
    this.parts = await this.make();
    // Only a run releases a Temporal worker, so the parts also run if the shutdown came while they were made.
    const running = this.parts.map((part) => part.run());
    if (this.isStopped) this.shutdown();
    try {
      await Promise.all(running);
    } catch (error) {
      this.shutdown();
      await Promise.allSettled(running);
      throw error;
    }
  }

  busy(): boolean {
    return this.parts.some((part) => part.busy?.() === true);
  }

  shutdown(): void {
    this.isStopped = true;
    this.endWait();
    for (const part of this.parts) part.shutdown();
  }
}
