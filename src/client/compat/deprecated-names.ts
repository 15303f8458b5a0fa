/** Names of version 0.1. */
import { type Divergence, firstDivergence } from '../../core/event-log/diff';
import type { AgentStatus, ReplicaStatus } from '../crdt/replicas';
import type { CrdtStatus, EntryStatus, KnowledgeStatus } from '../crdt/knowledge-status';
import type { BreakerStatus } from '../breaker/breakers';
import type { AccountStatus } from '../budget/budgets';
import type { TaskLineage } from '../task/task-lineage';

/** @deprecated Use {@link AccountStatus}. */
export type AccountStanding = AccountStatus;
/** @deprecated Use {@link AgentStatus}. */
export type AgentStanding = AgentStatus;
/** @deprecated Use {@link BreakerStatus}. */
export type BreakerStanding = BreakerStatus;
/** @deprecated Use {@link CrdtStatus}. */
export type CrdtStanding = CrdtStatus;
/** @deprecated Use {@link EntryStatus}. */
export type EntryStanding = EntryStatus;
/** @deprecated Use {@link KnowledgeStatus}. */
export type KnowledgeStanding = KnowledgeStatus;
/** @deprecated Use {@link TaskLineage}. */
export type Relative = TaskLineage;
/** @deprecated Use {@link ReplicaStatus}. */
export type ReplicaStanding = ReplicaStatus;
/** @deprecated Use {@link Divergence}. */
export type Parting = Divergence;
/** @deprecated Use {@link firstDivergence}. */
export const firstParting = firstDivergence;
