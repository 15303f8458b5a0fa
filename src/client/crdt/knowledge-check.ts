import { type Member, writerOf } from '../../core/crdt/replicas/members';
import {
  type CausalContext,
  type VersionVector,
  versionVector,
  without,
} from '../../core/crdt/causal-context';
import {
  type KnowledgeJson,
  decodeContext,
  decodeKnowledge,
  encodeKnowledge,
} from '../../core/crdt/knowledge-json';
import type { FoundPart } from './temporal-replicas';

/** Result of comparing the knowledge of all replicas of a cadre. */
export interface KnowledgeCheck {
  /** True if all replicas have the same knowledge and no unprocessed messages. */
  readonly agree: boolean;
  readonly replicas: readonly {
    readonly member: Member;
    readonly versionVector: VersionVector;
    /**
     * Number of operations that another replica has and this one lacks, by the operations' writer. Empty if
     * all agree.
     */
    readonly lacks: Readonly<Record<string, number>>;
    /**
     * True if the replica has seen the same operations as another one, but has different knowledge. This must
     * never happen.
     */
    readonly differs: boolean;
    /** True if the replica has unprocessed messages. It stays true while no worker runs workflows. */
    readonly busy: boolean;
  }[];
}

/** Compares the knowledge of replicas. */
export function checkKnowledge(
  replicas: readonly { readonly member: Member; readonly part: FoundPart }[],
): KnowledgeCheck {
  const read = replicas.map(({ member, part }) => ({
    member,
    busy: part.busy,
    seen: decodeContext(part.seen, '`seen`'),
    text: JSON.stringify(canonical(part.delta)),
  }));
  const checked = read.map(({ member, busy, seen, text }) => {
    const lacks: Record<string, number> = {};
    for (const other of read) {
      for (const [writer, count] of missingBy(other.seen, seen)) {
        lacks[writer] = Math.max(lacks[writer] ?? 0, count);
      }
    }
    const differs = read.some(
      (other) =>
        countBeyond(other.seen, seen) === 0 && countBeyond(seen, other.seen) === 0 && other.text !== text,
    );
    return { member, versionVector: versionVector(seen), lacks, differs, busy };
  });
  return {
    agree: checked.every(({ lacks, differs, busy }) => Object.keys(lacks).length === 0 && !differs && !busy),
    replicas: checked,
  };
}

/** Returns the number of operations that `context` has and `other` lacks. */
export function countBeyond(context: CausalContext, other: CausalContext): number {
  return [...missingBy(context, other).values()].reduce((sum, count) => sum + count, 0);
}

/** Returns the same JSON for equal knowledge. */
function canonical(delta: KnowledgeJson): unknown {
  return encodeKnowledge(decodeKnowledge(delta, 'the knowledge')).crdts;
}

/** Returns the number of operations that `context` has and `other` lacks, by writer. */
function missingBy(context: CausalContext, other: CausalContext): Map<string, number> {
  const missing = new Map<string, number>();
  for (const [replica, intervals] of without(context, other)) {
    const writer = writerOf(replica);
    missing.set(writer, (missing.get(writer) ?? 0) + countIn(intervals));
  }
  return missing;
}

/**
 * Returns the number of integers in a list of intervals, which has the form `[first, last, first, last ...]`.
 */
function countIn(intervals: readonly number[]): number {
  let count = 0;
  for (let index = 0; index < intervals.length; index += 2) {
    count += (intervals[index + 1] as number) - (intervals[index] as number) + 1;
  }
  return count;
}
