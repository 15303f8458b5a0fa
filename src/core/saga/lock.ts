/**
 * Locks. A lock gives one saga at a time the exclusive use of a key, such as `order-42`. `client/saga/locks.ts`
 * checks whether a holder has ended.
 *
 * 1. A lock is an open workflow whose id contains the key. The server allows only one, so a key has one
 *    holder.
 * 2. The root identifies the holder. All attempts, continue-as-new runs and resumes of one saga are therefore
 *    the same holder.
 * 3. If the holder is terminated, the lock stays held, because the holder's effects are not undone yet.
 */
import { WEB_UI_END, escaped, escapedLine, utc } from '../text/details-text';
import { CadreError, inputInvalid } from '../errors/failures';
import { isRecord } from '../values/json';
import { validKey } from '../naming/key';
import { HOLDER } from '../naming/names';
import { omitUndefined } from '../values/omit-undefined';

/** The saga that holds a key. */
export interface LockHolder {
  /** Id of the workflow that acquired the key. */
  readonly workflowId: string;
  /** Identifies the first execution of the saga. See {@link Envelope.root}. */
  readonly root: string;
}

/** A key and its holder. */
export interface LockState {
  readonly key: string;
  readonly holder: LockHolder;
  /** In ms since 1970. */
  readonly since: number;
}

/**
 * The input of a lock's workflow. `since`: the time at which the holder got the key, in ms since 1970.
 * Default: now.
 */
export interface LockStart {
  readonly key: string;
  readonly holder: LockHolder;
  readonly since?: number;
}

/** The request to acquire a key. */
export interface LockRequest {
  readonly key: string;
  /** Present if the activity is retried until the key is free. */
  readonly waits?: true;
}

/** The request to release a key. Contains the holder's root. */
export interface LockRelease {
  readonly root: string;
}

/** Acquires locks. */
export interface Locks {
  /**
   * Resolves when `holder` has the key, or at once if it already does. Takes over the key if the current
   * holder has ended. Throws LockHeld, InputInvalid for a wrong key, or Temporal's errors.
   */
  acquire(key: string, holder: LockHolder): Promise<void>;
}

/**
 * State of a holder.
 *
 * - `open`: it is running.
 * - `ended`: its steps are completed or undone.
 * - `cutOff`: it was terminated or timed out, and its steps are not undone.
 * - `gone`: the retention period of its history is over.
 */
export type HolderKind = 'open' | 'ended' | 'cutOff' | 'gone';

/** Returns the initial state of a lock. `now`: in ms since 1970. Throws InputInvalid. */
export function lockState(start: unknown, now: number): LockState {
  const { key, holder, since = now } = isRecord(start) ? start : {};
  const by = readHolder(holder);
  if (by === undefined) throw inputInvalid('`holder`', '{ workflowId, root } with texts', holder);
  if (!isTime(since)) throw inputInvalid('`since`', 'milliseconds since 1970', since);
  return { key: validKey('lock', key), holder: by, since };
}

/** Returns true if `release` comes from the holder. */
export function isReleasedBy({ holder }: LockState, release: unknown): boolean {
  return isRecord(release) && release['root'] === holder.root;
}

/** Returns the memo of a lock. {@link readLockMemo} can read it without a worker. */
export function lockMemo({ key, holder, since }: LockStart): Record<string, unknown> {
  return { key, [HOLDER]: holder, ...omitUndefined({ since }) };
}

/**
 * Returns the lock that `memo` describes, or undefined if it is not the memo of a lock. `startedAt`: in ms
 * since 1970.
 */
export function readLockMemo(memo: unknown, startedAt: number): LockState | undefined {
  const { key, [HOLDER]: holder, since } = isRecord(memo) ? memo : {};
  const by = readHolder(holder);
  if (typeof key !== 'string' || by === undefined) return undefined;
  return { key, holder: by, since: isTime(since) ? since : startedAt };
}

/**
 * Returns the first run of the holder's workflow. The root has the form `<workflow id>/<run id>`, followed by
 * `~<run id>` if a later run started the work again.
 */
export function firstRunOf({ workflowId, root }: LockHolder): { workflowId: string; runId?: string } {
  const slash = root.lastIndexOf('/');
  if (slash <= 0) return { workflowId };
  const [runId = ''] = root.slice(slash + 1).split('~');
  return { workflowId: root.slice(0, slash), runId };
}

/** Returns a one-line summary for lists in the Web UI. */
export function lockSummary({ key, holder }: LockStart): string {
  return escapedLine(`${key}: held by ${holder.workflowId}`);
}

/** Returns a lock's holder as short Markdown for the Web UI's current details. */
export function lockDetails({ key, holder, since }: LockState): string {
  // The Web UI (2.42.1) clips the last line.
  return `**${escaped(key)}** is held by **${escaped(holder.workflowId)}** since ${utc(since)}\n${WEB_UI_END}`;
}

/**
 * Returns the LockHeld error for a key. `held`: the current lock. `workflowId`: the id of the lock's
 * workflow.
 */
export function lockHeld(
  held: LockState,
  kind: Exclude<HolderKind, 'ended'>,
  workflowId: string,
): CadreError {
  const { key, holder, since } = held;
  const what = WHAT_TO_DO[kind](holder.workflowId, workflowId);
  return new CadreError(
    'LockHeld',
    `"${key}" is held by ${holder.workflowId} since ${utc(since)}, which ${what}`,
    { details: { ...held, is: kind } },
  );
}

const WHAT_TO_DO = {
  open: (holder) =>
    `has not ended: wait for it, or cancel it with \`cadre cancel ${holder}\` (or ${holder}.resume, if that workflow continues it)`,
  cutOff: (holder) =>
    `was terminated or timed out, and its steps are not undone: undo them with \`cadre saga resume ${holder}\``,
  gone: (_holder, lock) =>
    `is no longer on the server: check its effects yourself, then terminate the workflow ${lock}`,
} as const satisfies Record<Exclude<HolderKind, 'ended'>, (holder: string, lock: string) => string>;

function readHolder(value: unknown): LockHolder | undefined {
  const { workflowId, root } = isRecord(value) ? value : {};
  if (typeof workflowId !== 'string' || workflowId === '') return undefined;
  if (typeof root !== 'string' || root === '') return undefined;
  return { workflowId, root };
}

/** The latest time that a Date can represent, in ms since 1970. */
const LAST_TIME = 8.64e15;

function isTime(value: unknown): value is number {
  return Number.isSafeInteger(value) && Number(value) >= 0 && Number(value) <= LAST_TIME;
}
