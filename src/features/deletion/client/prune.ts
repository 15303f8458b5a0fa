/** Finds the tasks, batches and threads that have been inactive for some time, and deletes each like `delete`. */
import { dirname } from 'node:path/posix';
import { failureInfo } from '../../../core/errors/failure-info';
import { CadreError, inputInvalid } from '../../../core/errors/failures';
import { BATCH_WORKFLOW, SAGA_WORKFLOW, TASK_WORKFLOW } from '../../../core/naming/names';
import { threadKey, threadWorkflowId } from '../../../core/thread/turn';
import { isTurn } from '../../../core/thread/turn-of-task';
import { type DeletingStore, OWNERS_FOLDER, canDelete, hasRecords } from '../../../storage/owner-folder';
import { pruneUndoneWrites } from '../../../storage/knowledge/undone-writes';
import type { ListedRecord } from '../../../storage/artifact-store';
import { INDEX_PREFIX } from '../../../storage/task-index';
import { THREADS_FOLDER, Transcript, TurnRecords } from '../../../storage/thread/thread-store';
import { refuseUnknownOptions } from '../../../core/errors/ignored-options';
import type { BatchClient } from '../../batch/client/batch-index';
import { orLostServer } from '../../../client/connection/lost-server';
import { mapConcurrently } from '../../../util/map-concurrently';
import { ThreadQueue } from '../../thread/client/thread-queue';
import { StoredUndos } from '../../undo/client/selection/stored-undos';
import { type Run, describeRun, listRuns } from '../../../client/workflow-runs';
import { holdsQueue, isHold } from '../../../client/deletion-hold';
import { canBeDismissed, formatDismissHint } from '../../../client/task/user-wait';
import { reasonOfRefusal, refusal } from './refusal';
import { Removal, type Stores, describeDeletion } from './remove';
import type { Deletion, KeptData, PruneOptions, PruneReport } from './report';
import { type RecordedTask, ThreadShrinker } from './shrink-threads';
import { listOwners, readNotes } from './stored-owners';
import { Surveyor, type Target } from './survey';
import { isOfThread, isStartedTask } from './task-kinds';
import { withStores } from './with-stores';
import { isUploadKey, owningId } from '../../../storage/copies/copies';
import { type StoredCopies, listOwnedCopies, readCopyOwner, removeOwnedCopies } from './stored-copies';
import { deleteRehearsal, previewRehearsalDeletion } from './delete-rehearsal';
import { RehearsalRecords } from '../../rehearsal/client/rehearsal-records';
import { parseWhen } from '../../../core/time/when';
import { readClock, testClocks } from '../../../client/clock';
import { pruneTenantVersions } from '../../../storage/knowledge/prune-tenant-versions';

const AT_ONCE = 16;
/** A number without a unit may be an age or a time, whatever spaces and quotes surround it. */
const BARE_NUMBER = /^[^\p{L}\d@]*\d+(?:\.\d+)?[^\p{L}\d]*$/u;

const THREAD_FLAGS = '--keep-threads and --delete-threads (`keepThreads` and `deleteThreads` in code)';

type ThreadChoice = 'keep' | 'delete' | 'undecided';

export async function prune(given: BatchClient, options: PruneOptions): Promise<PruneReport> {
  refuseUnknownOptions('client.prune', options, {
    olderThan: true,
    remove: true,
    expired: true,
    ledger: true,
    keepThreads: true,
    deleteThreads: true,
  });
  const threads = readThreadChoice(options);
  const client = withTestTimes(given);
  const before = readCutoff(options, await readClock(client.temporal));
  const begin = (): Pruning => new Pruning(new Surveyor(client, options.expired === true), before, threads);
  const removes = options.remove === true;
  if (removes && threads === 'undecided') await begin().refuseIdleThreads();
  return withStores(client.artifacts, options.ledger, (stores) => begin().run(stores, removes));
}

function readThreadChoice({ keepThreads = false, deleteThreads = false }: PruneOptions): ThreadChoice {
  for (const [name, value] of Object.entries({ keepThreads, deleteThreads }))
    if (typeof value !== 'boolean') throw inputInvalid(`\`${name}\``, 'true or false', value);
  if (keepThreads && deleteThreads)
    throw new CadreError('InputInvalid', `Expected only one of ${THREAD_FLAGS}, got both`);
  if (keepThreads) return 'keep';
  return deleteThreads ? 'delete' : 'undecided';
}

/**
 * Returns a client whose store lists records with the times of a test server, if there is one. After skipped time,
 * new records would otherwise count as old. Other readers compare these times with `Date.now()`.
 */
