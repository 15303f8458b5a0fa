/** The replicas of a cadre's agents, each of which is a workflow on the server. */
import { setTimeout as delay } from 'node:timers/promises';
import {
  type Client,
  WorkflowExecutionAlreadyStartedError,
  type WorkflowExecutionInfo,
  type WorkflowHandle,
  type WorkflowStartOptions,
} from '@temporalio/client';
import {
  type Gossip,
  MESSAGE_VERSION,
  type Remember,
  encodeRemember,
} from '../../core/crdt/replicas/replica-messages';
import { AgentProjection } from '../../core/crdt/replicas/replica-projection';
import {
  type AgentReport,
  type KnowledgePart,
  agentReport,
  knowledgePart,
  writerReport,
} from '../../core/crdt/replicas/replica-report';
import type { WriterReport } from '../../core/crdt/replicas/pauses';
import type { NewAgent } from '../../core/crdt/replicas/replica-start';
import { type AgentState, type Applied, hasCounted, membersIn } from '../../core/crdt/replicas/replica-state';
import { type Member, readMember } from '../../core/crdt/replicas/members';
import {
  READ_WAIT_MAXIMUM,
  type ReadWait,
  type Replicas,
  type TeamKnowledge,
} from '../../core/crdt/replicas/replicas';
import type { Dot } from '../../core/crdt/causal-context';
import type { Knowledge } from '../../core/crdt/knowledge';
import type { ContextJson, KnowledgeJson } from '../../core/crdt/knowledge-json';
import { CadreError, isCadreError } from '../../core/errors/failures';
import {
  AGENT_WORKFLOW,
  GOSSIP_SIGNAL,
  LAST_WRITE_MEMO,
  LEAVE_SIGNAL,
  LONG_WORKFLOW_TASK_TIMEOUT,
  MEMBER_MEMO,
  REMEMBER_SIGNAL,
  agentId,
  taskQueue,
} from '../../core/naming/names';
import { answers, isNotFound, unlessNotFound } from '../connection/grpc-status';
import { PRESENT_RUN, readFacts } from '../event-log/history-reader';
import { listed, runningOf } from '../listing/listed';
import { listRunning } from '../listing/list-running';
import { FreshReads } from './fresh-reads';
import { mapConcurrently } from '../../util/map-concurrently';
import { PacedSignals } from './paced-signals';
import { pollFor } from '../../util/waiting';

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
/** Pauses in ms before the checks of a message. They are short, because the caller holds the slot of a workflow task. */
const CONFIRMING_PAUSES = [15, 35, 70, 130, 250];
const READS_AT_ONCE = 16;
/** The sender of {@link TemporalReplicas.catchUp}. No member has this name, so the replica does not answer. */
const CATCH_UP = '@worker';

/** Reads the replicas of one cadre, and sends them messages. */
export class TemporalReplicas implements Replicas {
  /** Receives the knowledge of a replica that has applied or refused a save. It must not change it. */
  onSave: ((knowledge: Knowledge) => void) | undefined;
  private readonly signals: PacedSignals;
  /** Callers must not change these projections. */
  private readonly projections = new FreshReads((member) => this.projectRun(member, PRESENT_RUN));
  private readonly lastWrites = new FreshReads((member) => this.readLastWrite(member));

  /** `seeds`: replicas that a new replica asks for other replicas. */
  constructor(
    private readonly client: Client,
    private readonly cadre: string,
    private readonly seeds: readonly Member[] = [],
  ) {
    this.signals = new PacedSignals(client);
  }

  get team(): { readonly namespace: string; readonly cadre: string } {
    return { namespace: this.client.options.namespace, cadre: this.cadre };
  }

  async remember(member: Member, message: Remember): Promise<void> {
    const options = {
      ...this.startOptions(member),
      signal: REMEMBER_SIGNAL,
      signalArgs: [encodeRemember(message)],
    };
    await this.signals.send(options.workflowId, async () => {
      await this.client.workflow.signalWithStart(AGENT_WORKFLOW, options);
    });
  }

  async confirm(member: Member, id: string): Promise<Applied | 'waits' | undefined> {
    for (const pause of CONFIRMING_PAUSES) {
      await delay(pause);
      const outcome = await this.findOutcome(member, id);
      if (outcome !== 'waits') return outcome;
    }
    return 'waits';
  }

