import type { Work } from './work';

/**
 * Steps of this worker's batches that wait because a circuit breaker has refused their calls. A successful call of an agent wakes
 * the step that has waited longest, so that a batch speeds up as soon as the provider accepts more calls.
 */
export class RefusedSteps {
  private readonly waiting = new Map<string, Set<Work>>();

  /** Waits for `ms`, until {@link wakeNext}, or until `work` is stopped. */
  async wait(agent: string, ms: number, work: Work): Promise<void> {
    const steps = this.waiting.get(agent) ?? new Set();
    this.waiting.set(agent, steps.add(work));
    await work.pause(ms);
    steps.delete(work);
  }

  /** Wakes a step of `agent`, if one waits. */
  wakeNext(agent: string): void {
    const steps = this.waiting.get(agent);
    const [work] = steps ?? [];
    if (work === undefined) return;
    steps?.delete(work);
    work.wake();
  }
}