function withTestTimes(client: BatchClient): BatchClient {
  const clock = testClocks.get(client.temporal);
  if (clock === undefined) return client;
  const listRecords = async function* (folder: string): AsyncIterable<ListedRecord> {
    for await (const { name, writtenAt } of client.artifacts.listRecords?.(folder) ?? [])
      yield { name, writtenAt: clock.writtenAt(name) ?? writtenAt };
  };
  const artifacts: unknown = Object.create(client.artifacts, { listRecords: { value: listRecords } });
  return Object.create(client, { artifacts: { value: artifacts } }) as BatchClient;
}

/** Returns the time before which activity counts as old. Throws InputInvalid. */
function readCutoff({ olderThan }: PruneOptions, now: number): number {
  const option = '--older-than (`olderThan` in code)';
  let cutoff = Number.NaN;
  if (typeof olderThan === 'number') cutoff = now - olderThan;
  if (typeof olderThan === 'string' && !BARE_NUMBER.test(olderThan))
    cutoff = parseWhen(option, olderThan, now);
  if (cutoff >= 0 && cutoff <= now) return cutoff;
  throw inputInvalid(option, 'a duration such as "30d" or "12h", or a time in the past', olderThan);
}

class Pruning {
  private readonly client: BatchClient;
  private readonly threadPrefix: string;
  private readonly keepsThreads: boolean;
  /** Time of the last known activity, by the workflow id of each task, batch and thread. */
  private readonly activity = new Map<string, number>();
  private readonly held = new Set<string>();
  private readonly kept: KeptData[] = [];
  /** Old uploads that no task has taken over. */
  private readonly uploads: StoredCopies[] = [];
  /** Old turns and jobs that still have recorded calls. */
  private readonly recorded: RecordedTask[] = [];

  constructor(
    private readonly surveyor: Surveyor,
    private readonly before: number,
    private readonly threads: ThreadChoice,
  ) {
    this.keepsThreads = threads === 'keep';
    this.client = surveyor.client;
    this.threadPrefix = threadWorkflowId(this.client.cadre, '');
  }

  /** Throws InputInvalid if a run would delete a thread, other than to finish an interrupted deletion. */
  async refuseIdleThreads(): Promise<void> {
    for (const workflowId of await this.findOld()) {
      if (!workflowId.startsWith(this.threadPrefix)) continue;
      // The run reports a thread that it cannot delete.
      const idle = await this.findIdleThread(workflowId).catch(() => undefined);
      if (idle === undefined) continue;
      throw new CadreError(
        'InputInvalid',
        `This would delete idle threads with their messages, such as "${idle}". Add one of ${THREAD_FLAGS}`,
      );
    }
  }

  /** Returns the thread's id if it is old, and its deletion has not begun. */
  private async findIdleThread(workflowId: string): Promise<string | undefined> {
    const target = await this.targetOf(workflowId);
    const inventory = await this.surveyor.survey(target);
    if (inventory === undefined || inventory.lastActive >= this.before) return undefined;
    return isHold(inventory.families[0]?.latest, this.client.cadre) ? undefined : target.id;
  }

