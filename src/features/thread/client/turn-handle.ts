/** The handle of a turn. Its task does not exist while the turn is queued, and after Temporal's retention. */
import type { Client } from '@temporalio/client';
import { CadreError, isCadreError } from '../../../core/errors/failures';
import type { HistoryFact } from '../../../core/event-log/history-facts';
import { DENIED_MEMO } from '../../../core/naming/names';
import { readOutcome } from '../../../core/thread/entry-outcome';
import type { TurnOutcome, TurnStart } from '../../../core/thread/records';
import { DROPPED, ID_TAKEN, WITHDRAWN } from '../../../core/thread/turn-task';
import { isRecord } from '../../../core/values/json';
import type { ArtifactStore } from '../../../storage/artifact-store';
import { accessDenied } from '../../../core/errors/store-outage';
import { load } from '../../../storage/stored-values';
import { Transcript, TurnRecords } from '../../../storage/thread/thread-store';
import { unlessNotFound } from '../../../client/connection/grpc-status';
import { reportLostServer } from '../../../client/connection/lost-server';
import { withNoWorkerWarning } from '../../../client/deployment/warn-of-no-worker';
import { type CancelOptions, readCancelOptions } from '../../../client/task/cancel-options';
import { TaskFailedError } from '../../../client/task/task-failed-error';
import { TaskHandle } from '../../../assembly/task-handle';
import type { WaitReason } from '../../../core/thread/wait-reason';
import { type LostTask, findLostTask } from './lost-task';
import type { ThreadQueue } from './thread-queue';
import { WaitReader } from './wait-reader';
import { pause } from '../../../util/waiting';

const POLL_MINIMUM = 25;
const POLL_MAXIMUM = 1000;
/** Time in ms after which a wait for the start also looks for a lost task. */
const LOST_CHECK_AFTER = 1000;

/** Methods of {@link TaskHandle} that wait for the start of the task. */
const CALLS = [
  'describe',
  'cost',
  'pending',
  'outputs',
  'calls',
  'send',
  'say',
  'resolve',
  'changedCalls',
  'question',
  'answer',
  'previewUndo',
  'undo',
];
const ENDS: readonly HistoryFact['kind'][] = [
  'workflowCompleted',
  'workflowFailed',
  'workflowCancelled',
  'workflowTerminated',
];

export class TurnHandle<Answer> extends TaskHandle<Answer> {
  /** @internal The turns of notices that were ahead of this one when a chat page sent it. */
  noticesAhead: readonly TaskHandle<Answer>[] = [];
  readonly #temporal: Client;
  readonly #artifacts: ArtifactStore;
  readonly #queue: ThreadQueue;
  readonly #records: TurnRecords;
  readonly #waits: WaitReader;
  #hasTask: boolean;
  #hasBegun = false;
  /** True once the log has shown the end of the task. */
  #hasEnded = false;
  #end: TurnOutcome | undefined;

  /** `runId`: the first run of the task, if the sender has started it. */
  constructor(temporal: Client, artifacts: ArtifactStore, queue: ThreadQueue, id: string, runId?: string) {
    super(temporal, artifacts, id, runId);
    this.#hasTask = runId !== undefined;
    this.#temporal = temporal;
    this.#artifacts = artifacts;
    this.#queue = queue;
    this.#waits = new WaitReader(temporal, queue, id);
    this.#records = new TurnRecords(artifacts, id);
  }

