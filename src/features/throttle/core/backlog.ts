/** The backlog of a throttle: steps that sleep on long timers until the throttle wakes them. Pure. Times are in ms. */
import { omitUndefined } from '../../../core/values/omit-undefined';
import { type OfTenant, type Turns, isSameTenant } from './turns';

/** Identifies a step that a signal can wake. */
export interface StepAddress {
  readonly workflowId: string;
  readonly step: string;
}

export interface Sleeper extends StepAddress, OfTenant {
  /** Estimated start of its wait. The steps of a tenant are sorted by it. */
  readonly since: number;
  /** Present from its signal until it gets a permit or is refused again. */
  readonly wokenAt?: number;
}

/** Number of places that any step can take. */
export const BACKLOG_MAXIMUM = 1000;
/** Up to this length, a tenant gets a further place if it has fewer places than are left. */
const SHARED_MAXIMUM = 1750;
/** Up to this length, a tenant gets its first place. Limits the size of the throttle's state. */
const TOTAL_MAXIMUM = 2000;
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
  { workflowId, step, tenant }: StepAddress & OfTenant,
  refusals: number,
  now: number,
  turns: Turns,
): Sleeper[] | undefined {
  const known = backlog.find((one) => isSameStep(one, { workflowId, step }));
  const since = known?.since ?? now - refusals * POLL_TIME;
  const sleeper = { workflowId, step, since, ...omitUndefined({ tenant }) };
  if (known !== undefined) return backlog.map((one) => (one === known ? sleeper : one));
  if (!hasPlace(backlog, sleeper, turns)) return undefined;
  return [...backlog, sleeper].sort((a, b) => a.since - b.since);
}

/** Keeps places free for other tenants, because removing a sleeper to make room would cost a signal and a refusal. */
function hasPlace(backlog: readonly Sleeper[], sleeper: Sleeper, turns: Turns): boolean {
  if (backlog.length < BACKLOG_MAXIMUM) return true;
  const taken = backlog.filter((one) => isSameTenant(turns, one, sleeper)).length;
  return taken === 0 ? backlog.length < TOTAL_MAXIMUM : taken < SHARED_MAXIMUM - backlog.length;
}
