/**
 * A budget account as a pure state machine: its limits, what was used, and what is reserved for running
 * calls. The state is JSON. Messages contain the time.
 *
 * 1. Used and reserved amounts together never exceed a limit, unless a call uses more than was reserved for
 *    it.
 * 2. Reservations and settlements with the same id count once, however often they are sent.
 * 3. A reservation that is never settled counts in full. After a day, it is listed as `unseen`.
 * 4. A worker's message counts once, even if it is repeated for minutes. It is ignored if a later message
 *    from the worker has arrived.
 * 5. The account of an agent or a cadre is for one day (UTC). It starts each day with nothing used.
 *    Reservations belong to the day on which they were made.
 * 6. If an amount does not fit only because of other reservations, it is not refused. The worker asks again
 *    until the other reservations are settled, or are so old that their calls are assumed to be lost.
 * 7. A block takes at most a quarter of what is left. A block that does not fit does not count as refused.
 *    A block is never assumed to be lost, because its batch settles it when it continues.
 */
import { isRecord } from '../values/json';
import { type Amount, MICRO } from './usage';

/** Amounts that an account counts: the cost of calls, and steps. Whole numbers. */
export interface Spent extends Amount {
  readonly steps: number;
}

/** The maximum cost of a call. */
export interface MaximumCost extends Amount {
  /** True if the price of the call's model is not known. */
  readonly unpriced?: true;
}

/** The limits of an account. A missing unit has no limit. 0 allows nothing. */
export type Limits = Partial<Spent>;

/** A reserved amount that is not settled yet. */
export interface Reservation extends Spent {
  /** Time of the reservation, in ms since 1970. */
  readonly at: number;
  readonly isBlock?: true;
}

/** The state of an account. */
export interface AccountState {
  readonly version: 1;
  readonly account: string;
  readonly limits: Limits;
  /** Number of changes of the limits. -1 if the account has not received any limits yet. */
  readonly revision: number;
  /** The day (UTC) of the account, such as `2026-01-31`. Absent for a task's account. */
  readonly day?: string;
  /** Total of all settled amounts. */
  readonly used: Spent;
  /** Total of the reservations that were not settled within a day. */
  readonly unseen: Spent;
  /** The sum of {@link reservations}. */
  readonly reserved: Spent;
  /** Open reservations, by id. */
  readonly reservations: Readonly<Record<string, Reservation>>;
  /** Number of refused reservations. */
  readonly refused: number;
  /** The last refusal. Absent if the limits have changed since. */
  readonly short?: Shortfall & { readonly at: number };
  /** The last message of each worker, with its refused operations. */
  readonly workers: Readonly<Record<string, LastMessage>>;
}

/** The last message of a worker. */
interface LastMessage {
  readonly turn: number;
  readonly at: number;
  /** Absent if all operations succeeded. */
  readonly short?: AccountReply['short'];
}

/** Why a reservation was refused. Money is in US dollars. */
export interface Shortfall {
  readonly account: string;
  readonly limit: 'tokens' | 'money' | 'calls' | 'steps' | 'depth' | 'wallTime';
  readonly allowed: number;
  /** Includes reservations that were never settled. */
  readonly used: number;
  readonly reserved: number;
  readonly asked: number;
  /**
   * Present if the amount may fit once other reservations are settled. The worker then asks again, and the
   * reservation does not count as refused.
   */
  readonly later?: true;
  /** Present if a `map` has reached the limit: an estimate of the limit with which its remaining rows finish. */
  readonly suggested?: number;
}

/** Returns the fields of a {@link Shortfall} in `value`, or undefined if `value` is not one. */
export function readShortfall(value: unknown): Shortfall | undefined {
  if (!isRecord(value)) return undefined;
  const { account, limit, allowed, used, reserved, asked, suggested } = value;
  const numbers = [allowed, used, reserved, asked].every((number) => typeof number === 'number');
  return typeof account === 'string' && LIMIT_NAMES.some((one) => one === limit) && numbers
    ? ({
        account,
        limit,
        allowed,
        used,
        reserved,
        asked,
        ...(typeof suggested === 'number' && { suggested }),
      } as Shortfall)
    : undefined;
}

/** Returns true if `details` contains {@link Shortfall.later}. */
export function mayFitLater(details: unknown): boolean {
  return isRecord(details) && details['later'] === true;
}

