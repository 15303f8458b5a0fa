/**
 * Messages to an agent's workflow, and how to read them. Each message has a version. Older versions are
 * upgraded.
 */
import type { CausalContext, ReplicaId } from '../causal-context';
import type { Knowledge } from '../knowledge';
import {
  type ContextJson,
  type KnowledgeJson,
  decodeContext,
  decodeKnowledge,
  isSibling,
} from '../knowledge-json';
import type { Reversal } from '../reversal';
import { isCrdtName } from '../types';
import { MAX_ENTRIES_EXPECTED, type Operation, checkOperation, isMaxEntries } from '../replica';
import type { Decision } from '../../event-log/decision';
import { inputInvalid, isCadreError } from '../../errors/failures';
import { isRecord } from '../../values/json';
import { omitUndefined } from '../../values/omit-undefined';

export const MESSAGE_VERSION = 1;
/** The version of a message with `reversals`. An earlier build keeps such a message for a later one. */
const REVERSAL_VERSION = 2;

/** Message from a task to an agent when the task ends: what the agent remembers. */
export interface Remember {
  readonly version: typeof MESSAGE_VERSION;
  /** Unique per task and agent, or per part of the message. A repeated id is ignored. */
  readonly id: string;
  /** The task's workflow id. */
  readonly task: string;
  readonly decisions: readonly RememberedDecision[];
  readonly operations: readonly Operation[];
  /** Present if only an operation's own `maxEntries` drops entries. Absent in old messages. */
  readonly keepsEntries?: true;
  /** Maximum number of entries per collection in a message without `keepsEntries`. Default 2,000. */
  readonly maxEntries?: number;
  /** Present if the replica must apply all operations or none. Otherwise it leaves out those that do not fit. */
  readonly whole?: true;
  /** Takes back earlier operations. Even a full replica accepts them. */
  readonly reversals?: readonly Reversal[];
}

export interface RememberedDecision extends Decision {
  readonly task: string;
  readonly step: string;
}

/** Message from one replica to another. */
export interface Gossip {
  readonly version: typeof MESSAGE_VERSION;
  readonly cadre: string;
  /** The sender: a member, or a replica outside the cadre's workflows. */
  readonly from: string;
  /** Id that the sender writes under. If it is absent, the recipient does not store `seen`. */
  readonly replica?: ReplicaId;
  /** All changes that the sender has, including `delta` and `news`. */
  readonly seen: ContextJson;
  /** The part of `seen` that is being sent to all replicas. The recipient need not request it. */
  readonly pending?: ContextJson;
  /** Knowledge that the recipient lacks. */
  readonly delta?: KnowledgeJson;
  /** Changes that the recipient forwards to others. */
  readonly news?: readonly NewsJson[];
  /** Whether the sender requests changes that it lacks. */
  readonly asks: boolean;
  /**
   * Present if a full recipient measures the result of the merge, and so accepts removals and replacements. Without
   * it, the whole message counts as growth, as in earlier releases.
   */
  readonly measures?: true;
}

/** A change that is being sent to all replicas. */
export interface NewsJson {
  /** The round in which the change was made. */
  readonly since: number;
  readonly delta: KnowledgeJson;
  /**
   * Present if the replica that made the change did not know the other replicas yet. Every replica then
   * forwards the change to all its peers.
   */
  readonly widely?: true;
}

/** A {@link Gossip} message after decoding. */
export interface ReceivedGossip {
  readonly cadre: string;
  readonly from: string;
  readonly replica?: ReplicaId;
  readonly seen: CausalContext;
  readonly pending?: CausalContext;
  readonly delta?: Knowledge;
  readonly news: readonly News[];
  readonly asks: boolean;
  readonly measures?: true;
}

/** A {@link NewsJson} after decoding, or a change made by this replica. */
export interface News {
  /** Absent for a change that was just made here. */
  readonly since?: number;
  readonly delta: Knowledge;
  readonly widely?: true;
}

/** The result of reading a message. */
export type Read<Message> =
  | { readonly kind: 'message'; readonly message: Message }
  /** The message has a version that this build does not know. A later build may read it. */
  | { readonly kind: 'unknown'; readonly version: unknown }
  | { readonly kind: 'malformed'; readonly why: string };

/** Returns a message from a task as it is sent. */
export function encodeRemember(message: Remember): unknown {
  return message.reversals === undefined ? message : { ...message, version: REVERSAL_VERSION };
}

/** Reads a message from a task. Never throws. */
export function readRemember(candidate: unknown): Read<Remember> {
  const reverses = isRecord(candidate) && Array.isArray(candidate['reversals']);
  return read(candidate, rememberOf, reverses ? REVERSAL_VERSION : MESSAGE_VERSION);
}

