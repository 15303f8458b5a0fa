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
import {
  type AgentState,
  type Applied,
  hasCounted,
  membersIn,
  newAgent,
} from '../../core/crdt/replicas/replica-state';
import { type Member, hasJoined, readMember } from '../../core/crdt/replicas/members';
import {
  type FoundNames,
  READ_WAIT_MAXIMUM,
  type ReadWait,
  type Replicas,
  type TeamKnowledge,
} from '../../core/crdt/replicas/replicas';
import { type Knowledge, noKnowledge } from '../../core/crdt/knowledge';
import {
  type ContextJson,
  type KnowledgeJson,
  decodeKnowledge,
  encodeContext,
} from '../../core/crdt/knowledge-json';
import { CadreError } from '../../core/errors/failures';
import {
  AGENT_WORKFLOW,
  GOSSIP_SIGNAL,
  LEAVE_SIGNAL,
  LONG_WORKFLOW_TASK_TIMEOUT,
  MEMBER_MEMO,
  REMEMBER_SIGNAL,
  STANDBY_MEMO,
  agentId,
  taskQueue,
} from '../../core/naming/names';
import { isNotFound, readError } from '../connection/grpc-status';
import { readFacts } from '../event-log/history-reader';
import { listed, runningOf } from '../listing/listed';
import { listRunning } from '../listing/list-running';
import { FollowedReplica } from './followed-replica';
import { Membership, type RunningReplica } from './membership';
import { FreshReads } from './fresh-reads';
import { mapConcurrently } from '../../util/map-concurrently';
import { PacedSignals } from './paced-signals';
import { pollFor } from '../../util/waiting';
import { ListedTeam } from './listed-team';
import { agentQuery } from '../../workflows/messages';
import { queryAwake } from '../deployment/query-awake';
import { selectEarlierNames } from '../../core/crdt/tenant-knowledge';
import { readUpgrade } from '../team-record/read-upgrade';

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
/** Number of replicas whose state stays in memory. */
const FOLLOWED_MAXIMUM = 64;
/** The sender of {@link TemporalReplicas.catchUp}. No member has this name, so the replica does not answer. */
const CATCH_UP = '@worker';
/** Time in ms between two checks of an unfinished upgrade. Temporal limits the rate of reads of a deployment. */
const UPGRADE_CHECK_INTERVAL = 5000;

/** Reads the replicas of one cadre, and sends them messages. */
export class TemporalReplicas implements Replicas {
  /** Receives the knowledge of a replica that has applied or refused a save. It must not change it. */
  onSave: ((knowledge: Knowledge) => void) | undefined;
  /** False in a worker that creates no record of the team, such as that of a test. Its team has no earlier names. */
  usesRecord = true;
  private readonly signals: PacedSignals;
  private readonly membership: Membership;
  private readonly listedTeam: ListedTeam;
  /** The replica that was read last is last. */
  private readonly followed = new Map<Member, FollowedReplica>();
  private readonly views = new FreshReads((member) => this.unlessMissing(this.follow(member).read()));
  private readonly earlierNames = new FreshReads(() => this.readEarlierNames());
  private readonly names = new FreshReads(async () =>
    selectEarlierNames(await this.readKnownReplicas(), Infinity),
  );
  private nextUpgradeCheck = 0;

  /** `seeds`: the replicas that the team may have. `sharedNames`: the names that all tenants share. */
  constructor(
    private readonly client: Client,
    private readonly cadre: string,
    private readonly seeds: readonly Member[] = [],
    readonly sharedNames: readonly string[] = [],
  ) {
    this.signals = new PacedSignals(client);
    this.listedTeam = new ListedTeam(seeds, () => this.listMembers());
    this.membership = new Membership(
      client,
      cadre,
      async (member) => toFound(await this.project(member))?.state,
    );
  }

  get team(): { readonly namespace: string; readonly cadre: string } {
    return { namespace: this.client.options.namespace, cadre: this.cadre };
  }

  async remember(member: Member, message: Remember): Promise<void> {
    const hasChanges = message.operations.length > 0 || message.reversals !== undefined;
    const hasOthers = this.seeds.some((seed) => seed !== member);
    if (hasChanges && hasOthers) await this.join(member, await this.listedTeam.read());
    const options = {
      ...this.startOptions(member, { isStandby: !hasChanges }),
      signal: REMEMBER_SIGNAL,
      signalArgs: [encodeRemember(message)],
    };
    let runId = '';
    await this.signals.send(options.workflowId, async () => {
      runId = (await this.client.workflow.signalWithStart(AGENT_WORKFLOW, options)).signaledRunId;
    });
    if (!hasChanges && hasOthers) await this.membership.offerStandby(member, runId, [...this.seeds, member]);
  }

