/**
 * The knowledge of one user, in the folder `knowledge/KEY`. `user-key.ts` computes the key, and `delta-store.ts` has the
 * format. A removal closes its generation, so a removed value leaves the store.
 */
import { encodeKnowledge } from '../../core/crdt/knowledge-json';
import type { ReplicaState } from '../../core/crdt/replica';
import { type KeyReversal, trackKeys } from '../../core/crdt/reversal';
import { type StepOperations, applySteps } from '../../core/crdt/step-operations';
import { CadreError } from '../../core/errors/failures';
import { jsonBytes } from '../../core/values/json';
import type { UserVersion } from '../../core/task/step-changes';
import type { ArtifactStore } from '../artifact-store';
import { DeltaStore, hashId, versionOf } from './delta-store';

export const USER_MAXIMUM_BYTES = 256 * 1024;
const DELTAS_PER_GENERATION = 8;

export interface UserWrite {
  /** The same for each try of this write. */
  readonly id: string;
  /** Returns the operations that may still be applied after the last deletion. */
  readonly select: (deletedAt: number | undefined) => readonly StepOperations[];
  /** True if replaced values must leave the store at once, like removed ones. */
  readonly erasesReplaced?: boolean;
  /** The id of another write that has the same operations. If that one was applied, this one is not. */
  readonly includedIn?: string | undefined;
  /** Runs before each try, with the version that the try changes. Only the last try takes effect. */
  readonly onTry?: (version: UserVersion, reversals: KeyReversal[]) => Promise<void>;
}

export class UserStore extends DeltaStore {
  constructor(artifacts: ArtifactStore, key: string) {
    super(artifacts, {
      folder: `knowledge/${key}`,
      owner: 'user',
      deltasPerGeneration: DELTAS_PER_GENERATION,
    });
  }

  /**
   * Applies the operations once. They are durable when the promise resolves. Resolves to the id of the write that has
   * them. Throws ArtifactsUnavailable.
   */
  async write({ id, select, erasesReplaced = false, includedIn, onTry }: UserWrite): Promise<string> {
    let written = id;
    await this.append(id, async (head) => {
      if (includedIn !== undefined && head.ids.includes(hashId(includedIn)))
        return void (written = includedIn);
      const [replica, steps] = [head.replica.copy(head.replica.id), select(head.deletedAt)];
      const listReversals = trackKeys(
        replica,
        steps.flatMap(({ operations }) => operations),
      );
      const { delta, writes } = applySteps(replica, steps, Date.now());
      await onTry?.(versionOf(head), listReversals());
      if (writes.size === 0) return undefined;
      const erases = erasesReplaced
        ? delta.replaced.size > 0
        : [...writes.keys()].some((one) => 'remove' in one);
      return { knowledge: encodeKnowledge(delta), ...(erases && { closes: true }) };
    });
    return written;
  }
}

/** Returns the size that counts towards {@link USER_MAXIMUM_BYTES}. */
export function measureKnowledge({ knowledge }: ReplicaState): number {
  return jsonBytes(encodeKnowledge(knowledge).crdts);
}

/** Throws KnowledgeFull if changes have made a user's knowledge larger, and it exceeds the limit. */
export function checkUserSize(before: ReplicaState, after: ReplicaState): void {
  const bytes = measureKnowledge(after);
  if (bytes <= USER_MAXIMUM_BYTES || bytes <= measureKnowledge(before)) return;
  throw new CadreError(
    'KnowledgeFull',
    `The knowledge of this user would have ${bytes} bytes; the limit is ${USER_MAXIMUM_BYTES}. Remove entries first`,
  );
}
