/** Reads the threads of a team. The page names a thread by its key, because its id may be any text. */
import type { CadreClient } from '../../../assembly/cadre-client';
import { unlessNotFound } from '../../../client/connection/grpc-status';
import { listed } from '../../../client/listing/listed';
import { labelsOfMemo } from '../../../client/listing/read-labels';
import { type InboxItem, readInbox } from '../../../client/task/inbox';
import type { ThreadJob } from '../../../core/thread/job';
import { mapConcurrently } from '../../../util/map-concurrently';
import { openTenants } from '../../thread/client/thread-access';
import { ThreadQueue } from '../../thread/client/thread-queue';
import { taskAccount } from '../../../core/budget/budget';
import { addCosts } from '../../../core/budget/cost';
import { CadreError, type FailureInfo } from '../../../core/errors/failures';
import {
  NEEDS_ATTENTION,
  THREAD_WORKFLOW,
  TURN_MEMO,
  originalId,
  taskQueue,
} from '../../../core/naming/names';
import { limitValue } from '../../../core/streams/items';
import type { ThreadMessage } from '../../../core/thread/message';
import { sumCost } from '../../../core/budget/usage';
import { omitUndefined } from '../../../core/values/omit-undefined';
import { threadKey, threadWorkflowId } from '../../../core/thread/turn';
import type { TurnPlace } from '../../../core/thread/turn-task';
import { isTurn, turnOfTask } from '../../../core/thread/turn-of-task';
import { Transcript, TurnRecords } from '../../../storage/thread/thread-store';
import { Titles } from '../../../storage/thread/titles';
import { cellOf } from '../../../format/field';
import type { ThreadChat, ThreadName, ThreadPage, ThreadSummary, ThreadsRequest } from '../api';
import { readJobUsage } from '../../thread/client/job-usage';

/** Number of workflow runs that the list may read per thread that it is asked for. Each turn is one run. */
const RUNS_PER_THREAD = 40;
const ACCOUNT_THREADS_MAXIMUM = 200;
const ACCOUNT_RUNS_MAXIMUM = 5000;
const WAITING_MAXIMUM = 200;
/** The first page is read at once, so that a store can join its reads. */
const READS_AT_ONCE = 25;
/** Longest time in ms for which the row of an idle thread is used again. A new title or a job's cost is that late. */
const ROW_AGE_MAXIMUM = 60_000;

interface Row {
  readonly summary: ThreadSummary;
  /** The turn whose message the row shows. */
  readonly turn: string;
}

interface KeptRow extends Row {
  /** Time of the thread's last activity when the row was read. */
  readonly at: number;
  readonly until: number;
}

export class TeamThreads {
  /** The rows of idle threads, by key. */
  private readonly rows = new Map<string, KeptRow>();

  constructor(private readonly client: CadreClient) {}

  /** Lists the active threads first, then those whose last turn ended last. With `id`, finds that thread at any age. */
  async list({ id = '', tenant = '', owner = '', limit }: ThreadsRequest): Promise<ThreadPage> {
    if (id !== '') {
      const row = await this.readRow(this.keyOf(id));
      const threads = row ? [row.summary] : [];
      const matches = (one: ThreadSummary): boolean =>
        (tenant === '' || one.tenants.includes(tenant)) && (owner === '' || one.owner === owner);
      return { threads: threads.filter(matches), more: false };
    }
    for (const [key, { until }] of this.rows) if (until <= Date.now()) this.rows.delete(key);
    const { times, searched } = await this.recent(limit, limit * RUNS_PER_THREAD, { tenant, owner });
    const found = await mapConcurrently([...times].slice(0, limit), READS_AT_ONCE, async ([key, at]) => {
      const row = await this.recallRow(key, at);
      return row ? [{ ...row.summary, at }] : [];
    });
    const more = times.size > limit || searched !== undefined;
    return { threads: found.flat(), more, ...omitUndefined({ searched }) };
  }

