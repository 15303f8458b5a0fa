import type { KnowledgePart } from '../../core/crdt/replicas/replica-report';
import { type Member, knownPlaces, writerOf } from '../../core/crdt/replicas/members';
import { type VersionVector, versionVector } from '../../core/crdt/causal-context';
import { type Knowledge, entriesAt } from '../../core/crdt/knowledge';
import { decodeContext, decodeKnowledge } from '../../core/crdt/knowledge-json';
import { type KnowledgeSize, measureKnowledge } from '../../core/crdt/knowledge-size';
import { type Sibling, byTime, termOf, valueOf, winner } from '../../core/crdt/sibling';
import { CRDT_TYPES, type CrdtName } from '../../core/crdt/types';
import type { Json } from '../../core/values/json';

/** The knowledge of one replica, by named CRDT. */
export interface KnowledgeStatus {
  readonly member: Member;
  readonly versionVector: VersionVector;
  readonly crdts: readonly CrdtStatus[];
  /** The size and its limit. `client.knowledge` always sets it. */
  readonly size?: KnowledgeSize;
}

export interface CrdtStatus {
  readonly type: CrdtName;
  readonly name: string;
  readonly value: Json | undefined;
  /** Entries in the order of their last write. */
  readonly entries: readonly EntryStatus[];
}

/** Value of one key. */
export interface EntryStatus extends Written {
  readonly key: string;
  /** Concurrent writes that this value has replaced. */
  readonly conflicts: readonly Written[];
}

export interface Written {
  readonly value: Json;
  /** Name of the writer: an agent, or a replica outside the cadre. */
  readonly by: string;
  /** Time of the write by the writer's hybrid clock, in ms since 1970. */
  readonly at: number;
  /** Term of the leader, if a leader wrote the value. */
  readonly term?: number;
}

/** Returns the decoded knowledge of a replica, without the list of its members. */
export function knowledgeStatus(member: Member, part: KnowledgePart): KnowledgeStatus {
  const knowledge = decodeKnowledge(part.delta, 'the knowledge');
  return {
    member,
    versionVector: versionVector(decodeContext(part.seen, '`seen`')),
    crdts: listCrdts(knowledge),
    size: measureKnowledge(knowledge),
  };
}

export function listCrdts(knowledge: Knowledge): CrdtStatus[] {
  return knownPlaces(knowledge).map((place) => {
    const entries = entriesAt(knowledge, place) ?? new Map<string, readonly Sibling[]>();
    return {
      ...place,
      value: CRDT_TYPES[place.type].value(entries),
      entries: [...entries].map(([key, siblings]) => entryStatus(key, siblings)).sort((a, b) => a.at - b.at),
    };
  });
}

function entryStatus(key: string, siblings: readonly Sibling[]): EntryStatus {
  const won = winner(siblings);
  return {
    key,
    ...written(won),
    conflicts: siblings
      .filter((one) => one !== won)
      .toSorted(byTime)
      .map(written),
  };
}

function written(sibling: Sibling): Written {
  const [replica, , ms] = sibling;
  const term = termOf(sibling);
  return { value: valueOf(sibling), by: writerOf(replica), at: ms, ...(term === 0 ? {} : { term }) };
}
