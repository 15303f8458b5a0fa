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
import type { ArtifactStore } from '../artifact-store';
import { DeltaStore, type Write } from './delta-store';
import type { Receipt } from './receipts';

export const USER_MAXIMUM_BYTES = 256 * 1024;
const DELTAS_PER_GENERATION = 8;

export interface UserWrite extends Write {
  /** Returns the operations that may still be applied after the last deletion. */
  readonly select: (deletedAt: number | undefined) => readonly StepOperations[];
  /** True if replaced values must leave the store at once, like removed ones. */
  readonly erasesReplaced?: boolean;
  /** Returns the reversals for the receipt of a try. Default: none. */
  readonly describe?: (ofKeys: KeyReversal[], deletedAt: number | undefined) => Receipt['reversals'];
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
   * Applies the operations once. They are durable when the promise resolves. Resolves to the write that has them.
   * Throws ArtifactsUnavailable.
   */
  write({ select, erasesReplaced = false, describe, ...write }: UserWrite): Promise<Write> {
    return this.append(write, (head) => {
      const [replica, steps] = [head.replica.copy(head.replica.id), select(head.deletedAt)];
      const listReversals = trackKeys(
        replica,
        steps.flatMap(({ operations }) => operations),
      );
      const { delta, writes } = applySteps(replica, steps, Date.now());
      if (writes.size === 0) return {};
      const erases = erasesReplaced
        ? delta.replaced.size > 0
        : [...writes.keys()].some((one) => 'remove' in one);
      return {
        delta: { knowledge: encodeKnowledge(delta), ...(erases && { closes: true }) },
        reversals: describe?.(listReversals(), head.deletedAt) ?? [],
      };
    });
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
