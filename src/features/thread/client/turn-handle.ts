/** The handle of a turn. Its task does not exist while the turn is queued, and after Temporal's retention. */
import type { Client } from '@temporalio/client';
import { type FailureInfo, CadreError, isCadreError } from '../../../core/failures';
import { isRecord } from '../../../core/json';
import type { ArtifactStore } from '../../../storage/artifact-store';
import { accessDenied } from '../../../core/store-outage';
import { load } from '../../../storage/stored-values';
import { TurnRecords } from '../../../storage/thread/thread-store';
import { unlessNotFound } from '../../../client/connection/grpc-status';
import { reportLostServer } from '../../../client/connection/lost-server';
import { withNoWorkerWarning } from '../../../client/deployment/warn-of-no-worker';
import { TaskFailedError } from '../../../client/task/task-failed-error';
import { TaskHandle } from '../../../assembly/task-handle';
import type { ThreadQueue } from './thread-queue';
import { pause } from '../../../util/waiting';

const POLL_MINIMUM = 10;
const POLL_MAXIMUM = 1000;
/** Time in ms for which a wait asks only the queue, which costs no read of the store. */
const QUEUE_ONLY = 1000;

/** Methods of {@link TaskHandle} that wait for the start of the task. `facts` is the source of the log. */
const CALLS = [
  'describe',
  'cost',
  'pending',
  'outputs',
  'calls',
  'send',
  'say',
  'resolve',
  'question',
  'answer',
  'previewUndo',
  'undo',
];
const READERS = ['facts', 'stream', 'parts'];

const WITHDRAWN: FailureInfo = { type: 'Cancelled', message: 'The turn was cancelled before it started' };

export class TurnHandle<Answer> extends TaskHandle<Answer> {
  readonly #temporal: Client;
  readonly #artifacts: ArtifactStore;
  readonly #queue: ThreadQueue;
  readonly #records: TurnRecords;
  #hasStarted = false;

  constructor(temporal: Client, artifacts: ArtifactStore, queue: ThreadQueue, id: string) {
    super(temporal, artifacts, id);
    this.#temporal = temporal;
    this.#artifacts = artifacts;
    this.#queue = queue;
    this.#records = new TurnRecords(artifacts, id);
  }

  /** Resolves or rejects only after the transcript has the answer. */
  override async result(): Promise<Answer> {
    await withNoWorkerWarning(this.#temporal, this.#queue.workflowId, () => this.#waitForStart());
    const [own] = await Promise.allSettled([super.result()]);
    const isGone =
      own.status === 'rejected' && isCadreError(own.reason) && own.reason.type === 'TaskNotFound';
    if (!isGone) {
      if (own.status === 'fulfilled' || own.reason instanceof TaskFailedError) await this.#waitForEntry();
      if (own.status === 'fulfilled') return own.value;
      throw own.reason;
    }
    const start = await this.#records.start.read();
    const outcome =
      start?.kind === 'withdrawn' ? { failure: start.refusal ?? WITHDRAWN } : await this.#records.end.read();
    if (outcome === undefined) throw own.reason;
    if ('failure' in outcome) throw new TaskFailedError(outcome.failure, undefined, undefined);
    return (await load(this.#artifacts, outcome.output)) as Answer;
  }

  /** Removes a queued turn and its message from the thread. Cancels a running turn. */
  override async cancel(): Promise<void> {
    const { kind } = await this.#records.start.write({ kind: 'withdrawn' });
    if (kind === 'withdrawn') return this.#queue.remove(this.id);
    await this.#waitForStart();
    await super.cancel();
  }

  /** @internal Waits for the start of the turn. Throws InputInvalid if the agent cannot read one of its files. */
  async accepted(signal?: AbortSignal): Promise<void> {
    await this.#waitForStart(signal);
    const start = await this.#records.start.read();
    if (start?.kind === 'withdrawn' && start.refusal !== undefined)
      throw new CadreError('InputInvalid', start.refusal.message, { details: { field: 'files' } });
  }

  async #status(): Promise<string | undefined> {
    return (await this.#temporal.workflow.getHandle(this.id).describe().catch(unlessNotFound))?.status.name;
  }

  async #isWithdrawn(): Promise<boolean> {
    return (await this.#records.start.read())?.kind === 'withdrawn';
  }

  /** Waits until the task exists, or the turn has left the queue. Throws TaskNotFound if it was dropped. */
  async #waitForStart(signal?: AbortSignal): Promise<void> {
    await poll(signal, async (waited) => {
      this.#hasStarted ||= (await this.#status()) !== undefined;
      return this.#hasStarted || !(await this.#isQueued(waited));
    });
    if (this.#hasStarted || signal?.aborted || (await this.#records.start.read()) !== undefined) return;
    throw new CadreError(
      'TaskNotFound',
      `The thread dropped ${this.id} before its start. Check that clients and workers use the same artifact store and that the thread's workflow was not stopped. Then send the message again`,
    );
  }

  async #waitForEntry(signal?: AbortSignal): Promise<void> {
    await poll(signal, async (waited) => !(await this.#isQueued(waited)));
  }

  /** The queue may still have an ended or withdrawn turn, for example while no worker runs. Throws ArtifactsUnavailable. */
  async #isQueued(waited: number): Promise<boolean> {
    const { turns, denied } = await this.#queue.read();
    if (!turns.includes(this.id)) return false;
    if (denied === undefined) return waited < QUEUE_ONLY || this.#records.isOpen();
    if (!(await this.#records.isOpen())) return false;
    throw accessDenied(
      'ArtifactsUnavailable',
      `${this.id} stays in its thread, and continues when the workers have a permission. ${denied}`,
    );
  }

  static {
    type Method<Result> = (this: TurnHandle<unknown>, ...args: unknown[]) => Result;
    const wrap = <Result>(
      names: readonly string[],
      around: (base: Method<Result>, name: string) => Method<Result>,
    ): void => {
      for (const name of names) {
        const base = Reflect.get(TaskHandle.prototype, name) as Method<Result> | undefined;
        if (base !== undefined) Reflect.set(TurnHandle.prototype, name, around(base, name));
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
    wrap<AsyncGenerator>(
      READERS,
      (base, name) =>
        async function* (...args) {
          const { signal }: { signal?: AbortSignal } = isRecord(args[0]) ? args[0] : {};
          await this.#waitForStart(signal);
          if (!this.#hasStarted && (signal?.aborted || (await this.#isWithdrawn()))) return;
          yield* base.apply(this, args);
          // A stream also ends when a cancellation is requested. Its reader does not wait for the undo.
          if (name !== 'facts' && (await this.#status()) !== 'RUNNING') await this.#waitForEntry(signal);
        },
    );
  }
}

reportLostServer(TurnHandle);

/** Waits until `isDone` or an abort. The interval is a fifth of the time waited so far. */
async function poll(
  signal: AbortSignal | undefined,
  isDone: (waited: number) => Promise<boolean>,
): Promise<void> {
  const began = performance.now();
  for (;;) {
    if (signal?.aborted || (await isDone(performance.now() - began))) return;
    const interval = Math.min(Math.max((performance.now() - began) / 5, POLL_MINIMUM), POLL_MAXIMUM);
    await pause(interval, signal);
  }
}