  /** Returns the last `limit` messages of a thread. Throws TaskNotFound. */
  async chat(key: string, limit: number): Promise<ThreadChat> {
    const summary = /^[0-9a-f]{32}$/.test(key) ? (await this.readRow(key))?.summary : undefined;
    if (summary === undefined)
      throw new CadreError('TaskNotFound', `There is no thread with the key "${key}"`);
    const thread = this.client.thread(summary.id);
    // A turn that ends between the two reads has its answer in the messages.
    const open = (await thread.openTurns()).map(({ id }) => id);
    const messages = await thread.messages({ limit: limit + 1, ui: true });
    const jobs = await thread.jobs();
    return {
      ...summary,
      tenants: await openTenants(this.client, key).read(),
      open,
      jobs,
      questions: await this.questions(open[0], jobs),
      messages: messages.slice(-limit).map(withFurtherParts),
      more: messages.length > limit,
    };
  }

  /** Returns the open questions of a turn and of jobs. Reads only the histories of those that wait. */
  async questions(turn: string | undefined, jobs: readonly ThreadJob[]): Promise<InboxItem[]> {
    const waiting = jobs.filter(({ status }) => status === 'waiting').map(({ task }) => task);
    if (turn !== undefined && (await this.stateOf(turn)) === 'waiting') waiting.push(turn);
    return readInbox(
      this.client,
      waiting.map((id) => ({ id, goal: '' })),
    );
  }

  /** Returns the undos of a thread's turns that wait for a decision. The thread continues without them. */
  async parkedUndos(key: string): Promise<InboxItem[]> {
    const waiting = [];
    for await (const task of this.client.list({ needsAttention: true, limit: WAITING_MAXIMUM })) {
      if (isTurn(originalId(task.id)) && (await this.ofTask(task.id))?.key === key) waiting.push(task);
    }
    const items = await readInbox(this.client, waiting);
    // A turn that has failed or was stopped undoes its own steps. A completed one has a separate task for that.
    return items.filter((item) => !isTurn(item.task) || (item.kind === 'parked' && item.undoing));
  }

  /** Returns the thread of a turn or of its fork. Undefined for other tasks. */
  async ofTask(task: string): Promise<ThreadName | undefined> {
    const turn = turnOfTask(task);
    const id = turn && (await new TurnRecords(this.client.artifacts, turn).message.read())?.thread;
    return id === undefined ? undefined : { id, key: this.keyOf(id) };
  }

  /** Finds the recent threads that own budget accounts, whose names are hashes. */
  async ofAccounts(accounts: readonly string[]): Promise<Map<string, ThreadName>> {
    const found = new Map<string, ThreadName>();
    if (accounts.length === 0) return found;
    for (const key of (await this.recent(ACCOUNT_THREADS_MAXIMUM, ACCOUNT_RUNS_MAXIMUM)).times.keys()) {
      const account = taskAccount(threadWorkflowId(this.client.cadre, key));
      const row = accounts.includes(account) ? await this.readRow(key) : undefined;
      if (row !== undefined) found.set(account, { id: row.summary.id, key });
    }
    return found;
  }

  /** Returns the keys of up to `limit` + 1 threads, with the time of their last activity. One of a thread's turns must name the tenant and the owner. */
  private async recent(
    limit: number,
    runsMaximum: number,
    { tenant, owner }: Pick<ThreadsRequest, 'tenant' | 'owner'> = {},
  ): Promise<Pick<ThreadPage, 'searched'> & { times: Map<string, number> }> {
    const { temporal, cadre } = this.client;
    const query = `(WorkflowId STARTS_WITH "turn-" OR WorkflowType = "${THREAD_WORKFLOW}") AND TaskQueue = "${taskQueue(cadre)}"`;
    const times = new Map<string, number>();
    const latest = new Map<string, number>();
    let runs = 0;
    for await (const run of listed(temporal, { query, pageSize: 200 })) {
      const { workflowId, type, memo, startTime, closeTime } = run;
      if (runs >= runsMaximum) return { times, searched: runs };
      runs += 1;
      const key =
        type === THREAD_WORKFLOW
          ? workflowId.slice(threadWorkflowId(cadre, '').length)
          : (memo?.[TURN_MEMO] as TurnPlace | undefined)?.key;
      if (key === undefined) continue;
      const at = latest.get(key) ?? (closeTime ?? startTime).getTime();
      latest.set(key, at);
      const labels = labelsOfMemo(run);
      if ((!tenant || labels.tenant === tenant) && (!owner || labels.owner === owner)) times.set(key, at);
      if (times.size > limit) break;
    }
    return { times };
  }

