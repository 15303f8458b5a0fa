/** The input of an agent's workflow. */
import { inputInvalid } from '../../errors/failures';
import { isRecord } from '../../values/json';
import type { Resume } from '../../task/resume-input';
import { type AgentSnapshot, type AgentState, newAgent, restoreAgent } from './replica-state';
import { type Member, readMember, replicaIdOf } from './members';
import type { OutboxJson } from './outbox';
import type { JournalJson } from './journal';

/** Input for a new replica: its name and the replicas that it can ask for the other members. */
export interface NewAgent {
  /**
   * Name of the cadre. Default: the name of the task queue. A replay uses a different queue, so the caller
   * should set it.
   */
  readonly cadre?: string;
  readonly member: Member;
  readonly seeds: readonly Member[];
}

/** State that a run passes to the next run. */
export interface AgentHandover {
  readonly agent: AgentSnapshot;
  readonly outbox: OutboxJson;
  /**
   * Absent if the state is small, or if an earlier release has passed it.
   * @internal
   */
  readonly journal?: JournalJson;
}

export type AgentStart = NewAgent | Resume<AgentHandover>;

/** The initial state of a run: a new replica, or the state of the previous run. */
export type AgentBeginning =
  /** `seeds` are sorted by name. */
  | { readonly kind: 'new'; readonly state: AgentState; readonly seeds: readonly Member[] }
  | {
      readonly kind: 'resumed';
      readonly state: AgentState;
      readonly outbox: OutboxJson;
      readonly journal: JournalJson | undefined;
    };

/**
 * Reads the input of a run. Throws InputInvalid. `queue`: the task queue. `firstRunId`: id of the first run
 * in the chain.
 */
export function agentBeginning(start: unknown, queue: string, firstRunId: string): AgentBeginning {
  const given = isRecord(start) ? start : {};
  const { snapshot } = given;
  if (isRecord(snapshot)) {
    return {
      kind: 'resumed',
      state: restoreAgent(snapshot['agent']),
      outbox: snapshot['outbox'] as OutboxJson,
      journal: snapshot['journal'] as JournalJson | undefined,
    };
  }
  const { cadre = queue, member, seeds = [] } = given;
  if (typeof cadre !== 'string') throw inputInvalid('`cadre`', "a cadre's name", cadre);
  if (typeof member !== 'string' || readMember(member) === undefined) {
    throw inputInvalid('`member`', 'an agent, or <agent>.<index> for its replicas beyond the first', member);
  }
  if (!Array.isArray(seeds)) throw inputInvalid('`seeds`', 'a list of members', seeds);
  return {
    kind: 'new',
    state: newAgent(cadre, member, replicaIdOf(member, firstRunId)),
    seeds: seeds
      .filter(
        (seed): seed is Member =>
          typeof seed === 'string' && readMember(seed) !== undefined && seed !== member,
      )
      .sort(),
  };
}
