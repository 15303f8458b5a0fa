import { type Client, WorkflowFailedError } from '@temporalio/client';
import type { HumanAnswer } from '../core/task/approval';
import type { Budget } from '../core/budget/budget';
import { CadreError } from '../core/errors/failures';
import { ANSWER_UPDATE, RESOLVE_UPDATE } from '../core/naming/names';
import type { HistoryFact } from '../core/event-log/history-facts';
import { isRecord } from '../core/values/json';
import type { Resolution } from '../core/saga/compensation-stack';
import type { Stored } from '../core/values/stored';
import { type TaskResult, type TaskState, resultOf } from '../core/event-log/state';
import type { LoggedTaskEvent } from '../core/event-log/projection';
import type { HumanDecision } from '../core/task/human-input';
import { DISMISSED_TURN, isDismissed } from '../core/thread/dismissal';
import { STOP_UPDATE, type StopRequest, checkStoppable } from '../core/delegation/stop-requests';
import { type CancelOptions, readCancelOptions } from '../client/task/cancel-options';
import type { ArtifactStore } from '../storage/artifact-store';
import { loadAll } from '../storage/stored-values';
import {
  type ChainLink,
  type KnownUsage,
  type TaskCost,
  chainCost,
  costOfTask,
  knownUsage,
} from '../client/task/task-cost';
import { batchCost } from '../features/batch/client/batch-cost';
import { readRow } from '../features/batch/client/read-row';
import { isNotFound } from '../client/connection/grpc-status';
import { readFacts } from '../client/event-log/history-reader';
import { reportLostServer } from '../client/connection/lost-server';
import { answeredByWorker } from '../client/deployment/no-worker';
import { withNoWorkerWarning } from '../client/deployment/warn-of-no-worker';
import { waitForResult } from '../client/event-log/waiting-reader';
import { raiseBudget } from '../client/budget/raise-budget';
import { refusedUpdate } from '../client/task/refused-update';
import { type FollowOptions, TaskLog } from '../client/event-log/task-log';
import type { TaskPart } from '../core/streams/part';
import type { OutputSource } from '../client/streams/output-reader';
import { type PlacedChatEvent, readChatEvents } from '../client/streams/chat-events';
import { type PartsOptions, readParts } from '../client/streams/task-parts';
import { type StreamedText, readEventsAndText } from '../client/streams/task-stream';
import { omitUndefined } from '../core/values/omit-undefined';
import { type CallsOptions, type ReadOptions, type StepCall, readStepCalls } from '../client/task/step-calls';
import { readChangedCalls } from '../client/task/changed-calls';
import type { ChangedCall } from '../core/delegation/changed-call';
import { type StepQuestion, questionOf } from '../client/task/step-question';
import { type PendingStep, type TaskDescription, describeTask } from '../client/task/task-description';
import { withQueueHolder } from '../features/queue/client/holders';
import { turnOfTask } from '../core/thread/turn-of-task';
import { lastState } from '../client/task/last-state';
import { TaskFailedError, taskFailed } from '../client/task/task-failed-error';
import { refuseUnknownOptions } from '../core/errors/ignored-options';
import { type SendOptions, type SentMessage, makeMessage, sendMessage } from '../client/task/send-message';
import { type SaidMessage, type SayOptions, say } from '../client/task/say';
import { pendingSteps } from '../client/task/pending-steps';
import type { TimelineSpan } from '../core/timeline/span';
import { logBeforeTask, rowLog } from '../features/batch/client/row-log';
import { readTimeline } from '../client/task/read-timeline';
import type { TaskTarget } from '../client/task/task-source';
import { callStoreOfRow } from '../storage/calls/call-places';
import { previewWithWarnings } from '../features/undo/client/selection/warn-of-losses';
import { undo } from '../features/undo/client/undo';
import type { UndoPreview } from '../features/undo/core/preview';
import type { UndoResult } from '../core/saga/take-back';
import { readFiles } from '../features/workspace/client/read-files';
import type { TaskFiles } from '../features/workspace/client/task-files';
import { Upload } from '../storage/copies/upload';

/** Options of {@link TaskHandle.answer}. */
export type AnswerOptions = Pick<HumanAnswer, 'hash' | 'by'> & Partial<Pick<HumanAnswer, 'note'>>;

/**
 * A task or saga that runs or has ended. The handle contacts the server only when you call one of its
 * methods.
 */
export class TaskHandle<Result = Record<string, unknown>> {
  constructor(
    private readonly client: Client,
    private readonly artifacts: ArtifactStore,
    readonly id: string,
    private readonly firstRunId?: string,
  ) {}

