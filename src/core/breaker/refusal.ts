/**
 * Refused calls. A breaker or a throttle refused the call, or the remaining budget is reserved for other calls. The
 * workflow receives a refusal as a failure of type `BreakerOpen` or `Paced`, with a {@link Refusal} as its
 * details.
 */
import type { FailureInfo, FailureType } from '../errors/failures';
import { isRecord } from '../values/json';
import { type HandedBack, type UnwrittenResult, handedBackOf } from '../attempt/handed-back';
import { omitUndefined } from '../values/omit-undefined';
import { recordedField } from '../attempt/recorded';
import { STORES } from '../errors/store-outage';

/**
 * Why a call was refused. `paced`: the provider asked for a pause. `failing`: recent calls failed, and the
 * running ones decide whether the breaker opens. `setAside`: no breaker is involved, but the remaining budget
 * is reserved for other calls.
 */
export type RefusalCause = 'open' | 'halfOpen' | 'isolated' | 'paced' | 'failing' | 'setAside';

/** A call that a breaker, a budget or the provider refused. It does not count as an attempt. */
export interface Refusal extends HandedBack {
  /** The breaker's key. If `why` is `setAside`, the budget's account. For a throttle, `throttle KEY`. */
  readonly breaker: string;
  readonly why: RefusalCause;
  /** Time in ms after which to ask again, including jitter. */
  readonly retryAfter: number;
  /** Present if an attempt of the step had started, so the step may have had an effect. */
  readonly began?: true;
  /** @internal Present in the pause before an extra attempt: the error of the last attempt. That attempt does count. */
  readonly lastError?: string;
}

/** The `breaker` of a `paced` refusal by a worker that lacks the encryption key of the step's data. */
export const MISSING_KEY = 'encryption key';

/** The `breaker` of a `paced` refusal by a worker that runs as many local MCP servers as it may. */
export const MCP_PROGRAMS = 'limit of local MCP servers';

const THROTTLE = 'throttle ';

/** Returns the cause of a throttle's refusal. It reuses causes of breakers, because a new one would change released types. */
export function throttleRefusal(key: string, hasAnswered: boolean): Pick<Refusal, 'breaker' | 'why'> {
  return { breaker: `${THROTTLE}${key}`, why: hasAnswered ? 'paced' : 'failing' };
}

export function isThrottle({ breaker, why }: Pick<Refusal, 'breaker' | 'why'>): boolean {
  return (why === 'paced' || why === 'failing') && breaker.startsWith(THROTTLE);
}

export const BUSY_WORDS = 'it gets more requests than it can answer';
const BUSY = 'busy budget ';

/** Returns the cause of a wait for an account that has no room. It too reuses a cause of breakers. */
export function busyRefusal(account: string): Pick<Refusal, 'breaker' | 'why'> {
  return { breaker: `${BUSY}${account}`, why: 'paced' };
}

export function isBusyBudget({ breaker, why }: Pick<Refusal, 'breaker' | 'why'>): boolean {
  return why === 'paced' && breaker.startsWith(BUSY);
}

const UNAVAILABLE = 'unavailable ';

/** Returns the cause of the pause before an extra attempt. `service`: such as `model openai/gpt-6-luna`. */
export function outageRefusal(service: string): Pick<Refusal, 'breaker' | 'why'> {
  return { breaker: `${UNAVAILABLE}${service}`, why: 'paced' };
}

function isOutage({ breaker, why }: Pick<Refusal, 'breaker' | 'why'>): boolean {
  return why === 'paced' && breaker.startsWith(UNAVAILABLE);
}

/** Returns true if the field `breaker` names another part than a breaker, together with its kind. */
function namesOtherPart(refusal: Pick<Refusal, 'breaker' | 'why'>): boolean {
  if (refusal.breaker === MCP_PROGRAMS) return true;
  return isStore(refusal) || isThrottle(refusal) || isBusyBudget(refusal) || isOutage(refusal);
}

/** Longest wait in ms of a step that its throttle does not wake. Released versions recorded no longer one. */
export const THROTTLE_POLL_MAXIMUM = 30_000;

/** Returns true if a throttle may end the wait before `retryAfter`. */
export function isWakeable(refusal: Pick<Refusal, 'breaker' | 'why' | 'retryAfter'>): boolean {
  return isThrottle(refusal) && refusal.retryAfter > THROTTLE_POLL_MAXIMUM;
}

/** Returns the words before the length of a wait. */
export function formatWaits(refusal: Pick<Refusal, 'breaker' | 'why' | 'retryAfter'>): string {
  return isWakeable(refusal) ? 'waits up to' : 'waits';
}