  /** Reads an idle thread again when its idle time has doubled, after a new turn, and after a deletion. */
  private async recallRow(key: string, at: number): Promise<Row | undefined> {
    const kept = this.rows.get(key);
    // The server still lists the turns of a deleted thread for a while.
    if (kept?.at === at && (await new TurnRecords(this.client.artifacts, kept.turn).message.read()))
      return kept;
    this.rows.delete(key);
    const now = Date.now();
    const row = await this.readRow(key);
    if (row !== undefined && ['answered', 'failed', 'stopped'].includes(row.summary.state))
      this.rows.set(key, { ...row, at, until: now + Math.min(now - at, ROW_AGE_MAXIMUM) });
    return row;
  }

  /** Returns undefined for a thread without messages, and for one of another team that shares the store. */
  private async readRow(key: string): Promise<Row | undefined> {
    const { artifacts } = this.client;
    const queue = await new ThreadQueue(this.client, key).open();
    const transcript = new Transcript(artifacts, key);
    const { ended, usage } = await transcript.state(queue.ended);
    const entry = ended === 0 ? undefined : await transcript.entry(ended).read();
    const running = queue.turns.find((turn) => turn !== entry?.turn);
    const turn = running ?? entry?.turn;
    const sent = turn === undefined ? undefined : await new TurnRecords(artifacts, turn).message.read();
    if (turn === undefined || sent?.thread === undefined || this.keyOf(sent.thread) !== key) return undefined;
    const failure = entry !== undefined && 'failure' in entry.outcome ? entry.outcome.failure : undefined;
    const used = [usage, ...(await readJobUsage(this.client, key))];
    const costs = addCosts(
      used.map((one) => ({ task: '', day: '', usage: new Map(Object.entries(one)) })),
      'model',
    );
    const oldest = entry && (await transcript.entry(entry.state.first ?? 1).read());
    const { notice } = sent;
    const [title, owner, tenants] = await Promise.all([
      new Titles(artifacts, key).read(),
      transcript.owner.read(),
      openTenants(this.client, key).record.read(),
    ]);
    const summary: ThreadSummary = {
      id: sent.thread,
      ...omitUndefined({ title, owner }),
      // Without the record, all turns would have to be read.
      tenants: tenants ?? [],
      key,
      state: running === undefined ? await this.readEndedState(turn, failure) : await this.stateOf(running),
      turns: ended,
      first: cellOf(oldest?.messages[0]?.text ?? sent.text),
      // The text of a notice is written for the model.
      last: cellOf(notice ? `Notice of the job ${notice.name}: ${notice.status}` : sent.text),
      ...sumCost(costs),
    };
    return { summary, turn };
  }

  /** A turn that has failed or was stopped ends in its thread, while its undo may still wait for a person. */
  private async readEndedState(
    turn: string,
    failure: FailureInfo | undefined,
  ): Promise<ThreadSummary['state']> {
    if (failure === undefined) return 'answered';
    if ((await this.stateOf(turn)) === 'waiting') return 'waiting';
    return failure.type === 'Cancelled' ? 'stopped' : 'failed';
  }

  private async stateOf(turn: string): Promise<ThreadSummary['state']> {
    const task = await this.client.temporal.workflow.getHandle(turn).describe().catch(unlessNotFound);
    if (task === undefined) return 'queued';
    const waits = task.status.name === 'RUNNING' && typeof task.memo?.[NEEDS_ATTENTION] === 'string';
    return waits ? 'waiting' : 'running';
  }

  keyOf(id: string): string {
    return threadKey(this.client.temporal.options.namespace, this.client.cadre, id);
  }
}

/** Keeps in `ui` only what `parts` lacks. The page polls, so it gets no content of files and no large data. */
function withFurtherParts({ ui = {}, ...message }: ThreadMessage): ThreadMessage {
  const parts = (ui.parts ?? []).flatMap((part) => {
    if (part.type === 'file' && message.role === 'assistant')
      return [{ type: 'file', mediaType: part['mediaType'] }];
    if (part.type.startsWith('data-')) return [{ ...part, data: limitValue(part['data']) }];
    return /^(reasoning|source-)/.test(part.type) ? [part] : [];
  });
  const { metadata } = ui;
  return parts.length === 0 && metadata === undefined ? message : { ...message, ui: { parts, metadata } };
}
