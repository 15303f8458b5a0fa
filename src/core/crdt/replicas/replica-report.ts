/** Results of the queries to an agent's workflow. */
import { type VersionVector, beyondGaps } from '../causal-context';
import type { ReplicaId } from '../causal-context';
import {
  type ContextJson,
  type KnowledgeJson,
  countEntries,
  decodeContext,
  encodeContext,
  encodeKnowledge,
} from '../knowledge-json';
import { jsonBytes } from '../../values/json';
import { type AgentState, type DatedDecision, type Refused, membersIn } from './replica-state';
import { type Member, readMember } from './members';
import { type WriterReport, writtenBy } from './pauses';
import { ownCounters } from '../branch';
import { omitUndefined } from '../../values/omit-undefined';

/** The state of one replica of an agent. Times are in ms since 1970. */
export interface AgentReport {
  readonly agent: string;
  readonly member: Member;
  /** Id that the replica writes under. */
  readonly replica: ReplicaId;
  /** The last 100 decisions, oldest first. Long decisions have no evidence. */
  readonly decisions: readonly DatedDecision[];
  /** Number of all decisions. */
  readonly decided: number;
  /** Number of tasks that the agent remembers, and the time of the last one. */
  readonly remembered: number;
  readonly rememberedAt?: number;
  readonly versionVector: VersionVector;
  /** Number of operations received before earlier ones that are still missing. */
  readonly beyondGaps: number;
  /** Size of the replica's knowledge, in bytes of JSON. */
  readonly bytes: number;
  /** Number of knowledge entries, without the list of members. */
  readonly entries: number;
  /** The members of the cadre that this replica knows. */
  readonly members: readonly Member[];
  /** Number of refused messages or parts of messages, and the last refusals. */
  readonly refused: number;
  readonly refusals: readonly Refused[];
  /** Number of messages from a later version. They are kept for a later build. */
  readonly unread: number;
  /** True while a new replica has not received a message from another replica. */
  readonly searching: boolean;
  /** True after the replica has left the cadre. */
  readonly left: boolean;
  readonly historyLength: number;
}

/** The part of a replica's knowledge that the caller lacks. */
export interface KnowledgePart {
  readonly replica: ReplicaId;
  /** True after the replica has left the cadre. It then receives no more messages. */
  readonly left: boolean;
  readonly seen: ContextJson;
  readonly delta: KnowledgeJson;
}

export function agentReport(
  state: AgentState,
  run: Pick<AgentReport, 'searching' | 'historyLength'>,
): AgentReport {
  const { replica, member } = state;
  const members = membersIn(state);
  return {
    agent: readMember(member)?.agent ?? member,
    member,
    replica: replica.id,
    decisions: state.decisions,
    decided: state.decided,
    remembered: state.remembered,
    ...omitUndefined({ rememberedAt: state.rememberedAt }),
    versionVector: replica.versionVector,
    beyondGaps: beyondGaps(replica.context),
    bytes: jsonBytes(encodeKnowledge(replica.knowledge)),
    entries: countEntries(replica.knowledge) - members.length,
    members,
    refused: state.refused,
    refusals: state.refusals,
    unread: state.unread.length,
    left: state.left,
    ...run,
  };
}

/** Returns the knowledge that is missing in `seen`. Throws InputInvalid if `seen` is invalid. */
export function knowledgePart({ replica, left }: AgentState, seen: unknown = {}): KnowledgePart {
  return {
    replica: replica.id,
    left,
    seen: encodeContext(replica.context),
    delta: encodeKnowledge(replica.since(decodeContext(seen, '`seen`'))),
  };
}

export function writerReport({ replica, pauses = [] }: AgentState): WriterReport {
  return {
    replica: replica.id,
    written: writtenBy(replica.context, replica.id),
    counters: ownCounters(replica.knowledge, replica.id),
    pauses,
  };
}
