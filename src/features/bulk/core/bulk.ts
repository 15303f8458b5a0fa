/** The data of a retry or a cancellation by selection. */
import type { FixedSelection } from '../../../core/selection';

export type BulkAction = 'retry' | 'cancel';

/** A task, or one of its steps. */
export interface BulkItem {
  /** Id of the task, turn, job, row or batch. */
  readonly id: string;
  readonly step?: string;
  /** Describes the wait, or the reason for the outcome. */
  readonly message?: string;
  /** The command with which a person decides this item singly. */
  readonly command?: string;
}

export interface LeftItem extends BulkItem {
  /**
   * `needsDecision`: an approval, a question, an effect of unknown outcome or missing records. `ended`: the task has
   * failed or was terminated. `refused`: the task cannot be cancelled, or only through its batch.
   */
  readonly reason: 'needsDecision' | 'ended' | 'refused' | 'unreadable';
  readonly message: string;
}

/** The list that a retry or a cancellation by selection acts on. */
export interface BulkPreview {
  readonly action: BulkAction;
  /** Identifies this list, its action, its team and its selection. */
  readonly token: string;
  readonly selection: FixedSelection;
  /** The steps to retry, oldest task first, or the tasks to cancel, newest first. */
  readonly items: readonly BulkItem[];
  /** The matches that are only listed. */
  readonly left: readonly LeftItem[];
}

/**
 * `requested`: the task has got the retry or the cancellation. `unneeded`: it got one before, or has ended. `changed`: it
 * was left alone, because it now waits in another way. `failed`: the request has failed. `pending`: the call stopped before it.
 */
export type BulkStatus = 'requested' | 'unneeded' | 'changed' | 'failed' | 'pending';

export interface BulkOutcome extends BulkItem {
  readonly status: BulkStatus;
}

/** The result of a retry or a cancellation by selection. */
export interface BulkReport extends Pick<BulkPreview, 'action' | 'token' | 'selection'> {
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
  /** Present in a retry. */
  readonly wait?: { readonly step: string; readonly id: string };
}

export function itemOf({ id, wait }: Target): BulkItem {
  return { id, ...(wait && { step: wait.step }) };
}

export function makeReport(
  { action, token, selection }: Pick<BulkPreview, 'action' | 'token' | 'selection'>,
  items: readonly BulkOutcome[],
): BulkReport {
  const counts = { requested: 0, unneeded: 0, changed: 0, failed: 0, pending: 0 };
  for (const { status } of items) counts[status] += 1;
  const complete = counts.requested + counts.unneeded === items.length;
  return { action, token, selection, complete, counts, items };
}

/** Reads an id such as `retry-TOKEN`. Returns undefined for any other id. */
export function parseBulkId(id: string): Pick<BulkPreview, 'action' | 'token'> | undefined {
  const [, action, token] = /^(retry|cancel)-([0-9a-f]{20})$/.exec(id) ?? [];
  return token === undefined ? undefined : { action: action as BulkAction, token };
}
