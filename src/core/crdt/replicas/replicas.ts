import type { Remember } from './replica-messages';
import type { AgentReport, KnowledgePart } from './replica-report';
import type { Applied } from './replica-state';
import type { Member } from './members';

/**
 * A step must see what earlier tasks have saved. So its wait, in ms, covers two workflow tasks of the replica: one
 * that a dead worker holds, and the next one.
 */
export const READ_WAIT_MAXIMUM = 20_000;

/** Limits a read's wait for the replica to process earlier messages. */
export interface ReadWait {
  /** Time in ms after which the read returns what the replica has. Default: {@link READ_WAIT_MAXIMUM}. */
  readonly timeLimit?: number | undefined;
  /** Rejects a read that is waiting. */
  readonly signal?: AbortSignal | undefined;
}

/** The knowledge for a step. */
export type TeamKnowledge = KnowledgePart & {
  /** The replica has not processed its earlier messages in time. */
  readonly isBehind?: true;
  /** The server has not listed the replicas in time, so the knowledge of removed agents may be missing. */
  readonly isUnlisted?: true;
};

/** The reasons why a step's read may lack some of the team's knowledge. Records of first reads have these fields. */
export interface ReadGaps {
  /** The name of a replica that had not processed its messages in time. */
  readonly behind?: string;
  /** See {@link TeamKnowledge}. */
  readonly isUnlisted?: true;
}

export interface Team {
  readonly namespace: string;
  readonly cadre: string;
}

/** Names that had entries before each tenant had its own knowledge. */
export interface FoundNames {
  readonly found: readonly string[];
  /** Absent while workers of 0.7.0 or earlier may still add names. */
  readonly isComplete?: true;
}

/**
 * Access to the replicas of a cadre's agents, for programs that run agents. Each method rejects with
 * Temporal's errors.
 */
export interface Replicas {
  /** Identifies the team in a store that several teams share. */
  readonly team?: Team | undefined;
  /** The names that all tenants share. Default: none. */
  readonly sharedNames?: readonly string[] | undefined;
  /** Returns the names that had entries before each tenant had its own knowledge. Default: none. */
  findEarlierNames?: (() => Promise<FoundNames>) | undefined;
  /** Returns the names under which the team has entries, without starting a replica. Default: none. */
  listNames?: (() => Promise<readonly string[]>) | undefined;
  /** Sends a message to `member`, and starts it if necessary. A message with changes makes it join the gossip. */
  remember(member: Member, message: Remember): Promise<void>;
  /**
   * Returns the outcome of the message `id`, which has `whole` or `reversals`. Returns `waits` if `member` does not
   * process it within half a second, or if the server may still buffer it. Returns undefined only if the message must be
   * sent: no run has accepted it, or that run has ended and the present one does not have it.
   */
  confirm(member: Member, id: string): Promise<Applied | 'waits' | undefined>;
  /** Sends `member` the saves that only other replicas have, so that its next operations can replace them. */
  catchUp(member: Member): Promise<void>;
  /** Starts `member` if it does not exist, and makes it join the gossip. */
  ensure(member: Member): Promise<void>;
  /** Returns true if `member` has left the cadre and has received no message since. */
  hasLeft(member: Member): Promise<boolean>;
  /**
   * Returns the knowledge of `member`, with the saves that gossip has not brought to it yet. Starts `member` if it
   * does not exist.
   */
  read(member: Member, wait?: ReadWait): Promise<TeamKnowledge>;
  /** Returns the state of `member`, or undefined if it does not exist. */
  report(member: Member): Promise<AgentReport | undefined>;
}