  /** Resolves or rejects only after the transcript has the answer. After unfinished work, a text ends with the note about it. */
  override async result(): Promise<Answer> {
    await withNoWorkerWarning(this.#temporal, this.#hasTask ? this.id : this.#queue.workflowId, () =>
      this.#waitForEnd(),
    );
    const [own] = await Promise.allSettled([super.result()]);
    if (own.status === 'fulfilled') return addNote(own.value, this.#end ?? (await this.#records.end.read()));
    if (!isTaskNotFound(own.reason)) throw own.reason;
    const outcome = await this.#readOutcome(await this.#records.start.read());
    if (outcome === undefined) throw own.reason;
    if ('failure' in outcome) throw new TaskFailedError(outcome.failure, undefined, undefined);
    return addNote((await load(this.#artifacts, outcome.output)) as Answer, outcome);
  }

  /** Removes a queued turn and its message from the thread. Cancels a running turn, or with `step` one of its calls. */
  override async cancel(options: CancelOptions = {}): Promise<void> {
    if (readCancelOptions(options) !== undefined) return super.cancel(options);
    const start = await this.#records.start.read();
    if (start === undefined && (await this.#findLostTask())?.isRunning) return super.cancel();
    if ((start ?? (await this.#records.withdraw())).kind === 'withdrawn') return this.#queue.remove(this.id);
    await this.#waitForStart();
    await super.cancel();
  }

  /** @internal Waits for the start of the turn. Throws InputInvalid if the agent cannot read one of its files. */
  async accepted(signal?: AbortSignal): Promise<void> {
    await this.#waitForStart(signal);
    const start = await this.#records.start.read();
    if (start?.kind === 'withdrawn' && start.refusal?.type === 'InputInvalid')
      throw new CadreError('InputInvalid', start.refusal.message, { details: { field: 'files' } });
  }

  /** @internal Returns the reason why the turn does not continue, or null. */
  readWait(): Promise<WaitReason | null> {
    return this.#waits.read();
  }

  async #readOutcome(start: TurnStart | undefined): Promise<TurnOutcome | undefined> {
    if (start?.kind === 'withdrawn') return { failure: start.refusal ?? WITHDRAWN };
    const end = await this.#records.end.read();
    if (start === undefined || end === undefined || !('isLastText' in end)) return end;
    // A worker of an earlier release has repeated the end, and has copied the entry's short form.
    const entry = await new Transcript(this.#artifacts, start.key).entry(start.state.ended + 1).read();
    return entry && readOutcome(entry);
  }

  async #isWithdrawn(): Promise<boolean> {
    return (await this.#records.start.read())?.kind === 'withdrawn';
  }

  /** Waits until the turn has begun in its task, or has left the queue. Throws TaskNotFound if it was dropped. */
  async #waitForStart(signal?: AbortSignal): Promise<void> {
    const began = performance.now();
    await poll(signal, async () => {
      if ((await this.#checkStart()) || !(await this.#isQueued())) return true;
      const isLate = this.#hasTask && performance.now() - began > LOST_CHECK_AFTER;
      return isLate && (await this.#findLostTask()) !== undefined;
    });
    if (!this.#hasBegun && !signal?.aborted) await this.#refuseIfDropped();
  }

  async #checkStart(): Promise<boolean> {
    this.#hasTask ||=
      (await this.#temporal.workflow.getHandle(this.id).describe().catch(unlessNotFound)) !== undefined;
    return (this.#hasBegun ||= this.#hasTask && (await this.#records.start.read())?.kind === 'started');
  }

  /** Returns undefined if the task belongs to another message with the same id. */
  async #findLostTask(): Promise<LostTask | undefined> {
    const lost = await findLostTask(this.#temporal, this.#records, this.id);
    if (!lost?.isOwn) return undefined;
    this.#hasTask = true;
    this.#hasBegun = true;
    return lost;
  }

  async #refuseIfDropped(): Promise<void> {
    const [start, sent] = await Promise.all([this.#records.start.read(), this.#records.message.read()]);
    if (start === undefined && (await this.#findLostTask())) return;
    if (start?.kind === 'withdrawn' && start.refusal?.message === ID_TAKEN.message)
      throw new CadreError('MessageRefused', ID_TAKEN.message);
    if (start === undefined && sent === undefined)
      throw new CadreError(
        'TaskNotFound',
        `${this.id} was deleted with its thread, or lost in a restore of the store`,
      );
    if (start === undefined || (start.kind === 'withdrawn' && start.refusal?.type === DROPPED.type))
      throw new CadreError('TaskNotFound', `${this.id}: ${DROPPED.message}`);
  }

  async #waitForEnd(): Promise<void> {
    try {
      if (!this.#hasEnded) for await (const _event of this.events({ follow: true }));
    } catch (error) {
      // The records have the outcome after the history has expired.
      if (!isTaskNotFound(error)) throw error;
    }
    await this.#waitForEntry();
  }

  /** A task writes its entry before it ends. So this waits only after a termination, and for turns of earlier releases. */
  async #waitForEntry(signal?: AbortSignal): Promise<void> {
    this.#end = await this.#records.end.read();
    if (this.#end !== undefined) return;
    await poll(signal, async () => !(await this.#isQueued()));
    if (!this.#hasBegun && !signal?.aborted) await this.#refuseIfDropped();
  }

  /** Throws ArtifactsUnavailable while a refused permission holds up the turn. */
  async #isQueued(): Promise<boolean> {
    const { turns, denied } = await this.#queue.open();
    if (!turns.includes(this.id)) return false;
    if (denied === undefined) return true;
    throw accessDenied(
      'ArtifactsUnavailable',
      `${this.id} stays in its thread, and continues when the workers have a permission. ${denied}`,
    );
  }

  /** Yields `items` once the task exists. A turn that was withdrawn before that has none. */
  async *#afterStart<Item>(
    items: AsyncIterable<Item>,
    signal: AbortSignal | undefined,
  ): AsyncGenerator<Item> {
    if (!this.#hasTask) await this.#waitForStart(signal);
    if (this.#hasTask || !(signal?.aborted || (await this.#isWithdrawn()))) yield* items;
  }

  static {
    type Method<Result> = (this: TurnHandle<unknown>, ...args: unknown[]) => Result;
    const wrap = <Result>(
      names: readonly string[],
      around: (base: Method<Result>) => Method<Result>,
    ): void => {
      for (const name of names) {
        const base = Reflect.get(TaskHandle.prototype, name) as Method<Result> | undefined;
        if (base !== undefined) Reflect.set(TurnHandle.prototype, name, around(base));
      }
    };
    wrap<Promise<unknown>>(
      CALLS,
      (base) =>
        async function (...args) {
          await this.#waitForStart();
          return base.apply(this, args);
        },
    );
    // `facts` is the source of the log, and so of all readers.
    wrap<AsyncGenerator<HistoryFact>>(
      ['facts'],
      (base) =>
        async function* (...args) {
          const { signal, follow } = readOptions(args);
          for await (const fact of this.#afterStart(base.apply(this, args), signal)) {
            if (follow && fact.kind === 'memoUpserted' && fact.memo[DENIED_MEMO]) await this.#isQueued();
            this.#hasEnded ||= ENDS.includes(fact.kind);
            yield fact;
          }
        },
    );
    wrap<AsyncGenerator>(
      ['stream', 'parts', 'chatEvents'],
      (base) =>
        async function* (...args) {
          const { signal } = readOptions(args);
          yield* this.#afterStart(base.apply(this, args), signal);
          // A stream also ends when a cancellation is requested. Its reader does not wait for the undo.
          if (this.#hasEnded) await this.#waitForEntry(signal);
        },
    );
  }
}

reportLostServer(TurnHandle);

function addNote<Answer>(answer: Answer, outcome: TurnOutcome | undefined): Answer {
  const note = outcome && 'note' in outcome ? outcome.note : undefined;
  if (note === undefined || typeof answer !== 'string') return answer;
  return (answer === '' ? note : `${answer}\n\n${note}`) as Answer;
}

function readOptions([options]: readonly unknown[]): {
  readonly signal?: AbortSignal;
  readonly follow?: boolean;
} {
  return isRecord(options) ? options : {};
}

function isTaskNotFound(error: unknown): boolean {
  return isCadreError(error) && error.type === 'TaskNotFound';
}

/** Waits until `isDone` or an abort. The interval is a fifth of the time waited so far. */
async function poll(signal: AbortSignal | undefined, isDone: () => Promise<boolean>): Promise<void> {
  const began = performance.now();
  for (;;) {
    if (signal?.aborted || (await isDone())) return;
    const interval = Math.min(Math.max((performance.now() - began) / 5, POLL_MINIMUM), POLL_MAXIMUM);
    await pause(interval, signal);
  }
}