/** Returns true if the amount would fit after all reservations were released. */
export function wouldFitAlone({ limit, allowed, used, reserved, asked }: Shortfall): boolean {
  if (limit !== 'tokens' && limit !== 'money' && limit !== 'calls') return false;
  return reserved > 0 && whole(used) + whole(asked) <= whole(allowed);
}

/** Returns the limit that would be enough even if all reservations are used in full. */
export function neededFor({ used, reserved, asked }: Shortfall): number {
  return (whole(used) + whole(reserved) + whole(asked)) / MICRO;
}

/** Returns the limit to propose for a resume. The time that a task still needs is unknown, so its limit doubles. */
export function suggestLimit(short: Shortfall): number {
  if (short.limit === 'wallTime') return 2 * short.allowed;
  return short.suggested ?? neededFor(short);
}

/** Converts an amount to whole millionths, so that sums of dollars are exact. */
function whole(amount: number): number {
  return Math.round(amount * MICRO);
}

const LIMIT_NAMES = [
  'tokens',
  'money',
  'calls',
  'steps',
  'depth',
  'wallTime',
] as const satisfies Shortfall['limit'][];

/**
 * An operation on an account. Settling with zero amounts releases the reservation. Ids with the same part
 * before the first `/` belong to the same action.
 */
export type AccountOperation = { readonly id: string } & (
  | {
      readonly do: 'reserve';
      readonly amount: Spent;
      /** Present if the reservation is a block for many calls. */
      readonly isBlock?: true;
    }
  | {
      readonly do: 'settle';
      readonly amount: Spent;
      /** Parts of a block that become separate reservations, by id. */
      readonly keeps?: Readonly<Record<string, Spent>>;
    }
);

/** A message from a worker to an account. */
export interface AccountExchange {
  readonly worker: string;
  /** Number of the worker's message. A repeated message has the same number. */
  readonly turn: number;
  readonly limits: Limits;
  readonly revision: number;
  /** At most {@link OPERATIONS_MAXIMUM} operations, applied in order. */
  readonly operations: readonly AccountOperation[];
}

/** The account's answer: the refused operations, by index. All others succeeded. */
export interface AccountReply {
  readonly short: Readonly<Record<string, Shortfall>>;
}

export const OPERATIONS_MAXIMUM = 500;
export const NOTHING_SPENT: Spent = { tokens: 0, microUsd: 0, calls: 0, steps: 0 };
const UNITS = ['tokens', 'microUsd', 'calls', 'steps'] as const satisfies (keyof Spent)[];
/** An account grants a block only if this many such blocks would fit. */
const BLOCKS_FITTING = 4;
const DAY = 24 * 60 * 60 * 1000;
/**
 * Age in ms up to which calls wait for a reservation to be settled. The call of an older reservation has
 * probably been lost.
 */
export const RESERVATION_WAIT_MAXIMUM = 10 * 60 * 1000;

/** Returns an account that has received no messages yet. */
export function newAccount(account: string): AccountState {
  return {
    version: 1,
    account,
    limits: {},
    revision: -1,
    used: NOTHING_SPENT,
    unseen: NOTHING_SPENT,
    reserved: NOTHING_SPENT,
    reservations: {},
    refused: 0,
    workers: {},
  };
}

/** Returns true for the accounts of agents, tenants and cadres. */
export function isDaily(account: string): boolean {
  return !account.startsWith('task.');
}

/** Returns true for the settlement of a block. It has the limits of the block's time, which may have changed since. */
export function settlesBlock(operation: AccountOperation): boolean {
  return operation.do === 'settle' && operation.keeps !== undefined;
}

/** Returns the account after a message at the time `now` (ms since 1970), and the answer. */
export function exchange(
  before: AccountState,
  message: AccountExchange,
  now: number,
): readonly [AccountState, AccountReply] {
  const state = current(before, now);
  const known = state.workers[message.worker];
  if (known !== undefined && known.turn >= message.turn) {
    return [state, { short: (known.turn === message.turn && known.short) || {} }];
  }
  const hasOldLimits = message.operations.length > 0 && message.operations.every(settlesBlock);
  const draft = draftOf(hasOldLimits ? state : configured(state, message));
  const short: Record<string, Shortfall> = {};
  for (const [index, operation] of message.operations.entries()) {
    const problem = problemOf(draft, operation, now);
    if (problem === undefined) {
      applyOperation(draft, operation, now);
      continue;
    }
    short[index] = problem;
    if (problem.later) continue;
    draft.refused += 1;
    draft.short = { ...problem, at: now };
  }
  const heard: LastMessage = {
    turn: message.turn,
    at: now,
    ...(Object.keys(short).length === 0 ? {} : { short }),
  };
  const workers = { ...state.workers, [message.worker]: heard };
  return [{ ...draft, reservations: { ...draft.reservations }, workers }, { short }];
}

