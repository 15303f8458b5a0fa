/** The replicas of a cadre's agents, each of which is a workflow on the server. */
import { setTimeout as delay } from 'node:timers/promises';
import {
  type Client,
  WorkflowExecutionAlreadyStartedError,
  type WorkflowExecutionInfo,
  type WorkflowHandle,
  type WorkflowStartOptions,
} from '@temporalio/client';
import { type Gossip, MESSAGE_VERSION, type Remember } from '../../core/agent/agent-messages';
import { AgentProjection } from '../../core/agent/agent-projection';
import {
  type AgentReport,
  type KnowledgePart,
  agentReport,
  knowledgePart,
  writerReport,
} from '../../core/agent/agent-report';
import type { WriterReport } from '../../core/agent/pauses';
import type { NewAgent } from '../../core/agent/agent-start';
import type { AgentState } from '../../core/agent/agent-state';
import { type Member, readMember } from '../../core/agent/members';
import { READ_WAIT_MAXIMUM, type ReadWait, type Replicas } from '../../core/agent/replicas';
import type { ContextJson, KnowledgeJson } from '../../core/crdt/knowledge-json';
import { CadreError, isCadreError } from '../../core/failures';
import {
  AGENT_WORKFLOW,
  GOSSIP_SIGNAL,
  LEAVE_SIGNAL,
  LONG_WORKFLOW_TASK_TIMEOUT,
  MEMBER_MEMO,
  REMEMBER_SIGNAL,
  agentId,
  taskQueue,
} from '../../core/names';
import { answers, isNotFound } from '../connection/grpc-status';
import { PRESENT_RUN, readFacts } from '../history/history-reader';
import { listed, runningOf } from '../listing/listed';
import { listRunning } from '../listing/list-running';
import { PacedSignals } from './paced-signals';
import { pollFor, pollUntil } from '../../util/waiting';

/**
 * Time in ms for which a read waits for a replica to process its messages, and the interval between two
 * checks.
 */
const SETTLING_TIME_LIMIT = 500;
const SETTLING_INTERVAL = 25;
/** Time in ms for which a new replica may search for another one, and the interval between two checks. */
const JOINING_TIME_LIMIT = 2000;
const JOINING_INTERVAL = 20;
/** Shortest pause in ms between two checks of a step that waits for its replica. */
const STEP_INTERVAL = 100;

/** Reads the replicas of one cadre, and sends them messages. */
export class TemporalReplicas implements Replicas {
  private readonly signals: PacedSignals;

  /** `seeds`: replicas that a new replica asks for other replicas. */
  constructor(
    private readonly client: Client,
    private readonly cadre: string,
    private readonly seeds: readonly Member[] = [],
  ) {
    this.signals = new PacedSignals(client);
  }

  async remember(member: Member, message: Remember): Promise<void> {
    const options = { ...this.startOptions(member), signal: REMEMBER_SIGNAL, signalArgs: [message] };
    await this.signals.send(options.workflowId, async () => {
      await this.client.workflow.signalWithStart(AGENT_WORKFLOW, options);
    });
  }

  async ensure(member: Member): Promise<void> {
    try {
      await this.client.workflow.start(AGENT_WORKFLOW, {
        ...this.startOptions(member),
        workflowIdConflictPolicy: 'USE_EXISTING',
      });
    } catch (error) {
      if (!(error instanceof WorkflowExecutionAlreadyStartedError)) throw error;
    }
  }

  async hasLeft(member: Member): Promise<boolean> {
    try {
      // The workflow of a replica completes only when the replica leaves.
      return (await this.handle(member).describe()).status.name === 'COMPLETED';
    } catch (error) {
      if (isNotFound(error)) return false;
      throw error;
    }
  }

  async read(member: Member, wait: ReadWait = {}): Promise<KnowledgePart> {
    const found = toFound(await this.projectAfterEarlierMessages(member, wait));
    // A replica that was started again by another one has no knowledge at first.
    if (found !== undefined && !found.state.left && !found.run.searching) return knowledgePart(found.state);
    await this.ensure(member);
    await this.joined(member);
    const read = await this.part(member);
    if (read !== undefined) return read;
    throw agentNotFound(member);
  }