  /**
   * Waits for the end of the task and returns its result. For a task of `defineTask`, this is its return
   * value. For any other task, it is the outputs of the final steps by step id. Throws TaskNotFound. Throws
   * TaskFailedError if the task failed, was cancelled (`type` is `Cancelled`) or was terminated. Emits the
   * process warning CADRE_NO_WORKER once if the team has no worker, and continues to wait.
   */
  async result(): Promise<Result> {
    try {
      const result: unknown = await withNoWorkerWarning(this.client, this.id, () =>
        waitForResult(this.client, this.id),
      );
      // Your own workflows may return any value.
      if (!isTaskResult(result)) return result as Result;
      const outputs = await loadAll(this.artifacts, result.outputs);
      const value = result.result === undefined ? outputs : outputs[result.result];
      // The workflow of a dismissed turn completes without an answer.
      const lacksAnswer = value === null && turnOfTask(this.id) !== undefined;
      if (lacksAnswer && isDismissed(await lastState(this.client, this.id)))
        throw new TaskFailedError(DISMISSED_TURN, undefined, undefined);
      return value as Result;
    } catch (error) {
      throw this.translate(error);
    }
  }

  /**
   * Yields the events of the task's log in order. With `follow`, waits for new events until the task ends or
   * `signal` aborts. `stepStarted` and `stepRetried` appear only when their attempt has ended, so use `pending`
   * for running attempts. Throws TaskNotFound.
   */
  events(options: FollowOptions = {}): AsyncGenerator<LoggedTaskEvent> {
    return this.log.events(options);
  }

  /**
   * Yields the live output of the task from its start, or after the cursor `from`: text, reasoning, tool calls,
   * questions and the states of steps. Each part comes once, also after the task has ended. Ends when the task ends,
   * its cancellation is requested, or `signal` aborts. Throws TaskNotFound, and InputInvalid for an invalid cursor.
   */
  async *parts(options: PartsOptions = {}): AsyncGenerator<TaskPart> {
    refuseUnknownOptions('task.parts', options, {
      from: true,
      follow: true,
      signal: true,
      waitForTask: true,
    });
    yield* readParts(this.outputSource(options.follow), options);
  }

  /**
   * Yields the text that agents stream: answers of models, and text from `context.stream`. Starts at the start of
   * the task, and ends when it ends or `signal` aborts. Includes the text of attempts that fail; {@link parts} tells
   * which text to discard. Throws TaskNotFound.
   */
  async *stream(options: Pick<FollowOptions, 'signal'> = {}): AsyncGenerator<StreamedText> {
    refuseUnknownOptions('task.stream', options, { signal: true });
    const { signal } = options;
    for await (const item of readEventsAndText(this.outputSource(), { signal }))
      if (!('type' in item)) yield item;
  }

  /** @internal Yields the output of a turn with all details that its page shows. */
  async *chatEvents(options: Omit<PartsOptions, 'waitForTask'>): AsyncGenerator<PlacedChatEvent> {
    yield* readChatEvents(this.outputSource(options.follow), options);
  }

  private outputSource(follow = true): OutputSource {
    const { id, artifacts, client } = this;
    const events: OutputSource['events'] = (signal) => this.events({ follow, signal });
    return { namespace: client.options.namespace, id, artifacts, events };
  }

  /** Yields the events and the streamed text in order, for `--follow`. */
  async *eventsAndText(signal: AbortSignal): AsyncGenerator<LoggedTaskEvent | StreamedText> {
    yield* readEventsAndText(this.outputSource(), { signal, tolerant: true });
  }

  /** @internal */
  get store(): ArtifactStore {
    return this.artifacts;
  }

  /** Returns the log of the task, which also has its earlier states. */
  get log(): TaskLog {
    return new TaskLog({ id: this.id, facts: (options) => this.facts(options) });
  }

  private async *facts(options: FollowOptions = {}): AsyncGenerator<HistoryFact> {
    const from = this.firstRunId === undefined ? {} : { firstRunId: this.firstRunId };
    try {
      yield* readFacts(this.client, this.id, { ...options, ...from });
    } catch (error) {
      throw this.translate(error);
    }
  }

  /** Returns the current state of the task. Needs no worker. Throws TaskNotFound. */
  async describe(): Promise<TaskDescription> {
    try {
      return await withQueueHolder(this.client, await describeTask(this.client, this.id));
    } catch (error) {
      throw this.translate(error);
    }
  }