  async run(stores: Stores, removes: boolean): Promise<PruneReport> {
    const deletions: Deletion[] = [];
    const refused: { id: string; reason: string }[] = [];
    const failed: { id: string; reason: string }[] = [];
    const noteError = (id: string, error: unknown): void => {
      const reason = reasonOfRefusal(error);
      const { type, message } = failureInfo(orLostServer(error));
      if (type === 'ServerUnreachable') throw error;
      (reason === undefined ? failed : refused).push({ id, reason: reason ?? message });
    };
    await mapConcurrently(
      await new RehearsalRecords(this.client).list(),
      AT_ONCE,
      async ({ id, writtenAt }) => {
        if (writtenAt >= this.before) return;
        try {
          deletions.push(
            await (removes
              ? deleteRehearsal(this.client, id, stores)
              : previewRehearsalDeletion(this.client, id)),
          );
        } catch (error) {
          noteError(id, error);
        }
      },
    );
    const storedUndos = new StoredUndos(this.client);
    const undos = await storedUndos.prune(this.before, removes);
    const ids = await this.findOld();
    // Forks go before their originals.
    const depthOf = (id: string): number => id.split('.fork-').length;
    for (const depth of [...new Set(ids.map(depthOf))].sort((a, b) => b - a)) {
      await mapConcurrently(
        ids.filter((id) => depthOf(id) === depth),
        AT_ONCE,
        async (workflowId) => {
          let id = workflowId;
          try {
            if (await this.isKeptThread(workflowId)) return;
            const target = await this.targetOf(workflowId);
            ({ id } = target);
            // A terminated turn stays unfinished until a client reads its thread.
            if (removes && target.threadKey !== undefined)
              await new ThreadQueue(this.client, target.threadKey).open();
            const inventory = await this.surveyor.survey(target);
            const isResumed = isHold(inventory?.families[0]?.latest, this.client.cadre);
            if (inventory === undefined || (inventory.lastActive >= this.before && !isResumed)) return;
            // The thread may have become deletable since `refuseIdleThreads`.
            if (removes && target.threadKey !== undefined && this.threads !== 'delete' && !isResumed)
              throw refusal('it is a thread, so it needs --delete-threads');
            deletions.push(
              removes
                ? await new Removal(this.client, inventory, stores, storedUndos).run()
                : describeDeletion(this.client, inventory, stores),
            );
            for (const family of inventory.families)
              for (const run of family.generations.flat()) this.surveyor.gone.add(run.id);
          } catch (error) {
            noteError(id, await this.addDismissHint(workflowId, error));
          }
        },
      );
    }
    const { artifacts } = this.client;
    const shrunk =
      this.keepsThreads && canDelete(artifacts)
        ? await new ThreadShrinker(this.surveyor, artifacts, this.before).run(
            this.recorded,
            removes,
            noteError,
          )
        : [];
    for (const list of [deletions, refused, failed]) list.sort((a, b) => a.id.localeCompare(b.id));
    if (removes && canDelete(artifacts)) {
      for (const upload of this.uploads) await removeOwnedCopies(artifacts, upload);
      const team = { namespace: this.client.temporal.options.namespace, cadre: this.client.cadre };
      await pruneUndoneWrites(artifacts, team, this.before);
      await pruneTenantVersions(artifacts, team, this.before);
    }
    const uploads = this.uploads.reduce((sum, upload) => sum + upload.artifacts.size, 0);
    return {
      before: this.before,
      deletions,
      refused,
      failed,
      uploads,
      kept: this.kept,
      ...(undos.length > 0 && { undos }),
      ...(this.keepsThreads && { shrunk }),
    };
  }

  /** Returns a refusal that names `cadre dismiss` if a waiting turn keeps the thread, and otherwise `error`. */
  private async addDismissHint(workflowId: string, error: unknown): Promise<unknown> {
    if (reasonOfRefusal(error) === undefined || !workflowId.startsWith(this.threadPrefix)) return error;
    try {
      const queue = new ThreadQueue(this.client, workflowId.slice(this.threadPrefix.length));
      const [turn] = (await queue.read()).turns;
      if (turn === undefined || !(await canBeDismissed(this.client.temporal, turn))) return error;
      const forAll = `cadre dismiss --until ${new Date(this.before).toISOString()}`;
      return refusal(`${turn} has not ended, and ${formatDismissHint(turn)}, or \`${forAll}\` for all`);
    } catch {
      // The refusal holds without the hint.
      return error;
    }
  }

  /** With `keepThreads`, a thread is deleted only if its deletion was interrupted. The list of holds may be behind. */
  private async isKeptThread(id: string): Promise<boolean> {
    if (!this.keepsThreads || !id.startsWith(this.threadPrefix)) return false;
    const run = this.held.has(id) ? await describeRun(this.client.temporal, id) : undefined;
    return !isHold(run, this.client.cadre) || run?.endedAt !== undefined;
  }

  /** Returns the workflow ids of everything old that has no owner, and of interrupted deletions. */
  private async findOld(): Promise<string[]> {
    const { temporal, cadre, artifacts } = this.client;
    const runs = await this.surveyor.catalog.all();
    for (const run of runs) if (this.isPrunable(run)) this.note(owningId(run.id), run.endedAt ?? Infinity);
    for (const { id } of await listRuns(temporal, holdsQueue(cadre), 'ExecutionStatus = "Running"'))
      this.held.add(id);
    const turns = runs.filter(({ id }) => isTurn(id));
    if (canDelete(artifacts)) await this.addStored(artifacts, new Set(turns.map(({ id }) => id)));
    else {
      await this.addThreadsOf(turns);
      this.keep('the artifact store lacks `listRecords`, `removeRecords` or `removeRecord`', []);
    }
    const old = new Set([...this.activity].filter(([, time]) => time < this.before).map(([id]) => id));
    // A child task, and the batch of a map, are deleted with their parent.
    await mapConcurrently(
      runs.filter((run) => old.has(run.id) && (isStartedTask(run) || run.type === BATCH_WORKFLOW)),
      AT_ONCE,
      async (run) => {
        const parent = await this.surveyor.parentOf(run).catch(() => undefined);
        const hasParent =
          parent !== undefined &&
          parent !== run.id &&
          (await this.surveyor.catalog.relatives(parent)).some(
            (one) => this.isPrunable(one) || isOfThread(one.id),
          );
        if (hasParent) old.delete(run.id);
      },
    );
    return [...new Set([...old, ...this.held])];
  }