  async confirm(member: Member, id: string): Promise<Applied | 'waits' | undefined> {
    let bufferingTask: string | undefined;
    for (const pause of CONFIRMING_PAUSES) {
      await delay(pause);
      const view = await this.views.read(member);
      if (view?.projection.state === undefined) return undefined;
      const { projection, runningTask } = view;
      const { state } = view.projection;
      if (hasCounted(state, id)) {
        this.onSave?.(state.replica.knowledge);
        if (!projection.hasEnded) await this.membership.connect(state, await this.listedTeam.read());
        return this.findOutcome(member, projection, id);
      }
      if (projection.hasEnded) return undefined;
      if (projection.fromTasks.has(id)) continue;
      // The history has every accepted signal, except those that arrived during the workflow task in progress.
      bufferingTask ??= runningTask;
      if (runningTask === undefined || runningTask !== bufferingTask) return undefined;
    }
    return 'waits';
  }

  /** `members`: the replicas that may run. */
  async catchUp(member: Member, members?: readonly Member[]): Promise<void> {
    const team = members ?? (await this.listedTeam.read());
    const own = await this.join(member, team);
    const complete = await this.withOthers(own, team);
    if (complete === own) return;
    const { seen, delta } = knowledgePart(complete, encodeContext(own.replica.context));
    await this.signals.send(agentId(this.cadre, member), () => this.tell(member, CATCH_UP, seen, delta));
  }

  async ensure(member: Member): Promise<void> {
    await this.startWorkflow(member);
    const found = toFound(await this.project(member));
    if (found !== undefined) await this.membership.connect(found.state, this.seeds);
  }

  /**
   * Makes `member` gossip with the replicas in `team`, and starts it if necessary. Waits up to 2 s until it has their
   * knowledge, and returns its state.
   */
  async join(member: Member, team: readonly Member[]): Promise<AgentState> {
    const { state } = toFound(await this.project(member)) ?? (await this.start(member));
    if (!(await this.membership.connect(state, team))) return state;
    const joined = await pollFor(
      async () => toFound(await this.project(member))?.state,
      (now) => now === undefined || membersIn(now).length > 1,
      { interval: JOINING_INTERVAL, timeLimit: JOINING_TIME_LIMIT },
    );
    return joined ?? state;
  }

  /** Waits up to `timeLimit` ms until `member` has processed the messages that were sent so far. */
  async awaitMessages(member: Member, timeLimit: number): Promise<void> {
    await this.projectAfterEarlierMessages(member, { timeLimit });
  }

  /** Lets replicas on standby take over the knowledge if too few others would keep it without `leaving`. */
  async replace(leaving: readonly Member[]): Promise<void> {
    await this.membership.keepCopies(await this.members(), leaving);
  }

  /** Returns true if `member` only records decisions, and has no copy of the knowledge. */
  async isStandby(member: Member): Promise<boolean> {
    const [running] = await this.membership.findRunning([member]);
    const state = running?.isStandby ? (await this.project(member))?.state : undefined;
    return state !== undefined && !hasJoined(state.replica);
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
    const team = await this.listedTeam.read();
    const isUnlisted = this.listedTeam.isIncomplete;
    await this.membership.connect(state, team);
    const part = copyJson(knowledgePart(await this.withOthers(state, team)));
    return { ...part, ...(isBehind && { isBehind }), ...(isUnlisted && { isUnlisted }) };
  }

  /**
   * Returns the same knowledge as {@link read}, but starts and changes no replica. `isRunning` is false if `member`
   * does not run. The knowledge is then that of the others. `members`: the replicas that may run. Default: a new list.
   */
  async readMerged(
    member: Member,
    members?: readonly Member[],
  ): Promise<KnowledgePart & { readonly isRunning: boolean }> {
    const found = await this.look(member);
    const running = await this.membership.findRunning([member, ...(members ?? (await this.members()))]);
    // The server's list may lack a new replica. Before its first save, that one has contacted this replica.
    const contact = running.find(({ isStandby }) => !isStandby) ?? running[0];
    const { state, senders = [] } = (contact && (await this.project(contact.member))) ?? {};
    const team = [...running.map((one) => one.member), ...senders, ...(state ? membersIn(state) : [])];
    const merged = await this.withOthers(found?.state ?? newAgent(this.cadre, member, member), team);
    return { ...copyJson(knowledgePart(merged)), isRunning: found !== undefined };
  }

