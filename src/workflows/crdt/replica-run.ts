/**
 * One run of an agent's replica. Decides when to send messages and when to continue as new.
 * `core/crdt/replicas/replica-state.ts` interprets received messages, and `core/crdt/replicas/outbox.ts` selects what to send
 * to which member.
 *
 * 1. A handler only records its message. It neither waits nor throws, so no message can block another one or
 *    the workflow.
 * 2. A run ends only when all its signals have been delivered, because the server drops signals that were not
 *    awaited. The start of a missing member can take long, so a run does not wait for that. The next run
 *    tries it again.
 */
import {
  ActivityCancellationType,
  CancellationScope,
  allHandlersFinished,
  condition,
  getExternalWorkflowHandle,
  makeContinueAsNewFunc,
  proxyActivities,
  upsertMemo,
  workflowInfo,
} from '@temporalio/workflow';
import { agentDetails } from '../../core/crdt/replicas/replica-details';
import {
  type AgentReport,
  type KnowledgePart,
  agentReport,
  knowledgePart,
} from '../../core/crdt/replicas/replica-report';
import { type AgentHandover, type AgentStart, agentBeginning } from '../../core/crdt/replicas/replica-start';
import {
  type AgentEvent,
  type AgentState,
  type Evolved,
  cohortOf,
  evolveAgent,
  gossipEvent,
  membersIn,
  rememberedEvent,
  rereadAgent,
  snapshotOf,
} from '../../core/crdt/replicas/replica-state';
import { Journal, type MissedEvents, needsJournal } from '../../core/crdt/replicas/journal';
import { type Member, hasJoined } from '../../core/crdt/replicas/members';
import { type OutgoingMessage, Outbox } from '../../core/crdt/replicas/outbox';
import { withApplicationFailure } from '../../core/errors/failure-info';
import { canonicalJson, jsonBytes } from '../../core/values/json';
import {
  ENSURE_AGENT_ACTIVITY,
  LAST_WRITE_MEMO,
  LONG_WORKFLOW_TASK_TIMEOUT,
  STANDBY_MEMO,
  agentId,
} from '../../core/naming/names';
import type { Resume } from '../../core/task/resume-input';
import { gossipSignal } from '../messages';
import { showDetails } from '../show-details';
import { sleepOrUntil } from '../sleep-or-until';
import { patched } from '../patches';
import { isHistoryLong } from '../history-bound';

const HISTORY_MAXIMUM_BYTES = 4 * 1024 * 1024;

type EnsureAgentActivities = { [ENSURE_AGENT_ACTIVITY](member: Member): Promise<'started' | 'unknown'> };

export class AgentRun {
  private current: AgentState;
  private readonly outbox: Outbox;
  private readonly journal: Journal;
  private readonly answers: OutgoingMessage[] = [];
  /** Messages for members that are being started. */
  private readonly starting = new Map<Member, OutgoingMessage>();
  private readonly seeds: readonly Member[];
  private searching: boolean;
  private readonly show = showDetails(() => agentDetails(this.current));

  constructor(start: unknown) {
    const { taskQueue, firstExecutionRunId } = workflowInfo();
    const beginning = withApplicationFailure(() => agentBeginning(start, taskQueue, firstExecutionRunId));
    this.current = beginning.state;
    this.journal = new Journal(
      this.current,
      Date.now(),
      beginning.kind === 'new' ? undefined : beginning.journal,
    );
    if (beginning.kind === 'new') {
      this.outbox = new Outbox();
      this.seeds = beginning.seeds;
      this.searching = true;
      this.record({ type: 'joined', at: Date.now() });
    } else {
      this.outbox = withApplicationFailure(() =>
        Outbox.read(beginning.outbox, Date.now(), cohortOf(this.current).length),
      );
      this.seeds = [];
      this.searching = false;
      this.take(rereadAgent(this.current, Date.now()));
    }
  }

  remember(message: unknown): void {
    // One update covers all messages of this workflow task.
    if (this.record(rememberedEvent(message, Date.now())).applied)
      void Promise.resolve().then(() => this.showLastWrite());
  }