  async report(member: Member): Promise<AgentReport | undefined> {
    const found = await this.look(member);
    return found && agentReport(found.state, found.run);
  }

  /** Returns the knowledge of `member` that is not in `seen`, or undefined if the replica does not run. */
  async part(member: Member, seen?: ContextJson): Promise<FoundPart | undefined> {
    const found = await this.look(member);
    return found && { ...knowledgePart(found.state, seen), busy: found.busy, at: found.at };
  }

  /** Returns the report of `member` on its own writes, or undefined if the replica does not run. */
  async writer(member: Member): Promise<WriterReport | undefined> {
    const found = await this.look(member);
    return found && writerReport(found.state);
  }

  /**
   * Sends knowledge of a replica outside the cadre to `member`. Throws AgentNotFound if the replica does not
   * run.
   */
  async tell(member: Member, from: string, seen: ContextJson, delta: KnowledgeJson): Promise<void> {
    const gossip: Gossip = { version: MESSAGE_VERSION, cadre: this.cadre, from, seen, delta, asks: false };
    try {
      await this.handle(member).signal(GOSSIP_SIGNAL, gossip);
    } catch (error) {
      throw isNotFound(error) ? agentNotFound(member) : error;
    }
  }

  async leave(member: Member): Promise<void> {
    try {
      await this.handle(member).signal(LEAVE_SIGNAL);
    } catch (error) {
      throw isNotFound(error) ? agentNotFound(member) : error;
    }
  }

  /** Returns the running replicas by name. About a second behind. Needs no worker. */
  async members(): Promise<Member[]> {
    const { executions, whole } = await listRunning(this.client, this.cadre);
    if (whole) return membersOf(executions);
    const found: WorkflowExecutionInfo[] = [];
    for await (const one of runningOf(this.client, AGENT_WORKFLOW, taskQueue(this.cadre))) found.push(one);
    return membersOf(found);
  }

  /**
   * Returns the run ids for all executions of `member` that the server has, oldest first: for each, that of
   * its last run. A replica that was terminated or has left starts again as a new execution. Rejects with the
   * SDK's error if there is none.
   */
  async chains(member: Member): Promise<string[]> {
    const { runId: present } = await this.handle(member).describe();
    const ended = new Map<string, number>();
    const query = `WorkflowId = "${agentId(this.cadre, member)}" AND ExecutionStatus IN ("Terminated", "Completed", "Failed", "Canceled", "TimedOut")`;
    for await (const { runId, startTime } of listed(this.client, { query })) {
      if (runId !== present) ended.set(runId, startTime.getTime());
    }
    return [...[...ended].sort(([, a], [, b]) => a - b).map(([runId]) => runId), present];
  }

  /**
   * Waits up to 2 s until `member` has received knowledge from another replica, or has found that there is no
   * other.
   */
  private async joined(member: Member): Promise<void> {
    const hasJoined = async (): Promise<boolean> => (await this.report(member))?.searching === false;
    await pollUntil(hasJoined, { interval: JOINING_INTERVAL, timeLimit: JOINING_TIME_LIMIT });
  }

  private handle(member: Member): WorkflowHandle {
    return this.client.workflow.getHandle(agentId(this.cadre, member));
  }

  private startOptions(member: Member): WorkflowStartOptions & { args: [NewAgent] } {
    return {
      workflowId: agentId(this.cadre, member),
      taskQueue: taskQueue(this.cadre),
      args: [{ cadre: this.cadre, member, seeds: this.seeds.filter((seed) => seed !== member) }],
      workflowIdReusePolicy: 'ALLOW_DUPLICATE',
      // A replay that times out starts again, so a shorter limit can stop a replica on a busy worker.
      workflowTaskTimeout: LONG_WORKFLOW_TASK_TIMEOUT,
      memo: { [MEMBER_MEMO]: member },
      staticSummary: `agent ${member}`,
    };
  }