  /**
   * Returns the cost of the task's model calls by step, agent and model. If the task was resumed or resumes
   * another one, also returns the costs of these tasks. Reads the calls of interrupted steps from the
   * artifact store. Needs no worker. Throws TaskNotFound.
   */
  async cost(): Promise<TaskCost> {
    const ofBatch = await batchCost({ temporal: this.client, artifacts: this.artifacts }, this.id);
    if (ofBatch !== undefined) return ofBatch;
    const look = async (id: string): Promise<ChainLink & KnownUsage> => {
      const described = await new TaskHandle(this.client, this.artifacts, id).describe();
      return { ...described, ...(await knownUsage(described, this.artifacts)) };
    };
    const known = await look(this.id);
    const chain = await chainCost(known, look);
    return { ...costOfTask(this.id, known), ...omitUndefined({ chain }) };
  }

  /** Returns the activities that run or wait for a worker. Throws TaskNotFound. */
  async pending(): Promise<PendingStep[]> {
    try {
      return await pendingSteps(this.client, await this.client.workflow.getHandle(this.id).describe());
    } catch (error) {
      throw this.translate(error);
    }
  }

  /**
   * Returns the outputs of the finished steps by step id, also for a failed task. Throws TaskNotFound,
   * ArtifactMissing.
   */
  async outputs(): Promise<Record<string, unknown>> {
    const state = await this.stateOfTaskOrRow();
    const outputs: Record<string, Stored> = {};
    for (const [id, step] of Object.entries(state.steps))
      if (step.kind === 'completed') outputs[id] = step.output;
    return loadAll(this.artifacts, outputs);
  }

  /**
   * Returns the changes to the folder in the result of a completed task or row, or to the workspace after a turn. With
   * `step`, uses the output of that step, in any state of the task. Needs no worker. Throws FolderNotFound unless there
   * is exactly one folder. Also throws ArtifactMissing, TaskNotFound.
   *
   * @example
   * await (await task.files()).apply('./shop');
   */
  async files(options: { readonly step?: string } = {}): Promise<TaskFiles> {
    refuseUnknownOptions('task.files', options, { step: true });
    const { client: temporal, artifacts, id } = this;
    return readFiles(
      {
        temporal,
        artifacts,
        id,
        readState: () => this.stateOfTaskOrRow(),
        readResult: () => this.result(),
        logOf: (other) => new TaskHandle(temporal, artifacts, other).log,
      },
      options.step,
    );
  }

  /**
   * Returns the calls of models and tools that `step` has made so far, in order. Reads them from the artifact store, which must be
   * the workers' store. Throws TaskNotFound.
   */
  async calls(step: string, options: CallsOptions = {}): Promise<StepCall[]> {
    refuseUnknownOptions('task.calls', options, { messages: true });
    return (await this.callReader())(step, { messages: options.messages === true });
  }

  /**
   * Returns the steps, attempts, calls and waits of the task or row so far, nested by caller, with their durations and
   * cost. Reads the calls from the artifact store. Needs no worker. Throws TaskNotFound.
   */
  async timeline(): Promise<TimelineSpan> {
    const source = { temporal: this.client, artifacts: this.artifacts };
    const row = await rowLog(source, this.id);
    const events = row === undefined ? await logBeforeTask(source, this.id) : [];
    for await (const event of row ?? this.events()) events.push(event);
    return readTimeline(events, await this.callReader());
  }

  private async callReader(): Promise<(step: string, options: ReadOptions) => Promise<StepCall[]>> {
    const row = await readRow({ temporal: this.client, artifacts: this.artifacts }, this.id);
    const isInJournal = row !== undefined && !row.hasTask;
    const state = isInJournal ? row.run.state : (await this.describe()).state;
    const store = isInJournal ? callStoreOfRow(row.run, this.artifacts) : this.artifacts;
    return (step, options) => readStepCalls(state, step, this.artifacts, { ...options, store });
  }

  private async stateOfTaskOrRow(): Promise<TaskState> {
    const row = await readRow({ temporal: this.client, artifacts: this.artifacts }, this.id);
    return row === undefined || row.hasTask ? (await this.describe()).state : row.run.state;
  }

  private target(): TaskTarget {
    const source = { temporal: this.client, artifacts: this.artifacts };
    return { ...source, isRow: async () => (await readRow(source, this.id)) !== undefined };
  }

  /** Returns the result at `state`. For a completed task, this is the same as {@link result}. */
  async resultOf(state: TaskState): Promise<Record<string, unknown>> {
    return loadAll(this.artifacts, resultOf(state).outputs);
  }

