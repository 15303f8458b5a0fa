/**
 * The receipts of saves: records in the folder of their task or batch, so they are encrypted and deleted with it.
 * A receipt is a list of tries, and the last one counts.
 */
import type { Reversal } from '../../core/crdt/reversal';
import type { FailureInfo } from '../../core/errors/failures';
import type { UserVersion } from '../../core/task/step-changes';
import { digest } from '../../util/digest';
import type { ArtifactStore } from '../artifact-store';
import { idFolder, ownerFolder, ownerOfRoot } from '../owner-folder';
import { RecordList } from '../records/record-list';

export interface Receipt {
  /** `rows`: the rows that made the change, if several share the receipt. */
  readonly reversals: readonly (Reversal & { readonly rows?: readonly number[] })[];
  /** Present if the save was refused. No try follows. */
  readonly refusal?: FailureInfo;
  /** The version of a user's or a tenant's knowledge before the save. */
  readonly version?: UserVersion;
  /** The generation of that version. Absent up to 0.8.0. */
  readonly generation?: number;
  /** Present if the save has changed nothing. No try follows. */
  readonly isUnchanged?: true;
}

/** Returns the name of the receipt of the save `id` to `target`, in the folder of the task `root`. */
export function receiptName(root: string, target: string, id: string): string {
  const owner = ownerOfRoot(root);
  return `${owner ? ownerFolder(owner) : idFolder(root)}/saves/${digest(`${target}\n${id}`, 32)}`;
}

export async function readReceipt(artifacts: ArtifactStore, name: string): Promise<Receipt | undefined> {
  return (await new RecordList<Receipt>(artifacts, name).read()).at(-1);
}

/** Writes a receipt that has one try, unless it exists. */
export async function writeReceipt(artifacts: ArtifactStore, name: string, receipt: Receipt): Promise<void> {
  await new RecordList<Receipt>(artifacts, name).add(receipt, () => true);
}