  /** Other workflows on the team's queue are not tasks, unless Cadre's client has started them. */
  private isPrunable({ id, type, hasGoal }: Run): boolean {
    if (isOfThread(owningId(id))) return false;
    return (
      id.startsWith(this.threadPrefix) ||
      hasGoal ||
      [TASK_WORKFLOW, SAGA_WORKFLOW, BATCH_WORKFLOW].includes(type)
    );
  }

  /** A thread has no workflow, so only its turns lead to it if the store cannot list records. */
  private async addThreadsOf(turns: readonly Run[]): Promise<void> {
    await mapConcurrently(turns, AT_ONCE, async ({ id, endedAt = Infinity }) => {
      const start = await new TurnRecords(this.client.artifacts, id).start.read();
      if (start?.kind === 'started') this.note(this.threadPrefix + start.key, endedAt);
    });
  }

  /** Adds the tasks, batches and threads that only the store may still have. `turns`: those with a history. */
  private async addStored(store: DeletingStore, turns: ReadonlySet<string>): Promise<void> {
    const { temporal, cadre } = this.client;
    const unknown: string[] = [];
    const owners = await listOwners(store, OWNERS_FOLDER);
    const indexed = new Set(
      owners.filter(({ run }) => run.startsWith(INDEX_PREFIX)).map(({ folder }) => dirname(folder)),
    );
    await mapConcurrently(owners, AT_ONCE, async (owner) => {
      if (owner.writtenAt >= this.before) return;
      const notes = await readNotes(store, owner).catch(() => []);
      const own = notes.find((note) => this.surveyor.isOurs(note));
      // Only its index names the team of a shrunk turn.
      if (notes.length === 0 && !indexed.has(dirname(owner.folder))) unknown.push(owner.folder);
      if (own === undefined) return;
      if (!isOfThread(own.id)) this.note(owningId(own.id), owner.writtenAt);
      else if (owner.firstCall !== undefined) this.recorded.push({ note: own, owner });
    });
    await mapConcurrently(await listOwnedCopies(store), AT_ONCE, async (copies) => {
      if (copies.writtenAt >= this.before) return;
      if (isUploadKey(copies.key)) {
        this.uploads.push(copies);
        return;
      }
      const owner = await readCopyOwner(store, copies).catch(() => undefined);
      if (owner !== undefined && this.surveyor.isOurs({ cadre, ...owner }) && !isOfThread(owner.id))
        this.note(owner.id, copies.writtenAt);
    });
    const threads = new Map<string, number>();
    for await (const { name, writtenAt } of this.keepsThreads ? [] : store.listRecords(THREADS_FOLDER)) {
      const [, key = '', , turn = ''] = name.split('/');
      // One of our turns shows that the thread is ours, even if its records are unreadable.
      if (turns.has(turn)) this.note(this.threadPrefix + key, writtenAt);
      threads.set(key, Math.max(threads.get(key) ?? 0, writtenAt));
    }
    await mapConcurrently([...threads], AT_ONCE, async ([key, writtenAt]) => {
      if (writtenAt >= this.before) return;
      const id = await this.threadId(key).catch(() => undefined);
      if (id !== undefined && threadKey(temporal.options.namespace, cadre, id) === key)
        this.note(this.threadPrefix + key, writtenAt);
      else if (id === undefined && !this.activity.has(this.threadPrefix + key))
        unknown.push(`${THREADS_FOLDER}/${key}`);
    });
    if (unknown.length > 0) this.keep('no readable record names their team', unknown);
    if (await hasRecords(store, 'calls'))
      this.keep('calls that an earlier version recorded are removed only with their history or batch', [
        'calls',
      ]);
  }

  private async targetOf(id: string): Promise<Target> {
    if (!id.startsWith(this.threadPrefix)) return { id };
    const key = id.slice(this.threadPrefix.length);
    return { id: (await this.threadId(key)) ?? id, threadKey: key };
  }

  private threadId(key: string): Promise<string | undefined> {
    return new Transcript(this.client.artifacts, key).readId();
  }

  private note(id: string, time: number): void {
    this.activity.set(id, Math.max(this.activity.get(id) ?? 0, time));
  }

  private keep(reason: string, names: readonly string[]): void {
    this.kept.push({ what: 'records', reason, names });
  }
}