  /**
   * Cancels the task. The `signal` of each running agent aborts after about 2 s. Throws TaskNotFound.
   *
   * With `step`, stops and undoes only that call and its calls. Its caller gets a failure, and the other steps continue.
   * Throws CancelRefused if the step has ended, is no call, is a pivot or comes after one. Throws NoWorker if no worker
   * runs workflows for 30 s.
   *
   * @example
   * await task.cancel({ step: 'lead.analyst-3' });
   */
  async cancel(options: CancelOptions = {}): Promise<void> {
    const request = readCancelOptions(options);
    if (request !== undefined) {
      checkStoppable((await this.describe()).state, request);
      return this.update(STOP_UPDATE, request);
    }
    try {
      await this.client.workflow.getHandle(this.id).cancel();
    } catch (error) {
      throw this.translate(error);
    }
  }

  /**
   * Sends a message to `receive` in the task's function. The task keeps it until the function asks for it.
   * `data` must be JSON. Needs no worker. Throws MessageRefused if the task has ended, has no function `run`,
   * or already has 1,000 messages. A repeated `id` is never refused. Also throws InputInvalid, TaskNotFound.
   */
  async send(name: string, data?: unknown, options: SendOptions = {}): Promise<SentMessage> {
    refuseUnknownOptions('task.send', options, { id: true });
    const upload = new Upload(this.artifacts);
    const message = await makeMessage(upload, name, data, options);
    await upload.commit({ namespace: this.client.options.namespace, id: this.id });
    try {
      const sent = await sendMessage(this.target(), this.id, message);
      await upload.markStarted();
      return sent;
    } catch (error) {
      throw this.translate(error);
    }
  }

  /**
   * Gives a model agent `text` as a user message before its next model call. If the agent runs, waits until it has the
   * text. Throws MessageRefused if no model will get it. Also throws InputInvalid, TaskNotFound.
   */
  async say(text: string, options: SayOptions = {}): Promise<SaidMessage> {
    try {
      return await say(this.target(), this.id, text, options);
    } catch (error) {
      throw this.translate(error);
    }
  }

  /**
   * Decides how to continue after `step`, or its compensation, has run out of attempts. `retry` tries again.
   * `skip` continues without it. `fail` undoes the earlier steps, and is only allowed if the step certainly
   * had no effect. `accept` lets the {@link changedCalls} of the step keep their recorded results. After TaskFull,
   * `skip` ends the step and its callers, and keeps their completed calls.
   * `release` starts the writes that wait for the late undo of `step`.
   * The log contains `note` (up to 500 characters). Throws NotParked if the step does not wait
   * for this decision. Throws NoWorker if no worker runs workflows for 30 s. Also throws InputInvalid,
   * TaskNotFound, WorkflowStuck.
   */
  async resolve(step: string, how: Resolution, note = ''): Promise<void> {
    await this.update(RESOLVE_UPDATE, { step, how, note });
  }

  /** Returns the old and the new input of the calls that wait for the decision `accept`. Needs no worker. */
  async changedCalls(): Promise<ChangedCall[]> {
    return readChangedCalls((await this.describe()).state, this.artifacts);
  }

  /** @internal Like {@link resolve} with `accept`. Throws NotParked unless the step's changes still have this hash. */
  async acceptChanges(step: string, hash: string, note: string): Promise<void> {
    await this.update(RESOLVE_UPDATE, { step, how: 'accept', note, wait: hash });
  }

  /** @internal Like {@link resolve} with `retry`. Throws NotParked unless the step is still in the wait with this id. */
  async retryWait(step: string, wait: string, note: string): Promise<void> {
    await this.update(RESOLVE_UPDATE, { step, how: 'retry', note, wait });
  }

  /**
   * Returns the question of `step`: an approval, or a question of its agent. Needs no worker. Throws NotAsked
   * if there is no question, ArtifactMissing, TaskNotFound.
   */
  async question(step: string): Promise<StepQuestion> {
    return questionOf(await this.describe(), step, this.artifacts);
  }

  /**
   * Answers the question of `step`. For an approval, `answer` is yes or no. For a question of an agent, it is
   * one of the options or any text. `hash` comes from {@link question}. If it does not match the current
   * question, the answer is rejected. The log contains `note` (up to 500 characters) and `by`, the name of
   * the person who answers (up to 200). Throws NotAsked. Throws NoWorker if no worker runs workflows for 30 s.
   * Also throws InputInvalid, TaskNotFound, WorkflowStuck.
   */
  async answer(step: string, answer: string, options: AnswerOptions): Promise<void> {
    // A question, an item of the inbox and a part have the hash, so callers pass them whole.
    const isQuestion = 'kind' in options || 'type' in options;
    if (!isQuestion) refuseUnknownOptions('task.answer', options, { hash: true, note: true, by: true });
    const { hash, note = '', by } = options;
    await this.update(ANSWER_UPDATE, { step, answer, hash, note, ...omitUndefined({ by }) });
  }

