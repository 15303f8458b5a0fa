/**
 * Charges of one attempt's calls. The maximum cost of a call is reserved first, and replaced by the actual
 * cost later.
 */
import type { MaximumCost } from '../../core/budget/account';
import type { Amount } from '../../core/budget/usage';
import type { CallEntry } from '../../storage/calls/call-journal';
import type { AgentLog } from '../agent-log';
import type { Charge } from './charge';

export interface CallReservation extends MaximumCost {
  /** The model without a price, if it is an advisor or a fallback of the call's own model. */
  readonly unpricedModel?: string;
}

export class CallCharges {
  /** Accounts of agents that replace the attempt's own agent, by name. */
  private readonly payers = new Map<string, Charge | undefined>();
  private readonly settling: Promise<void>[] = [];

  constructor(
    private readonly charge: Charge | undefined,
    private readonly log: AgentLog,
  ) {}

  addPayer(agent: string, charge: Charge | undefined): void {
    this.payers.set(agent, charge);
  }

  async reserve(entry: CallEntry): Promise<void> {
    if (entry.reserves === undefined) return;
    const { unpricedModel = entry.name, ...cost }: CallReservation = entry.reserves;
    await this.findCharge(entry)?.reserve(makeReservationId(entry), cost, unpricedModel);
  }

  settle(entry: CallEntry, { tokens, microUsd, calls }: Amount): void {
    if (entry.reserves === undefined) return;
    const used = { tokens, microUsd, calls };
    const settled = this.findCharge(entry)?.settle(
      makeReservationId(entry),
      used,
      mayDefer(used, entry.reserves),
    );
    settled?.catch((error: unknown) => this.log.warn('The cost of a call could not be charged', { error }));
    if (settled !== undefined) this.settling.push(settled);
  }

  /** Resolves when the accounts have received all costs. */
  async settled(): Promise<void> {
    for (const charge of [this.charge, ...this.payers.values()]) charge?.flush?.();
    await Promise.allSettled(this.settling);
  }

  hasBudget(entry: CallEntry): boolean {
    return this.findCharge(entry) !== undefined;
  }

  private findCharge({ payer }: CallEntry): Charge | undefined {
    return payer === undefined ? this.charge : this.payers.get(payer);
  }
}

/** Returns true if the reservation covers the cost of a paid call, so that a late report cannot cause overspending. */
function mayDefer(used: Amount, reserved: Amount): boolean {
  const units = ['tokens', 'microUsd', 'calls'] as const;
  return units.some((unit) => used[unit] > 0) && units.every((unit) => used[unit] <= reserved[unit]);
}

/**
 * Length of the part of a key that is used in reservations: the number of the call and 48 bits of its hash.
 */
const KEY_LENGTH = 6 + 1 + 12;

/**
 * Returns an id for a reservation. Each attempt has its own, so that it cannot release the reservation of
 * another attempt.
 */
function makeReservationId({ call, try: number, by }: CallEntry): string {
  return `${call.slice(0, KEY_LENGTH)}.${number}.${by}`;
}