  async catchUp(member: Member): Promise<void> {
    const found = toFound(await this.project(member)) ?? (await this.start(member));
    const complete = await this.withOthers(found.state);
    if (complete === found.state) return;
    const { seen, delta } = knowledgePart(complete, knowledgePart(found.state).seen);
    await this.signals.send(agentId(this.cadre, member), () => this.tell(member, CATCH_UP, seen, delta));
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

  async read(member: Member, wait: ReadWait = {}): Promise<TeamKnowledge> {
    const { projection, isBehind } = await this.projectAfterEarlierMessages(member, wait);
    const found = toFound(projection);
    // A replica that was started again by another one has no knowledge at first.
    const isReady = found !== undefined && !found.state.left && !found.run.searching;
    const { state } = isReady ? found : await this.start(member);
    return { ...knowledgePart(await this.withOthers(state)), ...(isBehind && { isBehind }) };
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
    const gossip: Gossip = {
      version: MESSAGE_VERSION,
      cadre: this.cadre,
      from,
      seen,
      delta,
      asks: false,
      measures: true,
    };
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
   * Starts `member` if it does not run. Waits up to 2 s until it has received knowledge from another replica, or has
   * found that there is no other.
   */
  private async start(member: Member): Promise<Found> {
    await this.ensure(member);
    const found = await pollFor(
      () => this.look(member),
      (one) => one?.run.searching === false,
      { interval: JOINING_INTERVAL, timeLimit: JOINING_TIME_LIMIT },
    );
    if (found !== undefined) return found;
    throw agentNotFound(member);
  }

  /** Returns `own` with the knowledge of all replicas whose last save it lacks. Returns `own` itself if there are none. */
  private async withOthers(own: AgentState): Promise<AgentState> {
    const known = membersIn(own);
    // Gossip can bring a later write first, so only the writes before the first gap count.
    const { versionVector } = own.replica;
    const others = [...new Set([...this.seeds, ...known])].filter((member) => member !== own.member);
    const ahead = await mapConcurrently(others, READS_AT_ONCE, async (member) => {
      const last = await this.lastWrites.read(member);
      if (last === 'absent') return undefined;
      const isKnown = last === undefined ? known.includes(member) : (versionVector[last[0]] ?? 0) >= last[1];
      return isKnown ? undefined : (await this.project(member))?.state;
    });
    if (ahead.every((state) => state === undefined)) return own;
    const replica = own.replica.copy(own.replica.id);
    // Those replicas have accepted their entries, so the entries are not checked again.
    for (const state of ahead)
      if (state !== undefined) replica.merge(state.replica.knowledge, Infinity, () => false);
    return { ...own, replica };
  }

  /** Returns undefined if `member` has not saved anything since it began to show its last write. */
  private async readLastWrite(member: Member): Promise<Dot | 'absent' | undefined> {
    const found = await this.handle(member).describe().catch(unlessNotFound);
    const runs = found?.status.name === 'RUNNING' || found?.status.name === 'CONTINUED_AS_NEW';
    return runs ? (found.memo?.[LAST_WRITE_MEMO] as Dot | undefined) : 'absent';
  }

  /** Searches the runs of `member`, from the present one back to the one that has processed the message. */
  private async findOutcome(member: Member, id: string): Promise<Applied | 'waits' | undefined> {
    let projection = await this.project(member);
    if (projection?.state === undefined) return undefined;
    if (!hasCounted(projection.state, id))
      return projection.hasEnded ? undefined : projection.fromTasks.get(id);
    this.onSave?.(projection.state.replica.knowledge);
    while (projection?.state !== undefined && hasCounted(projection.state, id)) {
      const outcome = projection.fromTasks.get(id);
      if (typeof outcome === 'object') return outcome;
      const { earlierRun }: AgentProjection = projection;
      projection = earlierRun ? await this.projectRun(member, earlierRun) : undefined;
    }
    // A worker of an earlier release has sent the message, or its run has expired.
    return { id, reversals: [] };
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
  ): Promise<{ projection: AgentProjection | undefined; isBehind: boolean }> {
    const began = performance.now();
    let projection = await this.project(member);
    const lastTaskStart = projection?.lastTaskStart ?? 0;
    while (projection !== undefined && hasMessages(projection) && projection.takenAt <= lastTaskStart) {
      const waited = performance.now() - began;
      if (waited >= timeLimit) return { projection, isBehind: true };
      // The pauses grow, because each read of the history takes CPU from the worker that runs the replica.
      const pause = Math.min(Math.max(STEP_INTERVAL, waited / 2), timeLimit - waited);
      await delay(pause, undefined, { signal });
      projection = await this.project(member);
    }
    return { projection, isBehind: false };
  }

  /** Reads the current run, which starts with the state of the earlier runs. */
  private project(member: Member): Promise<AgentProjection | undefined> {
    return this.projections.read(member);
  }

  private async projectRun(member: Member, run: string): Promise<AgentProjection | undefined> {
    const projection = new AgentProjection();
    const from = { firstRunId: run, ...(run !== PRESENT_RUN && { lastRunId: run }) };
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
