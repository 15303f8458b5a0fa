import type { Client } from '@temporalio/client';
import { AgentProjection } from '../../core/crdt/replicas/replica-projection';
import type { AgentReport } from '../../core/crdt/replicas/replica-report';
import type { DatedDecision } from '../../core/crdt/replicas/replica-state';
import { type Member, memberOf } from '../../core/crdt/replicas/members';
import { isCadreError } from '../../core/errors/failures';
import { agentId, validName } from '../../core/naming/names';
import { isNotFound } from '../connection/grpc-status';
import { readFacts } from '../event-log/history-reader';
import { TemporalReplicas, agentNotFound, agentOf } from './temporal-replicas';
import { refuseUnknownOptions } from '../../core/errors/ignored-options';

/** Status of an agent, which has one replica or several. Times are in ms since 1970. */
export interface AgentStatus {
  readonly agent: string;
  /** The latest decisions, oldest first: up to 100 per replica. */
  readonly decisions: readonly DatedDecision[];
  /** Number of all its decisions. */
  readonly decided: number;
  /** Number of tasks that it remembers. */
  readonly remembered: number;
  /** Time when the agent last remembered a task. */
  readonly rememberedAt?: number;
  readonly replicas: readonly ReplicaStatus[];
}

/** A replica of an agent. */
export interface ReplicaStatus
  extends Omit<AgentReport, 'agent' | 'decisions' | 'decided' | 'searching' | 'left'> {
  /** Id of its workflow. */
  readonly workflow: string;
}

/** The agents of one cadre. An agent appears after its first task. */
export class Agents {
  private readonly replicas: TemporalReplicas;

  constructor(
    private readonly client: Client,
    private readonly cadre: string,
  ) {
    this.replicas = new TemporalReplicas(client, cadre);
  }

  /** Lists the agents by name. About a second behind. Throws ServerUnreachable. */
  async list(): Promise<AgentStatus[]> {
    const members = await this.replicas.members();
    const names = [...new Set(members.map(agentOf))];
    const agents = await Promise.all(
      names.map((name) =>
        this.statusOf(
          name,
          members.filter((member) => agentOf(member) === name),
        ),
      ),
    );
    return agents.filter((agent) => agent !== undefined);
  }

  /** Reads the decisions of `name` and the state of its replicas. Throws AgentNotFound, ServerUnreachable. */
  async read(name: string): Promise<AgentStatus> {
    const agent = await this.statusOf(name, await this.membersOf(name));
    if (agent === undefined) throw agentNotFound(name);
    return agent;
  }

  /**
   * Yields the decisions of the agent `name` since `since` (ms since 1970, default: all), oldest first.
   * Decisions whose history is past the server's retention are missing. Needs no worker. Throws
   * AgentNotFound.
   */
  async *decisions(name: string, options: { since?: number } = {}): AsyncGenerator<DatedDecision> {
    refuseUnknownOptions('agents.decisions', options, { since: true });
    const { since = 0 } = options;
    const decisions: DatedDecision[] = [];
    for (const member of await this.membersOf(name)) {
      for await (const decision of this.decisionsOf(member))
        if (decision.at >= since) decisions.push(decision);
    }
    yield* decisions.sort((a, b) => a.at - b.at);
  }

  /**
   * Ends the replicas of an agent that is no longer used. Each replica first sends its knowledge to the
   * others. Returns the names of the replicas. The agent starts again with its next task. Throws
   * AgentNotFound.
   */
  async leave(name: string): Promise<string[]> {
    const members = await this.membersOf(name);
    await this.replicas.replace(members);
    const asked = await Promise.allSettled(members.map((member) => this.replicas.leave(member)));
    const left = members.filter((_member, index) => asked[index]?.status === 'fulfilled');
    // A replica that has ended in the meantime has also left.
    const failure = asked.find(({ status }) => status === 'rejected') as PromiseRejectedResult | undefined;
    if (failure !== undefined && (left.length === 0 || !isAgentNotFound(failure.reason)))
      throw failure.reason;
    return left;
  }

  /** Returns undefined if none of `members` runs, or if all have left since they were listed. */
  private async statusOf(name: string, members: readonly Member[]): Promise<AgentStatus | undefined> {
    const reports = (await Promise.all(members.map((member) => this.replicas.report(member))))
      .filter((report) => report !== undefined)
      .filter(({ left }) => !left);
    if (reports.length === 0) return undefined;
    const told = reports.flatMap(({ rememberedAt }) => rememberedAt ?? []);
    return {
      agent: name,
      decisions: reports.flatMap(({ decisions }) => decisions).sort((a, b) => a.at - b.at),
      decided: reports.reduce((sum, { decided }) => sum + decided, 0),
      remembered: reports.reduce((sum, { remembered }) => sum + remembered, 0),
      ...(told.length === 0 ? {} : { rememberedAt: Math.max(...told) }),
      replicas: reports.map(
        ({ agent: _agent, decisions: _all, decided: _count, searching: _s, left: _l, ...rest }) => ({
          ...rest,
          workflow: agentId(this.cadre, rest.member),
        }),
      ),
    };
  }

  private async membersOf(name: string): Promise<Member[]> {
    validName('agent', name);
    const all = (await this.replicas.members()).filter((member) => agentOf(member) === name);
    // The list is about a second behind, so try the first replica of a new agent.
    return all.length > 0 ? all : [memberOf(name, 0)];
  }

  private async *decisionsOf(member: Member): AsyncGenerator<DatedDecision> {
    try {
      for (const lastRunId of await this.replicas.chains(member)) yield* this.decisionsIn(member, lastRunId);
    } catch (error) {
      if (isNotFound(error)) throw agentNotFound(member);
      throw error;
    }
  }

  private async *decisionsIn(member: Member, lastRunId: string): AsyncGenerator<DatedDecision> {
    const projection = new AgentProjection();
    for await (const fact of readFacts(this.client, agentId(this.cadre, member), { lastRunId })) {
      for (const event of projection.next(fact)) {
        if (event.type !== 'remembered' || event.read.kind !== 'message') continue;
        for (const decision of event.read.message.decisions) yield { ...decision, at: event.at };
      }
    }
  }
}

function isAgentNotFound(error: unknown): boolean {
  return isCadreError(error) && error.type === 'AgentNotFound';
}
