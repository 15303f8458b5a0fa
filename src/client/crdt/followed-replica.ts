/**
 * Keeps the projection of a replica, so that each read fetches only new events. After a continue-as-new, it asks a
 * worker for the journal instead of downloading the snapshot. If either fails, it reads the whole present run.
 */
import type { Client, WorkflowExecutionDescription } from '@temporalio/client';
import { temporal } from '@temporalio/proto';
import { type MissedEvents, needsJournal } from '../../core/crdt/replicas/journal';
import { AgentProjection } from '../../core/crdt/replicas/replica-projection';
import type { HistoryFact } from '../../core/event-log/history-facts';
import { JOURNAL_QUERY, RUN_MAXIMUM_EVENTS } from '../../core/naming/names';
import { pollFor } from '../../util/waiting';
import { type HistoryEvent, factsOf } from '../event-log/history-decoder';
import { readRun, retrieveExternal } from '../event-log/history-reader';
import { SerializationContexts } from '../event-log/serialization-contexts';
import { FIRST_BATCH_EVENTS, readTail } from './history-tail';

/** Time in ms for which a read waits for a worker to avoid a snapshot, and the interval between two checks. */
const WORKER_WAIT = { timeLimit: 1000, interval: 25 };
const { PENDING_WORKFLOW_TASK_STATE_STARTED: STARTED } = temporal.api.enums.v1.PendingWorkflowTaskState;

interface ReplicaView {
  /** Later reads advance this projection. Callers must not change it. */
  readonly projection: AgentProjection;
  /** Identifies the workflow task in progress. Signals that arrive during it enter the history only at its end. */
  readonly runningTask: string | undefined;
}

interface Position {
  readonly runId: string;
  readonly projection: AgentProjection;
  readonly contexts: SerializationContexts;
  /** The last applied event. Its time and the history's size change if the server is restored from a backup. */
  last: { readonly id: number; readonly time?: string; readonly historySize?: number | undefined };
  /** The end of the wait for the next run, by `performance.now()`. */
  waitsUntil?: number;
}

export class FollowedReplica {
  private position: Position | undefined;

  constructor(
    private readonly client: Client,
    private readonly workflowId: string,
  ) {}

  /** Calls must not overlap. Rejects with the SDK's error if the workflow does not exist. */
  async read(): Promise<ReplicaView> {
    const run = await pollFor(
      () => this.client.workflow.getHandle(this.workflowId).describe(),
      (found) => found.status.name !== 'CONTINUED_AS_NEW' && !this.waitsForNextRun(found),
      { interval: WORKER_WAIT.interval },
    );
    const known = this.position?.runId === run.runId ? this.position : await this.skipSnapshot(run);
    // After an error, the next read begins again.
    this.position = undefined;
    this.position = (known && (await this.readNewEvents(known, run))) ?? (await this.readWholeRun(run));
    const isInTask = run.raw.pendingWorkflowTask?.state === STARTED;
    return {
      projection: this.position.projection,
      runningTask: isInTask ? `${run.runId}/${run.historyLength}` : undefined,
    };
  }

  /** Returns true if the pending workflow task may end the run. A read could then get the snapshot in its last event. */
  private waitsForNextRun({ runId, historyLength, raw }: WorkflowExecutionDescription): boolean {
    const { position } = this;
    const mayEnd = historyLength + 1 >= RUN_MAXIMUM_EVENTS && raw.pendingWorkflowTask;
    if (position?.runId !== runId || !mayEnd) return false;
    position.waitsUntil ??= isLarge(position.projection) ? performance.now() + WORKER_WAIT.timeLimit : 0;
    return performance.now() < position.waitsUntil;
  }

  /** Returns the position after the first event of a later run, or undefined if the journal does not lead there. */
  private async skipSnapshot({ runId, status }: WorkflowExecutionDescription): Promise<Position | undefined> {
    const { client } = this;
    const known = this.position?.projection;
    if (known === undefined || status.name !== 'RUNNING' || !isLarge(known)) return undefined;
    const handle = client.workflow.getHandle(this.workflowId, runId);
    const asking = client.withDeadline(Date.now() + WORKER_WAIT.timeLimit, () =>
      handle.query<MissedEvents | undefined, [number]>(JOURNAL_QUERY, known.takenAt),
    );
    // If no worker answers in time, the caller reads the whole run.
    const missed = await asking.catch(() => undefined);
    const projection = missed ? known.continueWith(missed) : undefined;
    return projection && this.makePosition(runId, projection, 1);
  }

  private async readNewEvents(
    position: Position,
    run: WorkflowExecutionDescription,
  ): Promise<Position | undefined> {
    const { runId, historyLength, historySize } = run;
    const { last } = position;
    if (historyLength < last.id) return undefined;
    if (historyLength === last.id)
      return historySize === (last.historySize ?? historySize) ? position : undefined;
    const overlaps = last.id > FIRST_BATCH_EVENTS;
    const ids = [overlaps ? last.id : last.id + 1, historyLength] as const;
    // The time-skipping test server cannot read backwards.
    const events = await readTail(this.client, { workflowId: this.workflowId, runId }, ids).catch(
      () => undefined,
    );
    if (events === undefined || (overlaps && formatTime(events.shift()) !== last.time)) return undefined;
    await retrieveExternal(this.client, { history: { events } });
    return this.apply(position, events, run);
  }

  private async readWholeRun(run: WorkflowExecutionDescription): Promise<Position> {
    const { runId, historyLength } = run;
    const events: HistoryEvent[] = [];
    for await (const event of readRun(this.client, { workflowId: this.workflowId, runId })) {
      // Later events may belong to a workflow task that the server has not stored, and can be replaced.
      if (Number(event.eventId) <= historyLength) events.push(event);
    }
    return this.apply(this.makePosition(runId, new AgentProjection(), 0), events, run);
  }

  /** Decodes all events first, so that callers never see a projection with only some of them. */
  private async apply(
    position: Position,
    events: readonly HistoryEvent[],
    { historyLength, historySize }: WorkflowExecutionDescription,
  ): Promise<Position> {
    const run = { workflowId: this.workflowId, runId: position.runId, contexts: position.contexts };
    const facts: HistoryFact[] = [];
    for (const event of events)
      facts.push(...(await factsOf(this.client.options.loadedDataConverter, event, run)));
    for (const fact of facts) position.projection.next(fact);
    position.last = { id: historyLength, time: formatTime(events.at(-1)), historySize };
    return position;
  }

  private makePosition(runId: string, projection: AgentProjection, id: number): Position {
    const contexts = new SerializationContexts(this.client.options.namespace, this.workflowId);
    return { runId, projection, contexts, last: { id } };
  }
}

function isLarge({ state }: AgentProjection): boolean {
  return state !== undefined && needsJournal(state);
}

function formatTime(event: HistoryEvent | undefined): string {
  return `${Number(event?.eventTime?.seconds)} ${event?.eventTime?.nanos}`;
}
