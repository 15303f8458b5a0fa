/**
 * Connects the steps on one worker with the boards in their tasks' workflows.
 *
 * 1. The steps of a task share their reads, and each query fetches only the new notes.
 * 2. A read first describes the workflow, which is no billed action. It queries only if the task may have changed.
 * 3. A worker that stops reads the history instead. It answers no more queries, and it may be the only one.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { type Client, QueryNotRegisteredError, WorkflowNotFoundError } from '@temporalio/client';
import { temporal } from '@temporalio/proto';
import type { BoardAnswer, BoardContent, BoardPort, PostedNote } from '../../core/board/notes';
import { readBoard } from '../../core/board/withdrawal';
import { CadreError } from '../../core/errors/failures';
import { TaskProjection } from '../../core/event-log/projection';
import { BOARD_QUERY, NOTE_SIGNAL } from '../../core/naming/names';
import { orAborted } from '../../core/time/or-aborted';
import { GRPC_STATUS, hasStatus } from '../connection/grpc-status';
import { queryAwake } from '../deployment/query-awake';
import { readFacts } from '../event-log/history-reader';

interface Execution {
  readonly workflowId: string;
  readonly runId: string;
}

const { PENDING_WORKFLOW_TASK_STATE_STARTED: STARTED } = temporal.api.enums.v1.PendingWorkflowTaskState;
/** Time limit of one request, and the pause before the next one, in ms. */
const REQUEST_TIME_LIMIT = 10_000;
const RETRY_PAUSE = 250;
/** The server is down or busy, or it refuses queries because the workflow's worker has died. */
const PASSING_STATUSES = [
  GRPC_STATUS.unavailable,
  GRPC_STATUS.deadlineExceeded,
  GRPC_STATUS.resourceExhausted,
  GRPC_STATUS.failedPrecondition,
  GRPC_STATUS.cancelled,
  // A worker's native connection reports a reset with this status.
  GRPC_STATUS.unknown,
];

export class TemporalBoards {
  /** Indexed by run id. Only attempts hold a board, so the worker keeps no notes of tasks that have ended. */
  private readonly opened = new Map<string, WeakRef<WorkflowBoard>>();
  private readonly cleanup = new FinalizationRegistry<string>((runId) => {
    if (this.opened.get(runId)?.deref() === undefined) this.opened.delete(runId);
  });

  /** `stopping` aborts when the worker begins to stop. */
  constructor(
    private readonly client: Client,
    private readonly stopping: AbortSignal,
  ) {}

  open(execution: Execution): BoardPort {
    const known = this.opened.get(execution.runId)?.deref();
    if (known !== undefined) return known;
    const board = new WorkflowBoard(this.client, execution, this.stopping);
    this.opened.set(execution.runId, new WeakRef(board));
    this.cleanup.register(board, execution.runId);
    return board;
  }
}

class WorkflowBoard implements BoardPort {
  private content: BoardContent = { notes: [], withdrawn: [] };
  /** The length of the history that {@link content} certainly covers. */
  private knownLength: number | undefined;
  private hasSent = false;
  private sending: Promise<unknown> = Promise.resolve();
  private loading: Promise<unknown> = Promise.resolve();
  /** The load that begins after the running one. A load that has begun may miss a note that was sent since. */
  private nextLoad: Promise<BoardContent> | undefined;

  constructor(
    private readonly client: Client,
    private readonly execution: Execution,
    private readonly stopping: AbortSignal,
  ) {}

  send(note: PostedNote, signal: AbortSignal): Promise<void> {
    return retry(() => this.sendInTurn(note, signal), signal);
  }

  read(signal: AbortSignal): Promise<BoardContent> {
    return retry(() => this.loadInTurn(), signal);
  }

  peek(): readonly PostedNote[] {
    return this.content.notes;
  }

  /** Sends one signal at a time, because Temporal fails a workflow task during which more than 100 arrive. */
  private sendInTurn(note: PostedNote, signal: AbortSignal): Promise<void> {
    const { workflowId, runId } = this.execution;
    const sending = this.sending.then(async () => {
      signal.throwIfAborted();
      await this.withinLimit(() =>
        this.client.workflow.getHandle(workflowId, runId).signal(NOTE_SIGNAL, note),
      );
      this.hasSent = true;
    });
    this.sending = sending.catch(() => undefined);
    return sending;
  }

  private loadInTurn(): Promise<BoardContent> {
    this.nextLoad ??= this.loading.then(() => {
      this.nextLoad = undefined;
      const loading = this.load();
      this.loading = loading.catch(() => undefined);
      return loading;
    });
    return this.nextLoad;
  }

  private async load(): Promise<BoardContent> {
    try {
      if (!this.stopping.aborted) return await this.withinLimit(() => this.askWorkflow());
    } catch (error) {
      if (!this.stopping.aborted) throw error;
    }
    return this.withinLimit(() => this.readHistory());
  }

  private async askWorkflow(): Promise<BoardContent> {
    const { workflowId, runId } = this.execution;
    // The test server does not describe a workflow task in progress, during which it holds a signal back.
    if (this.hasSent) this.knownLength = undefined;
    this.hasSent = false;
    const { historyLength, raw } = await this.client.workflow.getHandle(workflowId, runId).describe();
    const isBusy = Boolean(raw.pendingWorkflowTask);
    if (historyLength === this.knownLength && !isBusy) return this.content;
    const { notes } = this.content;
    const answering = queryAwake<BoardAnswer>(this.client, workflowId, BOARD_QUERY, {
      runId,
      args: [notes.length],
    });
    const answer = await orAborted(answering, this.stopping);
    // The answer includes a workflow task that was in progress. Its completion is the event after the answer's last.
    this.knownLength = isBusy ? answer.historyLength + 1 : historyLength;
    this.content = { notes: [...notes, ...answer.added], withdrawn: answer.withdrawn };
    return this.content;
  }

  private async readHistory(): Promise<BoardContent> {
    const { workflowId, runId } = this.execution;
    const handle = this.client.workflow.getHandle(workflowId, runId);
    // The server keeps a signal out of the history until the running workflow task has ended.
    while ((await handle.describe()).raw.pendingWorkflowTask?.state === STARTED) await delay(RETRY_PAUSE);
    const projection = new TaskProjection();
    for await (const fact of readFacts(this.client, workflowId, { firstRunId: runId })) projection.next(fact);
    this.content = readBoard(projection.state);
    return this.content;
  }

  private withinLimit<Result>(request: () => Promise<Result>): Promise<Result> {
    return this.client.withDeadline(Date.now() + REQUEST_TIME_LIMIT, request);
  }
}

/** Repeats a request while the server cannot serve it. A repeated note counts once. */
async function retry<Result>(request: () => Promise<Result>, signal: AbortSignal): Promise<Result> {
  for (;;) {
    try {
      return await orAborted(request(), signal);
    } catch (error) {
      signal.throwIfAborted();
      if (!PASSING_STATUSES.some((status) => hasStatus(error, status))) throw explain(error);
    }
    await delay(RETRY_PAUSE, undefined, { signal });
  }
}

/** The errors that this returns end the attempt, so that no model takes them for the failure of its tool. */
function explain(error: unknown): unknown {
  if (error instanceof WorkflowNotFoundError)
    return new CadreError('TaskNotFound', 'The task has ended, so its board takes no notes', {
      cause: error,
    });
  if (!(error instanceof QueryNotRegisteredError)) return error;
  return new CadreError(
    'NoWorker',
    'The task did not answer the query for its board. Check the logs of its workers',
    { cause: error },
  );
}