/** Returns true if the failure only means that the call must wait. */
export function isRefusal({ type }: Pick<FailureInfo, 'type'>): boolean {
  return REFUSALS.some((one) => one === type);
}

/** Returns true for a short refusal. The call then waits, whatever its agent's `onOpen` says. */
export function isShortRefusal(why: RefusalCause): boolean {
  return why === 'paced' || why === 'failing' || why === 'setAside';
}

const REFUSALS: readonly FailureType[] = ['BreakerOpen', 'Paced'];
const CAUSES: readonly string[] = [
  'open',
  'halfOpen',
  'isolated',
  'paced',
  'failing',
  'setAside',
] satisfies RefusalCause[];

/** Default wait in ms, used if the details of a refusal are invalid. */
const RETRY_DEFAULT = 30_000;
const RETRY_MAXIMUM = 7 * 24 * 60 * 60 * 1000;

/** Reads the details of a refusal. Invalid details give a refusal with default values. */
export function readRefusal(details: unknown): Refusal {
  const fields = isRecord(details) ? details : {};
  const { breaker, why, retryAfter, attemptsUsed, checkpoint, called, held, throttled, began } = fields;
  const wait = typeof retryAfter === 'number' && retryAfter >= 0 ? retryAfter : RETRY_DEFAULT;
  const used = typeof attemptsUsed === 'number' && Number.isInteger(attemptsUsed) ? attemptsUsed : 0;
  return {
    breaker: typeof breaker === 'string' ? breaker : '',
    why: CAUSES.some((cause) => cause === why) ? (why as RefusalCause) : 'open',
    retryAfter: Math.min(RETRY_MAXIMUM, Math.ceil(wait)),
    attemptsUsed: Math.max(0, used),
    ...omitUndefined({ checkpoint }),
    ...(called === true ? { called } : {}),
    ...recordedField(fields),
    ...(typeof held === 'number' && held > 0 ? { held } : {}),
    ...(typeof throttled === 'number' && throttled > 0 ? { throttled } : {}),
    ...(Array.isArray(fields['unwritten']) ? { unwritten: fields['unwritten'] as UnwrittenResult[] } : {}),
    ...(began === true ? { began } : {}),
    ...(typeof fields['lastError'] === 'string' ? { lastError: fields['lastError'] } : {}),
  };
}

/** Returns the initial state of the next attempt after a refusal and its wait. */
export function afterRefusal(refused: HandedBack): HandedBack {
  return { ...handedBackOf(refused), waited: true };
}

/** Texts that explain why a call waits. They follow the text of {@link waitsFor}. */
export const REFUSAL_WORDS = {
  open: 'it is open',
  halfOpen: 'it is being probed',
  isolated: 'it is isolated by hand',
  paced: 'its provider asked to slow down',
  failing: 'recent calls failed, and the running ones decide whether it opens',
  setAside: 'the rest of it is reserved for other calls',
} as const satisfies Record<RefusalCause, string>;

export function isStore({ breaker, why }: Pick<Refusal, 'breaker' | 'why'>): boolean {
  return why === 'paced' && Object.values<string>(STORES).includes(breaker);
}

/** Returns the text that explains why a call waits. */
export function whyWaiting({
  breaker,
  why,
  lastError,
}: Pick<Refusal, 'breaker' | 'why'> & { readonly lastError?: string }): string {
  if (lastError !== undefined) return lastError;
  if (isStore({ breaker, why })) return 'it is down or full';
  if (isBusyBudget({ breaker, why })) return BUSY_WORDS;
  if (breaker === MCP_PROGRAMS) return 'other steps of the worker use them all';
  if (isThrottle({ breaker, why })) return why === 'paced' ? 'its limit is reached' : 'it does not answer';
  return breaker === MISSING_KEY ? 'the worker does not have it, or cannot get it' : REFUSAL_WORDS[why];
}

/** Returns the name of the breaker, throttle or budget that a refused call waits for. */
export function waitsFor({ breaker, why }: Pick<Refusal, 'breaker' | 'why'>): string {
  if (breaker === MISSING_KEY) return `an ${MISSING_KEY}`;
  if (namesOtherPart({ breaker, why })) return `the ${breaker}`;
  return `the ${why === 'setAside' ? 'budget' : 'breaker'} ${breaker}`;
}

/** Returns the summary of the timer for a refused step. */
export function refusalTimer(step: string, { breaker, why }: Pick<Refusal, 'breaker' | 'why'>): string {
  if (breaker === MISSING_KEY || namesOtherPart({ breaker, why })) return `${step}: ${breaker}`;
  return `${step}: ${why === 'setAside' ? 'budget' : 'breaker'} ${breaker}`;
}