  /** Returns the knowledge of all replicas. Starts and changes none. */
  async readAll(): Promise<Knowledge> {
    const [first] = await this.members();
    // The server's list may still lack the team's first replica.
    const member = first ?? (await this.membership.findRunning(this.seeds))[0]?.member;
    if (member === undefined) return noKnowledge('all');
    return decodeKnowledge((await this.readMerged(member)).delta, 'the knowledge');
  }

  /** Like {@link readAll}, but a worker uses its cached list, because the server allows few lists per second. */
  private async readKnownReplicas(): Promise<Knowledge> {
    if (this.seeds.length === 0) return this.readAll();
    const running = (await this.membership.findRunning(await this.listedTeam.read())).map(
      (one) => one.member,
    );
    if (running[0] === undefined) return noKnowledge('all');
    return decodeKnowledge((await this.readMerged(running[0], running)).delta, 'the knowledge');
  }

  listNames(): Promise<readonly string[]> {
    return this.names.read(this.cadre);
  }

  findEarlierNames(): Promise<FoundNames> {
    return this.earlierNames.read(this.cadre);
  }

  /** Reads the end of the upgrade before the knowledge, so a complete list has all that earlier workers have saved. */
  private async readEarlierNames(): Promise<FoundNames> {
    const endedAt = this.usesRecord ? await this.readEndOfUpgrade() : undefined;
    if (endedAt === undefined) return { found: [], isComplete: true };
    // A complete result is stored for good, so it needs a new list.
    const knowledge = await (endedAt === Infinity ? this.readKnownReplicas() : this.readAll());
    const found = selectEarlierNames(knowledge, endedAt);
    return endedAt === Infinity ? { found } : { found, isComplete: true };
  }

  private async readEndOfUpgrade(): Promise<number | undefined> {
    if (performance.now() < this.nextUpgradeCheck) return Infinity;
    const { endedAt } = (await readUpgrade(this.client, this.cadre)) ?? {};
    if (endedAt === Infinity) this.nextUpgradeCheck = performance.now() + UPGRADE_CHECK_INTERVAL;
    return endedAt;
  }

  async report(member: Member): Promise<AgentReport | undefined> {
    const found = await this.look(member);
    return found && copyJson(agentReport(found.state, found.run));
  }

  /** Like {@link report}, but asks a worker. One of an earlier release refuses some merges that the history shows as done. */
  queryReport(member: Member, by: number): Promise<AgentReport> {
    return this.client.withDeadline(by, () =>
      queryAwake<AgentReport>(this.client, agentId(this.cadre, member), agentQuery.name),
    );
  }

  /** Returns the knowledge of `member` that is not in `seen`, or undefined if the replica does not run. */
  async part(member: Member, seen?: ContextJson): Promise<FoundPart | undefined> {
    const found = await this.look(member);
    return found && { ...copyJson(knowledgePart(found.state, seen)), busy: found.busy, at: found.at };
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
    return whole ? membersOf(executions) : this.listMembers();
  }

  private async listMembers(): Promise<Member[]> {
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
    await this.startWorkflow(member);
    const found = await pollFor(
      async () => toFound(await this.project(member)),
      (one) => one?.run.searching === false,
      { interval: JOINING_INTERVAL, timeLimit: JOINING_TIME_LIMIT },
    );
    if (found !== undefined) return found;
    throw agentNotFound(member);
  }

  /**
   * The new replica greets the gossiping ones until one answers. A single introduction is not enough, because a replica
   * does not answer a member while it restarts that member.
   */
  private async startWorkflow(member: Member): Promise<void> {
    const running = await this.membership.findRunning(this.seeds.filter((seed) => seed !== member));
    const seeds = running.filter(({ isStandby }) => !isStandby).map((one) => one.member);
    try {
      await this.client.workflow.start(AGENT_WORKFLOW, {
        ...this.startOptions(member, { seeds }),
        workflowIdConflictPolicy: 'USE_EXISTING',
      });
    } catch (error) {
      if (!(error instanceof WorkflowExecutionAlreadyStartedError)) throw error;
    }
  }

