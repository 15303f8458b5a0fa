import type { Work } from './work';

/**
 * Steps of this worker's batches that wait because a circuit breaker or a throttle has refused their calls. A successful call of
 * an agent wakes one of them, so that a batch speeds up as soon as the provider accepts more calls.
 */
export class RefusedSteps {
  /** For each agent, its waiting steps and the number of times that a throttle has refused each. */
  private readonly waiting = new Map<string, Map<Work, number>>();

  /** Waits for `ms`, until {@link wakeNext}, or until `work` is stopped. */
  async wait(agent: string, ms: number, work: Work, throttled = 0): Promise<void> {
    const steps = this.waiting.get(agent) ?? new Map<Work, number>();
    this.waiting.set(agent, steps.set(work, throttled));
    await work.pause(ms);
    steps.delete(work);
  }

  /** Wakes the step of `agent` that its throttle would admit first. Among equal steps, it wakes the one that has waited longest. */
  wakeNext(agent: string): void {
    const steps = this.waiting.get(agent);
    let next: Work | undefined;
    let most = -1;
    for (const [work, throttled] of steps ?? []) if (throttled > most) [next, most] = [work, throttled];
    if (next === undefined) return;
    steps?.delete(next);
    next.wake();
  }
}