/** Reads a message from another replica. Never throws. */
export function readGossip(candidate: unknown): Read<ReceivedGossip> {
  return read(candidate, gossipOf);
}

function read<Message>(
  candidate: unknown,
  of: (message: Record<string, unknown>) => Message,
  known = MESSAGE_VERSION,
): Read<Message> {
  try {
    if (!isRecord(candidate)) throw inputInvalid('the message', 'an object', candidate);
    const { version } = candidate;
    return version === known ? { kind: 'message', message: of(candidate) } : { kind: 'unknown', version };
  } catch (error) {
    return { kind: 'malformed', why: isCadreError(error) ? error.message : String(error) };
  }
}

function rememberOf(message: Record<string, unknown>): Remember {
  const { id, task, decisions, operations, keepsEntries, maxEntries, whole, reversals } = message;
  if (typeof id !== 'string' || id === '') throw inputInvalid('`id`', 'a text', id);
  if (typeof task !== 'string') throw inputInvalid('`task`', "a task's id", task);
  if (!Array.isArray(decisions)) throw inputInvalid('`decisions`', 'a list', decisions);
  if (!Array.isArray(operations)) throw inputInvalid('`operations`', 'a list', operations);
  if (maxEntries !== undefined && !isMaxEntries(maxEntries)) {
    throw inputInvalid('`maxEntries`', MAX_ENTRIES_EXPECTED, maxEntries);
  }
  return {
    version: MESSAGE_VERSION,
    id,
    task,
    decisions: decisions.map(decisionOf),
    operations: operations.map(checkOperation),
    ...omitUndefined({ maxEntries }),
    ...(keepsEntries === true && { keepsEntries }),
    ...(whole === true && { whole }),
    ...(Array.isArray(reversals) && { reversals: reversals.map(reversalOf) }),
  };
}

function reversalOf(candidate: unknown): Reversal {
  const { type, name, key, written, replaced, by } = isRecord(candidate) ? candidate : {};
  if (type === 'pnCounter') return checkOperation({ type, name, by }) as Reversal;
  const areSiblings = (list: unknown): boolean => Array.isArray(list) && list.every(isSibling);
  const hasKey =
    isCrdtName(type) && type !== 'gCounter' && typeof name === 'string' && typeof key === 'string';
  if (hasKey && areSiblings(written) && areSiblings(replaced)) return candidate as Reversal;
  throw inputInvalid('a reversal', 'to have `type`, `name`, `key`, `written` and `replaced`', candidate);
}

function decisionOf(candidate: unknown): RememberedDecision {
  if (
    isRecord(candidate) &&
    ['type', 'rationale', 'task', 'step'].every((field) => typeof candidate[field] === 'string')
  ) {
    return candidate as unknown as RememberedDecision;
  }
  throw inputInvalid('a decision', 'to have `type`, `rationale`, `task` and `step`, texts', candidate);
}

function gossipOf(message: Record<string, unknown>): ReceivedGossip {
  const { cadre, from, replica, seen, pending, delta, news = [], asks, measures } = message;
  if (typeof cadre !== 'string') throw inputInvalid('`cadre`', "a cadre's name", cadre);
  if (typeof from !== 'string' || from === '') throw inputInvalid('`from`', 'a text', from);
  if (replica !== undefined && typeof replica !== 'string')
    throw inputInvalid('`replica`', 'a text', replica);
  if (typeof asks !== 'boolean') throw inputInvalid('`asks`', 'true or false', asks);
  if (!Array.isArray(news)) throw inputInvalid('`news`', 'a list', news);
  return {
    cadre,
    from,
    asks,
    seen: decodeContext(seen, '`seen`'),
    news: news.map(newsOf),
    ...omitUndefined({ replica }),
    ...(measures === true && { measures }),
    ...(pending === undefined ? {} : { pending: decodeContext(pending, '`pending`') }),
    ...(delta === undefined ? {} : { delta: decodeKnowledge(delta, '`delta`') }),
  };
}

/** Reads an entry of `news`. Throws InputInvalid. */
export function newsOf(candidate: unknown): News {
  const { since, delta, widely } = isRecord(candidate) ? candidate : {};
  if (!Number.isSafeInteger(since)) throw inputInvalid('`news.since`', 'the number of a round', since);
  const knowledge = decodeKnowledge(delta, '`news.delta`');
  const { reach } = knowledge;
  if (reach !== 'keys') throw inputInvalid('`news.delta.reach`', 'keys', reach);
  return { since: since as number, delta: knowledge, ...(widely === true ? { widely } : {}) };
}