  /**
   * Returns the steps that {@link undo} would compensate, the effects that would stay, and the forks that share the
   * effects. Changes nothing, and needs no worker. Throws like {@link undo}.
   */
  async previewUndo(): Promise<UndoPreview> {
    return previewWithWarnings({ temporal: this.client, artifacts: this.artifacts }, this.id);
  }

  /**
   * Starts to compensate the steps of a completed task, turn or batch in reverse order. Returns the task that does
   * this, `<id>.resume`. Every call returns the same undo. Throws UndoRefused if the task has not completed, has
   * passed its pivot, has nothing to undo, or if its history has expired. Also throws TaskNotFound.
   *
   * @example
   * const { undone } = await (await task.undo()).result();
   */
  async undo(): Promise<TaskHandle<UndoResult>> {
    const id = await undo({ temporal: this.client, artifacts: this.artifacts }, this.id);
    return new TaskHandle(this.client, this.artifacts, id);
  }

  /**
   * Resumes a task that failed with BudgetReached. `budget` has the new totals. Other limits stay the same,
   * and time limits start again. Returns the new task, `<id>.resume`. It runs the steps that are not done,
   * and pays no recorded call again. If the task was resumed before, resumes the last task of the chain. If
   * that task still runs, only raises its limits, unless it is already failing because of the old ones: then
   * waits for its end and resumes it. Throws NothingToResume if the task ended in another way or was undone.
   * Also throws InputInvalid, NoWorker, TaskNotFound.
   */
  async resume(options: { readonly budget?: Budget } = {}): Promise<TaskHandle<Result>> {
    refuseUnknownOptions('task.resume', options, { budget: true });

    return new TaskHandle(
      this.client,
      this.artifacts,
      await raiseBudget({ client: this.client, artifacts: this.artifacts }, this.id, options.budget),
    );
  }

  /**
   * @internal Sends an update to the task. Throws NoWorker, or the error with which the workflow rejected the update.
   * With `firstExecutionRunId`, a later task with the same id does not get it.
   */
  async update(
    name: string,
    message: HumanAnswer | HumanDecision | StopRequest,
    firstExecutionRunId?: string,
  ): Promise<void> {
    const task = this.client.workflow.getHandle(this.id, undefined, omitUndefined({ firstExecutionRunId }));
    const send = (): Promise<unknown> =>
      task.executeUpdate<unknown, [typeof message]>(name, { args: [message] });
    try {
      const { status, taskQueue: queue } = await task.describe();
      // The server rejects updates of an ended workflow, so this needs no worker.
      await (status.name === 'RUNNING'
        ? answeredByWorker(this.client, { id: this.id, queue }, send)
        : send());
    } catch (error) {
      const refused = refusedUpdate(error, { task: this.id, step: message.step });
      if (refused !== undefined) throw refused;
      throw isNotFound(error) ? await this.refusal(name, message, error) : this.translate(error);
    }
  }

  /**
   * Returns the error for an update that found no running workflow: the task has ended, or there is no such
   * task.
   */
  private async refusal(
    update: string,
    { step }: { readonly step: string },
    error: unknown,
  ): Promise<unknown> {
    const { state } = await this.describe();
    const details = { task: this.id, step };
    if (update === STOP_UPDATE)
      return new CadreError(
        'CancelRefused',
        `The step "${step}" cannot be stopped, because its task has ended`,
        { cause: error, details },
      );
    const type = update === ANSWER_UPDATE ? 'NotAsked' : 'NotParked';
    return new CadreError(type, `${this.id} does not wait for a person: the task is ${state.phase.kind}`, {
      cause: error,
      details,
    });
  }

  private translate(error: unknown): unknown {
    if (isNotFound(error)) {
      return new CadreError(
        'TaskNotFound',
        `There is no task "${this.id}" in namespace "${this.client.options.namespace}"`,
        {
          cause: error,
        },
      );
    }
    return error instanceof WorkflowFailedError ? taskFailed(error.cause, error, this.id) : error;
  }
}

reportLostServer(TaskHandle);

function isTaskResult(result: unknown): result is TaskResult {
  return isRecord(result) && isRecord(result['outputs']) && typeof result['term'] === 'number';
}
