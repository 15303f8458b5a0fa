/** The saves of knowledge in a task's state. `saves.ts` has their rules. Histories store these types, so only add fields. */
import type { FailureInfo } from '../../errors/failures';
import type { Stored } from '../../values/stored';

/** A save that an undo can take back. */
export interface Save {
  /** The name of an agent, `tenant:` and the name of a tenant, or `user:` and the key of a user. */
  readonly target: string;
  /** The name of the receipt. */
  readonly receipt: string;
  /** Present if several rows of a batch share the receipt. */
  readonly row?: number;
  /** The agents other than the target whose changes the save includes. */
  readonly coauthors?: readonly string[];
}

/** A save that has failed for at least one target. */
export interface Saving {
  /** The targets that have the changes. */
  readonly done: readonly string[];
  /** The id of a row's save. Default: the task's root. */
  readonly id?: string;
  /** The id of a write for several rows that has failed, but may have reached a user's memory. */
  readonly includedIn?: string;
  /** Number of times that a person chose `retry`. */
  readonly retries?: number;
  /** Present if a person chose `skip`. The last try then saves as much as possible. */
  readonly isSkipped?: true;
}

export interface SaveState {
  /** The saves that an undo can take back. */
  readonly saves?: readonly Save[];
  /** The same for the completed rows of each map, by step id. */
  readonly rowSaves?: Readonly<Record<string, Stored<readonly Save[]>>>;
  /** The maps whose saves were taken back. A fork runs them again. */
  readonly undoneMaps?: readonly string[];
  readonly saving?: Saving;
  /** Present while a save, or its undo, waits for a person. */
  readonly parkedSave?: { readonly failure: FailureInfo; readonly undoing: boolean };
  /** Present after the undo of saves. `skipped`: a person chose to leave some. */
  readonly savesUndone?: 'all' | 'skipped';
}
