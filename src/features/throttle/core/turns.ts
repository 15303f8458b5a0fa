/**
 * The order in which tenants get the permits of a throttle. Pure. Times are in ms.
 *
 * A tenant joins at the end, and returns there with each permit. Steps without a tenant count as one tenant.
 * Without `turns`, all steps count as one tenant.
 */

export interface OfTenant {
  /** A hash of the tenant. */
  readonly tenant?: string;
}

export interface Turn extends OfTenant {
  /** Time at which its next refused step should ask again. */
  readonly next?: number;
  /** Time until which it keeps its position for steps that wait on timers. */
  readonly until?: number;
}

export type Turns = readonly Turn[] | undefined;

/** Returns the number of tenants whose turn comes earlier. A tenant that has left is last. */
export function countAhead(turns: Turns, { tenant }: OfTenant): number {
  const index = turns?.findIndex((turn) => turn.tenant === tenant) ?? 0;
  return index < 0 ? (turns?.length ?? 0) : index;
}

export function isSameTenant(turns: Turns, a: OfTenant, b: OfTenant): boolean {
  return turns === undefined || a.tenant === b.tenant;
}

/** Adds the tenants of `steps`, and removes those that no longer wait. */
export function updateTurns(turns: readonly Turn[], steps: readonly OfTenant[], now: number): Turn[] {
  const present = new Set(steps.map(({ tenant }) => tenant));
  const kept = turns.filter(({ tenant, until = 0 }) => present.has(tenant) || now < until);
  for (const { tenant } of kept) present.delete(tenant);
  return [...kept, ...[...present].map((tenant) => (tenant === undefined ? {} : { tenant }))];
}

/** Moves a tenant that got a permit to the end. */
export function endTurn(turns: Turns, { tenant }: OfTenant): Turns {
  if (turns === undefined) return undefined;
  return [...turns.filter((one) => one.tenant !== tenant), ...turns.filter((one) => one.tenant === tenant)];
}

/** Returns the first step of each tenant, then the second of each, and so on. */
export function interleave<Step extends OfTenant>(turns: Turns, steps: readonly Step[]): readonly Step[] {
  if (turns === undefined || turns.length < 2) return steps;
  const ranks = new Map(turns.map(({ tenant }, position) => [tenant, position]));
  const ranked = steps.map((step) => {
    const rank = ranks.get(step.tenant) ?? turns.length;
    ranks.set(step.tenant, rank + turns.length);
    return { step, rank };
  });
  return ranked.sort((a, b) => a.rank - b.rank).map(({ step }) => step);
}

/**
 * Returns when a refused step should ask again: at `next`, behind all refused steps, or at its tenant's turn if
 * that is over a round earlier. `spacing` is the time between two permits.
 */
export function estimateTurn(
  turns: Turns,
  step: OfTenant,
  { now, next, spacing }: { readonly now: number; readonly next: number; readonly spacing: number },
): number {
  if (turns === undefined || turns.length < 2) return next;
  const ahead = countAhead(turns, step);
  const turn = Math.max(turns[ahead]?.next ?? 0, now + (ahead + 1) * spacing);
  return turn + turns.length * spacing < next ? turn : next;
}

/** Records that a step asks again at `at`, and keeps the position of its tenant until `until`. */
export function expectReturn(
  turns: Turns,
  { tenant }: OfTenant,
  { at, until, spacing }: { readonly at?: number; readonly until: number; readonly spacing: number },
): Turns {
  return turns?.map((turn) =>
    turn.tenant === tenant
      ? {
          ...turn,
          ...(at !== undefined && { next: Math.ceil(at + turns.length * spacing) }),
          until: Math.max(turn.until ?? 0, until),
        }
      : turn,
  );
}
