/** Measures how full a team's knowledge is, for warnings and reports. */
import { type Knowledge, type Place, entriesAt } from './knowledge';
import { collectionBytes, knowledgeBytes } from './replicas/knowledge-bytes';
import { knownPlaces } from './replicas/members';
import { REPLICA_MAXIMUM_BYTES } from './replicas/replica-state';
import type { Entries } from './sibling';
import type { CrdtName } from './types';

/** Share of the limit at which warnings begin. */
const WARNING_SHARE = 0.7;
const LARGEST_LISTED = 3;

/** The size of a team's or a tenant's knowledge, in bytes of JSON. */
export interface KnowledgeSize {
  readonly bytes: number;
  /** A save that would exceed this size fails with KnowledgeFull. */
  readonly maxBytes: number;
  /** True from 70% of `maxBytes`. */
  readonly isNearlyFull: boolean;
  /** The three largest collections, largest first. */
  readonly largest: readonly CollectionSize[];
}

/** The size of a set, map, log, counter or register. */
export interface CollectionSize {
  readonly type: CrdtName;
  readonly name: string;
  readonly entries: number;
  readonly bytes: number;
}

export function measureKnowledge(knowledge: Knowledge, maxBytes = REPLICA_MAXIMUM_BYTES): KnowledgeSize {
  const bytes = knowledgeBytes(knowledge);
  const collections = knownPlaces(knowledge).map((place) => measureCollection(knowledge, place));
  return {
    bytes,
    maxBytes,
    isNearlyFull: isNearlyFull(bytes, maxBytes),
    largest: collections.sort((a, b) => b.bytes - a.bytes).slice(0, LARGEST_LISTED),
  };
}

export function measureCollection(knowledge: Knowledge, { type, name }: Place): CollectionSize {
  const entries: Entries = entriesAt(knowledge, { type, name }) ?? new Map();
  return { type, name, entries: entries.size, bytes: collectionBytes(name, entries) };
}

export function isNearlyFull(bytes: number, maxBytes = REPLICA_MAXIMUM_BYTES): boolean {
  return bytes >= WARNING_SHARE * maxBytes;
}