  /** Returns `own` with the knowledge of all replicas whose last save it lacks. Returns `own` itself if there are none. */
  private async withOthers(own: AgentState, team: readonly Member[]): Promise<AgentState> {
    const others = [...team, ...membersIn(own)].filter((member) => member !== own.member);
    const [first, ...rest] = selectAhead(await this.membership.findRunning(others), own);
    if (first === undefined) return own;
    const merged = { ...own, replica: own.replica.copy(own.replica.id) };
    const merge = async ({ member }: RunningReplica): Promise<void> => {
      const state = (await this.project(member))?.state;
      // Entries that a replica has accepted are not checked again.
      if (state !== undefined) merged.replica.merge(state.replica.knowledge, Infinity, () => false);
    };
    // One replica often has the saves of all others.
    await merge(first);
    await mapConcurrently(selectAhead(rest, merged), READS_AT_ONCE, merge);
    return merged;
  }

  /** Searches the runs of `member`, from the present one back to the one that has processed the message. */
  private async findOutcome(member: Member, present: AgentProjection, id: string): Promise<Applied> {
    let projection: AgentProjection | undefined = present;
    while (projection?.state !== undefined && hasCounted(projection.state, id)) {
      const outcome = projection.fromTasks.get(id);
      if (typeof outcome === 'object') return outcome;
      const { earlierRun }: AgentProjection = projection;
      projection = earlierRun ? await this.unlessMissing(this.projectRun(member, earlierRun)) : undefined;
    }
    // A worker of an earlier release has sent the message, or its run has expired.
    return { id, reversals: [] };
  }

  private handle(member: Member): WorkflowHandle {
    return this.client.workflow.getHandle(agentId(this.cadre, member));
  }

  private startOptions(
    member: Member,
    { isStandby = false, seeds = [] }: { isStandby?: boolean; seeds?: readonly Member[] },
  ): WorkflowStartOptions & { args: [NewAgent] } {
    return {
      workflowId: agentId(this.cadre, member),
      taskQueue: taskQueue(this.cadre),
      args: [{ cadre: this.cadre, member, seeds }],
      workflowIdReusePolicy: 'ALLOW_DUPLICATE',
      // A replay that times out starts again, so a shorter limit can stop a replica on a busy worker.
      workflowTaskTimeout: LONG_WORKFLOW_TASK_TIMEOUT,
      memo: { [MEMBER_MEMO]: member, ...(isStandby && { [STANDBY_MEMO]: true }) },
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
  private async project(member: Member): Promise<AgentProjection | undefined> {
    return (await this.views.read(member))?.projection;
  }

  private follow(member: Member): FollowedReplica {
    const followed =
      this.followed.get(member) ?? new FollowedReplica(this.client, agentId(this.cadre, member));
    this.followed.delete(member);
    this.followed.set(member, followed);
    const [oldest = member] = this.followed.keys();
    if (this.followed.size > FOLLOWED_MAXIMUM) this.followed.delete(oldest);
    return followed;
  }

  private async projectRun(member: Member, runId: string): Promise<AgentProjection> {
    const projection = new AgentProjection();
    const run = { firstRunId: runId, lastRunId: runId };
    for await (const fact of readFacts(this.client, agentId(this.cadre, member), run)) projection.next(fact);
    return projection;
  }

  /** Returns undefined if the workflow or run does not exist. Throws ServerUnreachable. */
  private async unlessMissing<Value>(reading: Promise<Value>): Promise<Value | undefined> {
    try {
      return await reading;
    } catch (error) {
      if (isNotFound(error)) return undefined;
      throw await readError(error, this.client);
    }
  }
}

/** Returns the replicas that may have a save that `state` lacks. */
function selectAhead(replicas: readonly RunningReplica[], state: AgentState): RunningReplica[] {
  const known = membersIn(state);
  // Gossip can bring a later write first, so only the writes before the first gap count.
  const { versionVector } = state.replica;
  return replicas.filter(({ member, isStandby, lastWrite }) =>
    lastWrite === undefined
      ? !isStandby && !known.includes(member)
      : (versionVector[lastWrite[0]] ?? 0) < lastWrite[1],
  );
}

/** Later reads use the same projection, so callers must not get its objects. */
function copyJson<Value>(value: Value): Value {
  return JSON.parse(JSON.stringify(value)) as Value;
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