  /**
   * Reads the state of `member` from its history, which needs no worker. Waits up to 500 ms if the replica
   * has unprocessed messages. Returns undefined if it does not run. Throws ServerUnreachable.
   */
  private async look(member: Member): Promise<Found | undefined> {
    const projection = await pollFor(
      () => this.project(member),
      (one) => !hasMessages(one),
      { interval: SETTLING_INTERVAL, timeLimit: SETTLING_TIME_LIMIT },
    );
    return toFound(projection);
  }

  /** Waits until `member` has processed the messages that were sent before this call, but not later ones. */
  private async projectAfterEarlierMessages(
    member: Member,
    { timeLimit = READ_WAIT_MAXIMUM, signal }: ReadWait,
  ): Promise<AgentProjection | undefined> {
    const began = performance.now();
    let projection = await this.project(member);
    const lastTaskStart = projection?.lastTaskStart ?? 0;
    while (projection !== undefined && hasMessages(projection) && projection.takenAt <= lastTaskStart) {
      const waited = performance.now() - began;
      if (waited >= timeLimit) break;
      // The pauses grow, because each read of the history takes CPU from the worker that runs the replica.
      const pause = Math.min(Math.max(STEP_INTERVAL, waited / 2), timeLimit - waited);
      await delay(pause, undefined, { signal });
      projection = await this.project(member);
    }
    return projection;
  }

  /** Reads the current run, which starts with the state of the earlier runs. */
  private async project(member: Member): Promise<AgentProjection | undefined> {
    const projection = new AgentProjection();
    const from = { firstRunId: PRESENT_RUN };
    try {
      for await (const fact of readFacts(this.client, agentId(this.cadre, member), from))
        projection.next(fact);
      return projection;
    } catch (error) {
      if (isNotFound(error)) return undefined;
      if (isCadreError(error) || (await answers(this.client))) throw error;
      throw new CadreError('ServerUnreachable', 'Lost the Temporal server', { cause: error });
    }
  }
}

/** State of a replica, read from its history. */
interface Found {
  readonly state: AgentState;
  readonly busy: boolean;
  /** The start of its last completed workflow task by the server's clock, in ms since 1970. */
  readonly at: number;
  readonly run: Pick<AgentReport, 'searching' | 'historyLength'>;
}

/**
 * Knowledge of a replica. `busy`: the replica has unprocessed messages, which are not included. `at`: start
 * of the last workflow task that is included.
 */
export type FoundPart = KnowledgePart & { readonly busy: boolean; readonly at: number };

function hasMessages(projection: AgentProjection | undefined): boolean {
  return projection?.state !== undefined && !projection.hasEnded && projection.isBusy;
}

/** Returns undefined if the replica does not run. */
function toFound(projection: AgentProjection | undefined): Found | undefined {
  if (projection?.state === undefined || projection.hasEnded) return undefined;
  const { isBusy: busy, isSearching: searching, historyLength, takenAt: at } = projection;
  return { state: projection.state, busy, at, run: { searching, historyLength } };
}

/** Returns the names of the replicas among `executions`, sorted. */
function membersOf(executions: readonly WorkflowExecutionInfo[]): Member[] {
  const members = executions.flatMap(({ type, memo }) => {
    const member = type === AGENT_WORKFLOW ? memo?.[MEMBER_MEMO] : undefined;
    return typeof member === 'string' && readMember(member) !== undefined ? [member] : [];
  });
  // A replica that is just continuing as new may be in the list twice.
  return [...new Set(members)].sort();
}

/** Returns the name of the agent that `member` is a replica of. */
export function agentOf(member: Member): string {
  return readMember(member)?.agent ?? member;
}

/**
 * Returns the error AgentNotFound for the agent or replica `name`. Without `name`, the error says that the
 * cadre has no agents.
 */
export function agentNotFound(name?: string): CadreError {
  return new CadreError(
    'AgentNotFound',
    name === undefined ? 'No agent of this cadre has a replica yet' : `The agent "${name}" has no replica`,
  );
}