/**
 * Returns the account at the time `now` (ms since 1970): with the current day, and without expired entries.
 */
export function current(state: AccountState, now: number): AccountState {
  const day = new Date(now).toISOString().slice(0, 10);
  if (isDaily(state.account) && state.day !== day) {
    const { short: _over, ...rest } = state;
    return { ...rest, day, ...NOTHING_YET, refused: 0, workers: recent(state.workers, now) };
  }
  const old = Object.entries(state.reservations).filter(
    ([, { at, steps, isBlock }]) => at <= now - DAY && steps === 0 && !isBlock,
  );
  if (old.length === 0) return state;
  const reservations = { ...state.reservations };
  for (const [id] of old) delete reservations[id];
  const sum = old.reduce((total, [, one]) => plus(total, one), NOTHING_SPENT);
  return {
    ...state,
    reservations,
    reserved: minus(state.reserved, sum),
    unseen: plus(state.unseen, sum),
    workers: recent(state.workers, now),
  };
}

const NOTHING_YET = {
  used: NOTHING_SPENT,
  unseen: NOTHING_SPENT,
  reserved: NOTHING_SPENT,
  reservations: {},
} as const;

/** Time in ms for which a worker repeats a message. */
export const RESEND_MAXIMUM = 60_000;
/** Time in ms for which an account keeps a sender. The margin is for the retries of the sender's connection. */
const SENDER_MEMORY = 5 * RESEND_MAXIMUM;

/** Returns the account without the senders that can repeat no message. Each invocation of a function is a new sender. */
export function forgetSenders(state: AccountState, now: number): AccountState {
  return { ...state, workers: recent(state.workers, now, SENDER_MEMORY) };
}

function recent(workers: AccountState['workers'], now: number, age = DAY): AccountState['workers'] {
  return Object.fromEntries(Object.entries(workers).filter(([, { at }]) => at > now - age));
}

/**
 * Applies the limits with the highest revision. If the revision is the same, the later limits apply. Two
 * clients may have changed the limits of a task at the same time, so the higher value of each applies.
 */
function configured(state: AccountState, { limits: told, revision }: AccountExchange): AccountState {
  if (revision < state.revision) return state;
  const both = revision === state.revision && !isDaily(state.account);
  const limits = both ? larger(state.limits, told) : told;
  const same = UNITS.every((unit) => limits[unit] === state.limits[unit]);
  if (same) return revision === state.revision ? state : { ...state, revision };
  const { short: _over, ...rest } = state;
  return { ...rest, limits, revision };
}

function larger(one: Limits, other: Limits): Limits {
  const limits = UNITS.map((unit) => [unit, Math.max(one[unit] ?? -1, other[unit] ?? -1)] as const);
  return Object.fromEntries(limits.filter(([, limit]) => limit >= 0));
}

function problemOf(state: AccountState, operation: AccountOperation, now: number): Shortfall | undefined {
  if (operation.do === 'settle') return undefined;
  if (!operation.isBlock) return shortfall(state, operation, now);
  const short = shortfall(state, { ...operation, amount: times(operation.amount, BLOCKS_FITTING) }, now);
  return short && { ...short, later: true };
}

