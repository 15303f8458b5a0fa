import type { Remember } from '../../../src/core/crdt/replicas/replica-messages';
import type { AgentReport, KnowledgePart } from '../../../src/core/crdt/replicas/replica-report';
import type { Applied } from '../../../src/core/crdt/replicas/replica-state';
import type { Replicas } from '../../../src/core/crdt/replicas/replicas';

/** Replicas that record messages and behave as the test defines. */
export class NotingReplicas implements Replicas {
  readonly told: { readonly member: string; readonly message: Remember }[] = [];
  readonly ensured: string[] = [];
  readonly asked: string[] = [];
  left: string[] = [];
  /** Size of every replica. */
  bytes: number | undefined = 0;
  fails: Error | undefined;

  async remember(member: string, message: Remember): Promise<void> {
    if (this.fails !== undefined) throw this.fails;
    this.told.push({ member, message });
  }

  async confirm(_member: string, id: string): Promise<Applied | 'waits' | undefined> {
    return this.told.some(({ message }) => message.id === id) ? { id, reversals: [] } : undefined;
  }

  async catchUp(_member: string): Promise<void> {}

  async ensure(member: string): Promise<void> {
    this.ensured.push(member);
  }

  async hasLeft(member: string): Promise<boolean> {
    return this.left.includes(member);
  }

  async read(member: string): Promise<KnowledgePart> {
    this.asked.push(member);
    return { replica: `${member}:1`, left: false, seen: {}, delta: { context: {}, crdts: {}, reach: 'all' } };
  }

  async report(member: string): Promise<AgentReport | undefined> {
    this.asked.push(member);
    if (this.fails !== undefined) throw this.fails;
    return this.bytes === undefined ? undefined : ({ bytes: this.bytes } as AgentReport);
  }
}
