import type { BreakerCommandKind } from '../../core/breaker/report';
import type { BreakerSettings } from '../../core/breaker/settings';
import type { Point } from '../../core/event-log/point';
import type { Replica } from '../../knowledge/replica';
import type { Agents } from '../../client/crdt/replicas';
import type { TemporalBreakers } from '../../client/breaker/breakers';
import type { TemporalBudgets } from '../../client/budget/budgets';
import type { Leader } from '../../client/election/leader';
import type { SharedKnowledge } from '../../client/crdt/shared-knowledge';
import type { TaskHandle } from '../task-handle';
import type { WatchOptions } from '../../client/watch';

/** Old names of CadreClient's methods, from version 0.1. */
export abstract class DeprecatedMethods {
  abstract readonly leader: Pick<Leader, 'watch' | 'resign'>;
  abstract readonly breakers: Pick<TemporalBreakers, 'read' | 'watch' | 'operate'>;
  abstract readonly budgets: Pick<TemporalBudgets, 'read'>;
  abstract readonly agents: Pick<Agents, 'read' | 'decisions' | 'leave'>;
  abstract readonly knowledge: Pick<SharedKnowledge, 'watch' | 'check' | 'exchange'>;
  abstract task(id: string): TaskHandle;

  /** @deprecated Use `task(id).log`. */
  log(id: string) {
    return this.task(id).log;
  }
  /** @deprecated Use `task(id).log.stateAt(point)`. */
  stateAt(id: string, point: Point) {
    return this.task(id).log.stateAt(point);
  }
  /** @deprecated Use `leader.watch()`. */
  watchLeader(options?: WatchOptions) {
    return this.leader.watch(options);
  }
  /** @deprecated Use `leader.resign()`. */
  resignLeader() {
    return this.leader.resign();
  }
  /** @deprecated Use `breakers.read(key)`. */
  breaker(key: string) {
    return this.breakers.read(key);
  }
  /** @deprecated Use `breakers.watch()`. */
  watchBreakers(options?: WatchOptions) {
    return this.breakers.watch(options);
  }
  /** @deprecated Use `breakers.operate(key, how, options)`. */
  operateBreaker(
    key: string,
    how: BreakerCommandKind,
    note = '',
    options: { settings?: BreakerSettings } = {},
  ) {
    return this.breakers.operate(key, how, { note, ...options });
  }
  /** @deprecated Use `budgets.read(account)`. */
  budget(account: string) {
    return this.budgets.read(account);
  }
  /** @deprecated Use `agents.read(name)`. */
  agent(name: string) {
    return this.agents.read(name);
  }
  /** @deprecated Use `agents.decisions(name)`. */
  agentDecisions(name: string, options?: { since?: number }) {
    return this.agents.decisions(name, options);
  }
  /** @deprecated Use `agents.leave(name)`. */
  leaveAgent(name: string) {
    return this.agents.leave(name);
  }
  /** @deprecated Use `knowledge.watch(name)`. */
  watchKnowledge(name?: string, options?: WatchOptions) {
    return this.knowledge.watch(name, options);
  }
  /** @deprecated Use `knowledge.check()`. */
  checkKnowledge(options?: { members?: readonly string[] }) {
    return this.knowledge.check(options);
  }
  /** @deprecated Use `knowledge.exchange(replica)`. */
  exchange(replica: Replica, options?: { agent?: string }) {
    return this.knowledge.exchange(replica, options);
  }
}