/** Returns why a reservation does not fit, or undefined if it fits. An existing reservation always fits. */
function shortfall(
  state: AccountState,
  { id, amount }: AccountOperation,
  now: number,
): Shortfall | undefined {
  if (Object.hasOwn(state.reservations, id)) return undefined;
  const over = (unit: keyof Spent, given: Spent = NOTHING_SPENT): boolean => {
    const limit = state.limits[unit];
    return (
      limit !== undefined &&
      amount[unit] > 0 &&
      amountTowardsLimit(state, unit) - given[unit] + amount[unit] > limit
    );
  };
  const units = UNITS.filter((unit) => over(unit));
  if (units.length === 0) return undefined;
  const underWay = runningReservations(state, id, now);
  // Report limits that waiting cannot help with first. Steps are never released once they have started.
  const final = units.find((unit) => unit === 'steps' || over(unit, underWay));
  const unit = final ?? units[0] ?? 'tokens';
  const shown = (value: number): number => shownAmount(unit, value);
  return {
    account: state.account,
    limit: unit === 'microUsd' ? 'money' : unit,
    allowed: shown(state.limits[unit] ?? 0),
    used: shown(state.used[unit] + state.unseen[unit]),
    reserved: shown(state.reserved[unit]),
    asked: shown(amount[unit]),
    ...(final === undefined ? { later: true } : {}),
  };
}

/**
 * Returns the reservations of other actions whose calls may still be running. Earlier attempts of the same
 * action are not included, because they have ended.
 */
function runningReservations({ reservations }: AccountState, id: string, now: number): Spent {
  const action = actionOf(id);
  return Object.entries(reservations)
    .filter(([, { at, isBlock }]) => isBlock === true || at > now - RESERVATION_WAIT_MAXIMUM)
    .filter(([other]) => actionOf(other) !== action)
    .reduce((sum, [, one]) => plus(sum, one), NOTHING_SPENT);
}

function actionOf(id: string): string {
  const [action = ''] = id.split('/', 1);
  return action;
}

/** Returns an amount for display. Money is in US dollars. */
export function shownAmount(unit: keyof Spent, amount: number): number {
  return unit === 'microUsd' ? amount / MICRO : amount;
}

/** Returns the amount that counts towards the limit of `unit`. */
export function amountTowardsLimit({ used, unseen, reserved }: AccountState, unit: keyof Spent): number {
  return used[unit] + unseen[unit] + reserved[unit];
}

/** A copy of an account that the operations of one message change in place. */
interface Draft extends Omit<AccountState, 'used' | 'reserved' | 'reservations' | 'refused' | 'short'> {
  used: Spent;
  reserved: Spent;
  readonly reservations: Record<string, Reservation>;
  refused: number;
  short?: NonNullable<AccountState['short']>;
}

function draftOf(state: AccountState): Draft {
  // Without a prototype, `__proto__` is an id like any other.
  const reservations = Object.create(null) as Draft['reservations'];
  return { ...state, reservations: Object.assign(reservations, state.reservations) };
}

function applyOperation(draft: Draft, operation: AccountOperation, now: number): void {
  const { do: what, id, amount } = operation;
  const there = draft.reservations[id];
  if (what === 'reserve' && there === undefined) {
    draft.reservations[id] = { ...onlySpent(amount), at: now, ...(operation.isBlock && { isBlock: true }) };
    draft.reserved = plus(draft.reserved, amount);
  }
  // A missing reservation was already settled, or belongs to an earlier day.
  if (what === 'settle' && there !== undefined) {
    delete draft.reservations[id];
    draft.reserved = minus(draft.reserved, there);
    draft.used = plus(draft.used, amount);
    // The calls keep the age of their block, so that other calls do not wait longer for a lost one.
    for (const [call, drawn] of Object.entries(operation.keeps ?? {}))
      applyOperation(draft, { do: 'reserve', id: call, amount: drawn }, there.at);
  }
}

function onlySpent({ tokens, microUsd, calls, steps }: Spent): Spent {
  return { tokens, microUsd, calls, steps };
}

export function plus(a: Spent, b: Spent): Spent {
  return {
    tokens: a.tokens + b.tokens,
    microUsd: a.microUsd + b.microUsd,
    calls: a.calls + b.calls,
    steps: a.steps + b.steps,
  };
}

export function times({ tokens, microUsd, calls, steps }: Spent, factor: number): Spent {
  return {
    tokens: tokens * factor,
    microUsd: microUsd * factor,
    calls: calls * factor,
    steps: steps * factor,
  };
}

export function minus(a: Spent, b: Spent): Spent {
  return {
    tokens: a.tokens - b.tokens,
    microUsd: a.microUsd - b.microUsd,
    calls: a.calls - b.calls,
    steps: a.steps - b.steps,
  };
}
