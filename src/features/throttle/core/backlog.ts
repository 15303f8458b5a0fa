/** The backlog of a throttle: steps that sleep on long timers until the throttle wakes them. Pure. Times are in ms. */

/** Identifies a step that a signal can wake. */
export interface StepAddress {
  readonly workflowId: string;
  readonly step: string;
}

export interface Sleeper extends StepAddress {
  /** Estimated start of its wait. The backlog is sorted by it. */
  readonly since: number;
  /** Present from its signal until it gets a permit or is refused again. */
  readonly wokenAt?: number;
}

/** Limits the size of the throttle's state. */
export const BACKLOG_MAXIMUM = 1000;
/** Average time between two refusals of a step that polls. */
const POLL_TIME = 22_500;

export function isSameStep(a: StepAddress, b: StepAddress | undefined): boolean {
  return a.workflowId === b?.workflowId && a.step === b.step;
}

/** Returns the refusals that a sleeper would have if it polled. This ranks it among steps that do, such as batch rows. */
export function countRefusals({ since }: Sleeper, now: number): number {
  return (now - since) / POLL_TIME;
}

/** Adds a refused step. A known step keeps its place. Returns undefined if the backlog is full. */
export function addSleeper(
  backlog: readonly Sleeper[],
  { workflowId, step }: StepAddress,
  refusals: number,
  now: number,
): Sleeper[] | undefined {
  const known = backlog.find((one) => isSameStep(one, { workflowId, step }));
  const sleeper = { workflowId, step, since: known?.since ?? now - refusals * POLL_TIME };
  if (known !== undefined) return backlog.map((one) => (one === known ? sleeper : one));
  if (backlog.length >= BACKLOG_MAXIMUM) return undefined;
  return [...backlog, sleeper].sort((a, b) => a.since - b.since);
}