  private showLastWrite(): void {
    const { id, lastWrite } = this.current.replica;
    const shown = workflowInfo().memo?.[LAST_WRITE_MEMO] ?? null;
    if (canonicalJson(shown) !== canonicalJson([id, lastWrite]) && patched('show-last-write'))
      upsertMemo({ [LAST_WRITE_MEMO]: [id, lastWrite] });
  }

  hear(message: unknown): void {
    const event = gossipEvent(message, Date.now());
    const { refused } = this.current;
    this.record(event);
    if (event.type !== 'heard' || event.read.kind !== 'message') return;
    const { message: heard } = event.read;
    if (heard.cadre !== this.current.cadre) return;
    // Do not ask again for data that was just refused: it would be refused every time.
    const asksBack = this.current.refused === refused;
    const answer = this.outbox.answer(this.current, heard, asksBack);
    if (answer !== undefined) this.answers.push(answer);
  }

  leave(): void {
    if (!this.current.left) this.record({ type: 'left', at: Date.now() });
  }

  report(): AgentReport {
    const { historyLength } = workflowInfo();
    const searching = this.searching && membersIn(this.current).length < 2;
    return agentReport(this.current, { historyLength, searching });
  }

  knowledge(seen: unknown): KnowledgePart {
    return withApplicationFailure(() => knowledgePart(this.current, seen));
  }

  listMissed(after: number): MissedEvents | undefined {
    return this.journal.listMissed(after, workflowInfo().continuedFromExecutionRunId);
  }

  /**
   * Gossips until the replica has left. Continues as new before the history grows long. A cancellation makes
   * the replica leave.
   */
  async execute(): Promise<void> {
    CancellationScope.current().cancelRequested.catch(() => this.leave());
    await CancellationScope.nonCancellable(() => this.gossip());
  }

  private async gossip(): Promise<void> {
    // Let the signal that started this workflow be handled first, so that the first greeting includes its
    // data.
    await Promise.resolve();
    await this.findOthers();
    for (;;) {
      await condition(() => this.mustSend() || this.current.left || this.isLong() || this.leavesStandby());
      if (this.isLong() || this.leavesStandby()) await this.continueAsNew();
      await this.send(this.answers.splice(0));
      if (!this.outbox.isDirty) {
        if (this.current.left && this.outbox.mayLeave(this.current)) break;
        continue;
      }
      const wait = this.outbox.dueIn(Date.now());
      if (wait > 0)
        await sleepOrUntil(wait, 'next round of gossip', () => this.answers.length > 0 || this.isLong());
      else await this.send(this.outbox.round(this.current, Date.now()));
    }
    await condition(allHandlersFinished);
  }

  /**
   * Looks for other replicas. First greets the members whose names sort before this one, one at a time, until
   * one is running. That member sends the list of the others. If none is running, greets all members that
   * sort after this one. So when several replicas start at once, the first by name finds the others.
   */
  private async findOthers(): Promise<void> {
    for (const [index, seed] of this.seeds.entries()) {
      const message = this.outbox.hello(this.current, seed, Date.now());
      const how = await this.deliver(message);
      const isFound = how === 'delivered' && seed < this.current.member;
      if (how === 'refused') this.outbox.failed(message);
      // The member may end before it answers, so keep it as a seed.
      if (how === 'delivered') this.outbox.seek(isFound ? this.seeds.slice(index) : [seed], Date.now());
      if (isFound) return;
    }
    this.searching = false;
  }

  private mustSend(): boolean {
    return this.answers.length > 0 || this.outbox.isDirty;
  }

  private isLong(): boolean {
    const { historySize, continueAsNewSuggested } = workflowInfo();
    return isHistoryLong('replica') || historySize >= HISTORY_MAXIMUM_BYTES || continueAsNewSuggested;
  }

  /**
   * Returns true if readers would skip this replica although it has knowledge. A continue-as-new corrects the memo,
   * because workers of earlier releases could not replay an open run that updates it.
   */
  private leavesStandby(): boolean {
    const { memo = {} } = workflowInfo();
    const showsStandby = memo[STANDBY_MEMO] === true && memo[LAST_WRITE_MEMO] === undefined;
    return showsStandby && !this.current.left && hasJoined(this.current.replica) && patched('leaves-standby');
  }

