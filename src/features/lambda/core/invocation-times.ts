/**
 * Derives the phases of an invocation from its time limit. All times are in ms.
 *
 * 1. During its lifetime, the worker takes work.
 * 2. During the grace, it takes none, and running calls finish.
 * 3. While it closes, it hands unfinished steps back, and sends its last costs, reports and spans.
 */
import { CadreError } from '../../../core/errors/failures';

/** Time after an invocation in which Temporal invokes no other function, even if work arrives. */
export const COOL_OFF = 2000;
/** The grace in `cadre dev --serverless`. It is short, because Ctrl-C waits for it. */
export const LOCAL_GRACE = 10_000;

/**
 * A step that is handed back after the grace may reach a function that has run for as long. The share is under a
 * fifth, so that this function has enough time left to fail a step that never fits as OutOfTime.
 */
const GRACE_SHARE = 1 / 6;
const DEFAULT_GRACE_MINIMUM = 3000;
const LIFETIME_MINIMUM = 5000;
const CLOSING = 2000;
/** The last part of {@link CLOSING}, in which the handler closes its connection and returns. */
const RETURNING = 400;

export interface InvocationTimes {
  readonly lifetime: number;
  readonly grace: number;
  /** Time from the start of the invocation at which all waits end. */
  readonly deadline: number;
}

/** Throws ConfigInvalid if the grace leaves too little time for work. */
export function divideTimeLimit(timeLimit: number, chosenGrace?: number): InvocationTimes {
  const grace = chosenGrace ?? Math.max(DEFAULT_GRACE_MINIMUM, Math.round(timeLimit * GRACE_SHARE));
  const lifetime = timeLimit - grace - CLOSING;
  if (lifetime >= LIFETIME_MINIMUM) return { lifetime, grace, deadline: timeLimit - RETURNING };
  const needed = (LIFETIME_MINIMUM + grace + CLOSING) / 1000;
  const fix = chosenGrace === undefined ? 'Raise it, for example to 600 s' : 'Raise it, or lower `grace`';
  throw new CadreError(
    'ConfigInvalid',
    `Expected the function's time limit to be over ${needed} s, got ${Math.round(timeLimit / 1000)} s. ${fix}`,
  );
}
