/** The data of a retry, a cancellation, a dismissal or an acceptance by selection. */
import type { ChangedCall } from '../../../core/delegation/changed-call';
import type { FixedSelection } from '../../../core/task/selection';

export type BulkAction = 'retry' | 'cancel';

/** Programs read `action`, so the default of the exported types stays {@link BulkAction}. */
export type AnyAction = BulkAction | 'dismiss' | 'accept';

/** A task, or one of its steps. */
export interface BulkItem {
  /** Id of the task, turn, job, row or batch. */
  readonly id: string;
  readonly step?: string;
  /** Describes the wait, or the reason for the outcome. */
  readonly message?: string;
  /** The command with which a person decides this item singly. */
  readonly command?: string;
  /** Present in the preview of an acceptance. */
  readonly changedCalls?: readonly ChangedCall[];
}

export interface LeftItem extends BulkItem {
  /**
   * `needsDecision`: an approval, a question, an effect of unknown outcome or missing records. `ended`: the task has
   * failed or was terminated. `refused`: the task cannot be cancelled or dismissed, or only through its batch.
   */
  readonly reason: 'needsDecision' | 'ended' | 'refused' | 'unreadable';
  readonly message: string;
}

/** The list that a retry, a cancellation, a dismissal or an acceptance by selection acts on. */
export interface BulkPreview<Action = BulkAction> {
  readonly action: Action;
  /** Identifies this list, its action, its team and its selection. */
  readonly token: string;
  readonly selection: FixedSelection;
  /** The steps to retry or accept or the turns to dismiss, oldest task first, or the tasks to cancel, newest first. */
  readonly items: readonly BulkItem[];
  /** The matches that are only listed. */
  readonly left: readonly LeftItem[];
}

/**
 * `requested`: the task has got the request. `unneeded`: it got one before, or has ended. `changed`: it
 * was left alone, because it now waits in another way. `failed`: the request has failed. `pending`: the call stopped before it.
 */
export type BulkStatus = 'requested' | 'unneeded' | 'changed' | 'failed' | 'pending';

export interface BulkOutcome extends BulkItem {
  readonly status: BulkStatus;
}

/** The result of a retry, a cancellation, a dismissal or an acceptance by selection. */
export interface BulkReport<Action = BulkAction>
  extends Pick<BulkPreview<Action>, 'action' | 'token' | 'selection'> {
  /** True if every item is `requested` or `unneeded`. */
  readonly complete: boolean;
  /** Number of items with each status. */
  readonly counts: Readonly<Record<BulkStatus, number>>;
  readonly items: readonly BulkOutcome[];
}

/** An item of the stored list. Only add fields, and none with the content of a task. */
export interface Target {
  readonly id: string;
  /** Tells the task from a later one with the same id. */
  readonly firstRunId: string;
  /** Present in a retry and in an acceptance. */
  readonly wait?: { readonly step: string; readonly id: string };
  /** Present in an acceptance: the number of earlier ones of the step. */
  readonly acceptances?: number;
  /** Present in a dismissal: the time of the turn's last question or answer. */
  readonly idleSince?: number;
}

export function itemOf({ id, wait }: Target): BulkItem {
  return { id, ...(wait && { step: wait.step }) };
}

export function makeReport<Action>(
  { action, token, selection }: Pick<BulkPreview<Action>, 'action' | 'token' | 'selection'>,
  items: readonly BulkOutcome[],
): BulkReport<Action> {
  const counts = { requested: 0, unneeded: 0, changed: 0, failed: 0, pending: 0 };
  for (const { status } of items) counts[status] += 1;
  const complete = counts.requested + counts.unneeded === items.length;
  return { action, token, selection, complete, counts, items };
}

/** Reads an id such as `retry-TOKEN`. Returns undefined for any other id. */
export function parseBulkId(id: string): Pick<BulkPreview<AnyAction>, 'action' | 'token'> | undefined {
  const [, action, token] = /^(retry|cancel|dismiss|accept)-([0-9a-f]{20})$/.exec(id) ?? [];
  return token === undefined ? undefined : { action: action as AnyAction, token };
}
