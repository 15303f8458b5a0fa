/** Options and results of `client.delete` and `client.prune`. */
import type { Duration } from '@temporalio/common';
import type { EffectLedger } from '../../../storage/ledger/effect-ledger';
import type { UndoItem } from '../../undo/core/preview';

interface CommonOptions {
  /**
   * True: also removes data whose history Temporal no longer has. `delete` needs it only for tasks and batches. Use it only if no other Temporal server has this
   * namespace, team and store, because its open tasks would look expired. Default false.
   */
  readonly expired?: boolean;
  /** The workers' ledger. Default: the ledger in `CADRE_LEDGER`, as for workers. */
  readonly ledger?: EffectLedger;
}

export interface DeleteOptions extends CommonOptions {
  /** Required if a thread has the same id as a task or batch. `task` includes batches. */
  readonly kind?: 'task' | 'thread';
  /** Deletes only a thread, and throws InputInvalid if it has another owner. Default: no check. */
  readonly owner?: string | undefined;
  /** Deletes only a thread, and throws InputInvalid if it has another tenant. Default: no check. */
  readonly tenant?: string | undefined;
}

export interface PruneOptions extends CommonOptions {
  /** Time since the last activity, in ms or as a string such as `30d`. */
  readonly olderThan: Duration;
  /** True: deletes. Default: only lists. */
  readonly remove?: boolean;
  /**
   * True: keeps all threads with their messages, files and costs. Removes only the recorded calls of their old turns
   * and jobs whose history Temporal no longer has. Default false.
   */
  readonly keepThreads?: boolean;
  /** True: deletes idle threads too. Without this or `keepThreads`, `remove` throws InputInvalid if there is one. */
  readonly deleteThreads?: boolean;
}

/** Data that a deletion leaves. */
export interface KeptData {
  readonly what: 'artifacts' | 'tombstones' | 'effects' | 'records' | 'history' | 'stream';
  readonly reason: string;
  /** Hashes of artifacts, idempotency keys, names of records and folders, or workflow ids. */
  readonly names: readonly string[];
}

/** An unfinished turn, job or fork that the deletion of its thread ends. */
export interface StoppedTask {
  readonly id: string;
  /** The effects that its compensations take back, in that order. */
  readonly undoes: readonly UndoItem[];
  /**
   * Present for a turn that waits only for approvals or browser calls. `dismissed`: they are refused, and its completed
   * calls stay. `workerTooOld`: its worker cannot do that, so it is cancelled. A preview asks no worker.
   */
  readonly dismissal?: 'dismissed' | 'workerTooOld';
}

export interface Deletion {
  readonly id: string;
  readonly kind: 'task' | 'batch' | 'thread';
  /** Number of workflow runs, including child tasks, rows, turns, hooks and budget accounts. */
  readonly histories: number;
  /** Numbers of removed records and ledger entries. Absent if `prune` only lists. */
  readonly removed?: { readonly records: number; readonly effects: number };
  /** Absent if nothing was unfinished. */
  readonly stopped?: readonly StoppedTask[];
  readonly kept: readonly KeptData[];
}

export interface PruneReport {
  /** Everything in the report was last active before this time, in ms since 1970. */
  readonly before: number;
  readonly deletions: readonly Deletion[];
  /** Old tasks, batches and threads that are kept. */
  readonly refused: readonly { readonly id: string; readonly reason: string }[];
  /** Deletions that ended with an error. The next `prune` tries again. */
  readonly failed: readonly { readonly id: string; readonly reason: string }[];
  /** Number of old uploaded files that no task has taken over. They are removed with the deletions. */
  readonly uploads: number;
  /** Ids of old undos, retries, cancellations and dismissals by selection, whose previews and reports are removed. Absent if there are none. */
  readonly undos?: readonly string[];
  /**
   * Threads whose recorded calls are removed, with the numbers of their affected turns and jobs, and of the records.
   * Present only with `keepThreads`.
   */
  readonly shrunk?: readonly { readonly id: string; readonly tasks: number; readonly records: number }[];
  /** Data that belongs to none of the above. */
  readonly kept: readonly KeptData[];
}
