import type { KnowledgePart } from '../../core/crdt/replicas/replica-report';
import { MEMBERS, type Member, knownPlaces, writerOf } from '../../core/crdt/replicas/members';
import { type VersionVector, versionVector } from '../../core/crdt/causal-context';
import { type Knowledge, entriesAt } from '../../core/crdt/knowledge';
import { decodeContext, decodeKnowledge } from '../../core/crdt/knowledge-json';
import { type KnowledgeSize, measureKnowledge } from '../../core/crdt/knowledge-size';
import { type Sibling, authorOf, byTime, termOf, valueOf, winner } from '../../core/crdt/sibling';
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
  /** Present if no author is stored, as in old entries. `by` is then the replica that saved the value. */
  readonly isAuthorUnknown?: true;
  /** Time of the write by a hybrid clock, in ms since 1970. For an agent's value, it is the time of its task's save. */
  readonly at: number;
  /** Term of the leader, if a leader wrote the value. */
  readonly term?: number;
}

/** Returns true if the replica `writer` has itself written the values that it stores without an author. */
type IsAuthor = (writer: string, type: CrdtName) => boolean;

/** Returns the decoded knowledge of a replica, without the list of its members. */
export function knowledgeStatus(member: Member, part: KnowledgePart): KnowledgeStatus {
  const knowledge = decodeKnowledge(part.delta, 'the knowledge');
  const members = entriesAt(knowledge, MEMBERS);
  // An agent's replica also saves the values of other agents, but only its own changes of counters.
  const isAuthor: IsAuthor = (writer, type) =>
    type === 'gCounter' || type === 'pnCounter' || members?.has(writer) !== true;
  return {
    member,
    versionVector: versionVector(decodeContext(part.seen, '`seen`')),
    crdts: listCrdts(knowledge, isAuthor),
    size: measureKnowledge(knowledge),
  };
}

export function listCrdts(knowledge: Knowledge, isAuthor: IsAuthor = () => true): CrdtStatus[] {
  return knownPlaces(knowledge).map((place) => {
    const entries = entriesAt(knowledge, place) ?? new Map<string, readonly Sibling[]>();
    const read = (sibling: Sibling): Written =>
      readWritten(sibling, (writer) => isAuthor(writer, place.type));
    return {
      ...place,
      value: CRDT_TYPES[place.type].value(entries),
      entries: [...entries]
        .map(([key, siblings]) => entryStatus(key, siblings, read))
        .sort((a, b) => a.at - b.at),
    };
  });
}

function entryStatus(
  key: string,
  siblings: readonly Sibling[],
  read: (sibling: Sibling) => Written,
): EntryStatus {
  const won = winner(siblings);
  return {
    key,
    ...read(won),
    conflicts: siblings
      .filter((one) => one !== won)
      .toSorted(byTime)
      .map(read),
  };
}

function readWritten(sibling: Sibling, isAuthor: (writer: string) => boolean): Written {
  const [replica, , at] = sibling;
  const [term, author, writer] = [termOf(sibling), authorOf(sibling), writerOf(replica)];
  return {
    value: valueOf(sibling),
    by: author ?? writer,
    ...(author === undefined && !isAuthor(writer) && { isAuthorUnknown: true }),
    at,
    ...(term === 0 ? {} : { term }),
  };
}