  /** Sends large messages one after the other, because the response to a workflow task is limited to 4 MB. */
  private async send(messages: readonly OutgoingMessage[]): Promise<void> {
    for (const batch of batchesOf(messages)) await Promise.all(batch.map((message) => this.sendOne(message)));
  }

  private async sendOne(message: OutgoingMessage): Promise<void> {
    const { to } = message;
    // The member asks for missing data itself once it runs.
    if (this.starting.has(to)) return;
    const how = await this.deliver(message);
    if (how === 'delivered') return this.outbox.delivered(message);
    if (how === 'refused') return this.outbox.failed(message);
    // Do not restart a member that has left just to answer its last question.
    if (!membersIn(this.current).includes(to)) return this.outbox.gone(to);
    if (!this.starting.has(to)) void this.startAgain(message);
  }

  /** Restarts a member. Callers do not wait for it: if no worker has the agent, this takes up to a minute. */
  private async startAgain(message: OutgoingMessage): Promise<void> {
    const { to } = message;
    const { [ENSURE_AGENT_ACTIVITY]: ensureAgent } = proxyActivities<EnsureAgentActivities>({
      startToCloseTimeout: '10 seconds',
      scheduleToCloseTimeout: '1 minute',
      cancellationType: ActivityCancellationType.WAIT_CANCELLATION_COMPLETED,
      summary: `start ${to}`,
    });
    this.starting.set(to, message);
    const found = await ensureAgent(to).catch(() => 'unreachable' as const);
    this.starting.delete(to);
    if (found === 'unreachable') return this.outbox.failed(message);
    this.outbox.gone(to);
    if (found === 'unknown') this.record({ type: 'memberGone', at: Date.now(), member: to });
  }

  private async deliver({ to, gossip }: OutgoingMessage): Promise<'delivered' | 'missing' | 'refused'> {
    try {
      await getExternalWorkflowHandle(agentId(this.current.cadre, to)).signal(gossipSignal, gossip);
      return 'delivered';
    } catch (error) {
      return error instanceof Error && /not ?found/i.test(error.message) ? 'missing' : 'refused';
    }
  }

  private async continueAsNew(): Promise<never> {
    await condition(allHandlersFinished);
    // The next run contacts these members again.
    for (const message of this.starting.values()) this.outbox.failed(message);
    const { workflowId, runId, memo } = workflowInfo();
    const resume: Resume<AgentHandover> = {
      snapshot: {
        agent: snapshotOf(this.current),
        outbox: this.outbox.toJSON(),
        ...(needsJournal(this.current) && { journal: this.journal.handOver(Date.now()) }),
      },
      origin: { kind: 'continuedAsNew', workflowId, runId },
      overrides: {},
    };
    const isJoining = memo?.[STANDBY_MEMO] === true && hasJoined(this.current.replica);
    // A replica that an earlier version has started would keep its shorter timeout.
    return makeContinueAsNewFunc<(start: AgentStart) => Promise<void>>({
      workflowTaskTimeout: LONG_WORKFLOW_TASK_TIMEOUT,
      ...(memo && { memo: isJoining ? { ...memo, [STANDBY_MEMO]: false } : memo }),
    })(resume);
  }

  private record(event: AgentEvent): Evolved {
    const evolved = evolveAgent(this.current, event, patched);
    this.journal.add(event);
    this.take(evolved);
    return evolved;
  }

  private take(evolved: Evolved): void {
    this.current = evolved.state;
    this.outbox.take(evolved, Date.now());
    this.show();
  }
}

/** Size as JSON. */
const BATCH_MAXIMUM_BYTES = 1024 * 1024;

/**
 * Splits `messages` into batches of at most {@link BATCH_MAXIMUM_BYTES}. A larger message gets its own batch.
 */
function batchesOf(messages: readonly OutgoingMessage[]): OutgoingMessage[][] {
  const batches: OutgoingMessage[][] = [];
  let bytes = Infinity;
  for (const message of messages) {
    const more = jsonBytes(message.gossip);
    bytes += more;
    if (bytes > BATCH_MAXIMUM_BYTES) {
      bytes = more;
      batches.push([]);
    }
    batches.at(-1)?.push(message);
  }
  return batches;
}
