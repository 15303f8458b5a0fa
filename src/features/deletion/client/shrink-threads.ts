/**
 * Removes the recorded calls of ended turns and jobs whose histories have expired. Their threads stay.
 *
 * 1. Only attempts and readers of a history use the removed records.
 * 2. The index gets the actions of a task before its calls are removed, so a deletion still finds its effects.
 * 3. The record that names the task is removed last, so an interrupted run can be repeated.
 */
import { describeRun } from '../../../client/workflow-runs';
import { forkId, resumeId } from '../../../core/naming/names';
import { jobOfTask } from '../../../core/thread/job';
import { ANSWER_STEP } from '../../../core/thread/turn';
import { type DeletingStore, type OwnerNote, idFolder } from '../../../storage/owner-folder';
import { addToIndex, indexName, readIndex } from '../../../storage/task-index';
import { JobList } from '../../../storage/thread/job-list';
import { Transcript, TurnRecords, turnFolder } from '../../../storage/thread/thread-store';
import { DELETED, writeUnlessDeleted } from '../../../storage/records/write-unless-deleted';
import { mapConcurrently } from '../../../util/map-concurrently';
import type { ListedRecord } from '../../../storage/artifact-store';
import { findLatestTask } from '../../thread/client/read-jobs';
import { readHold } from '../../thread/client/thread-hold';
import { findEarlierActions } from './earlier-records/earlier-actions';
import type { PruneReport } from './report';
import type { StoredOwner } from './stored-owners';
import type { Surveyor } from './survey';

/** The subfolders of a task that are removed, in this order. Links, receipts of saves and rehearsals stay. */
const REMOVED_FOLDERS = ['answers', 'browser', 'events', 'instructions', 'knowledge', 'calls'];
const TASKS_AT_ONCE = 8;
const REQUESTS_AT_ONCE = 4;

type ShrunkThread = NonNullable<PruneReport['shrunk']>[number];

/** The folder of a turn or job of this team that has recorded calls. */
export interface RecordedTask {
  readonly note: OwnerNote;
  readonly owner: StoredOwner;
}

/** The origin of an ended turn or job. */
interface Origin {
  readonly key: string;
  /** The turn itself, or the turn that has started the job. */
  readonly turn: string;
  readonly findActions: FindActions;
}

/** Returns the actions that the index must have before the calls are removed. Undefined if `known` suffices. */
type FindActions = (
  store: DeletingStore,
  id: string,
  owner: StoredOwner,
  known: readonly string[],
) => Promise<string[] | undefined>;

/** Any action leads a deletion to the root, and so to the task's budget account. */
const findRootAction: FindActions = async (_store, id, { run }, known) => {
  const root = `${id}/${run}`;
  return known.some((action) => action.startsWith(`${root}/`)) ? undefined : [`${root}/${ANSWER_STEP}/act`];
};

export class ThreadShrinker {
  /** `before`: time in ms since 1970. Turns with later records stay as they are. */
  constructor(
    private readonly surveyor: Surveyor,
    private readonly store: DeletingStore,
    private readonly before: number,
  ) {}

  /** Only counts unless `removes` is true. A failed task does not stop the others. */
  async run(
    tasks: readonly RecordedTask[],
    removes: boolean,
    onError: (id: string, error: unknown) => void,
  ): Promise<ShrunkThread[]> {
    const threads = new Map<string, ShrunkThread>();
    await mapConcurrently(tasks, TASKS_AT_ONCE, async (task) => {
      try {
        const one = await this.shrink(task, removes);
        if (one === undefined) return;
        const { tasks: counted = 0, records = 0 } = threads.get(one.id) ?? {};
        threads.set(one.id, { id: one.id, tasks: counted + one.tasks, records: records + one.records });
      } catch (error) {
        onError(task.note.id, error);
      }
    });
    return [...threads.values()].sort((a, b) => a.id.localeCompare(b.id));
  }

  /** Returns undefined if the task must stay as it is. */
  private async shrink(task: RecordedTask, removes: boolean): Promise<ShrunkThread | undefined> {
    const { note, owner } = task;
    if (await this.hasHistory(note.id)) return undefined;
    const origin = await this.findOrigin(note.id);
    if (origin === undefined || (await this.isDeleted(origin))) return undefined;
    const id = (await new Transcript(this.store, origin.key).readId()) ?? origin.key;
    const names = (await this.list(owner.folder))
      .map(({ name }) => name)
      .filter((name) => REMOVED_FOLDERS.some((part) => name.startsWith(`${owner.folder}/${part}/`)));
    if (removes) {
      if (!(await this.indexActions(task, origin))) return undefined;
      await this.remove(owner, names);
    }
    return { id, tasks: 1, records: names.length };
  }

  /** Returns true if Temporal has the task, a resume or a fork. All of them read its calls. */
  private async hasHistory(id: string): Promise<boolean> {
    const { catalog, client, gone } = this.surveyor;
    if ((await catalog.relatives(id)).some((run) => !gone.has(run.id))) return true;
    // The list is behind, and lacks the forks that other teams run.
    for (const one of [id, resumeId(id), forkId(id, 1)])
      if (!gone.has(one) && (await describeRun(client.temporal, one))) return true;
    return false;
  }

  /** Returns undefined unless the thread has stored the end of the turn or job. */
  private async findOrigin(id: string): Promise<Origin | undefined> {
    const key = jobOfTask(id)?.key;
    const turn = key === undefined ? id : await this.findTurnOfEndedJob(key, id);
    if (turn === undefined) return undefined;
    const records = new TurnRecords(this.store, turn);
    const [start, end] = await Promise.all([records.start.read(), records.end.read()]);
    if (start?.kind !== 'started' || end === undefined) return undefined;
    // A turn may end, or be undone, long after its last call.
    if ((await this.list(turnFolder(turn))).some(({ writtenAt }) => writtenAt >= this.before))
      return undefined;
    return { key: start.key, turn, findActions: start.isIndexed ? findRootAction : findEarlierActions };
  }

  private async findTurnOfEndedJob(key: string, id: string): Promise<string | undefined> {
    const jobs = new JobList(this.store, key);
    const { task, reported } = await findLatestTask(this.surveyor.client, jobs, id);
    if (reported === undefined || (await jobs.usage(task).read()) === undefined) return undefined;
    return (await jobs.read()).find((job) => job.id === id)?.turn;
  }

  /** Returns true if a deletion of the thread has begun. */
  private async isDeleted({ key, turn }: Origin): Promise<boolean> {
    if ((await readHold(this.surveyor.client, key)).isHeld) return true;
    return (await new TurnRecords(this.store, turn).start.read()) === undefined;
  }

  /** Adds the actions that only the calls reveal. Returns false if a deletion came in between. */
  private async indexActions({ note, owner }: RecordedTask, origin: Origin): Promise<boolean> {
    const names = (await this.list(`${idFolder(note.id)}/${indexName(note)}`)).map(({ name }) => name);
    const known = (await readIndex(this.store, names)).flatMap((entry) =>
      entry.kind === 'action' ? [entry.action] : [],
    );
    const actions = await origin.findActions(this.store, note.id, owner, known);
    if (actions === undefined) return true;
    // An existing entry must not count as late, because an interrupted deletion needs it.
    const missing = actions.filter((action) => !known.includes(action));
    const outcome = await writeUnlessDeleted(
      this.store,
      { isDeleted: () => this.isDeleted(origin) },
      async (store) => {
        for (const action of missing) await addToIndex(store, note, { kind: 'action', action });
      },
    );
    return outcome !== DELETED;
  }

  private async remove({ folder, firstCall }: StoredOwner, names: readonly string[]): Promise<void> {
    // A store removes the records of a folder in any order.
    const calls = names.filter((name) => name.startsWith(`${folder}/calls/`) && name !== firstCall);
    await mapConcurrently(calls, REQUESTS_AT_ONCE, (name) => this.store.removeRecord(name));
    for (const part of REMOVED_FOLDERS)
      if (names.some((name) => name.startsWith(`${folder}/${part}/`)))
        await this.store.removeRecords(`${folder}/${part}`);
  }

  private async list(folder: string): Promise<ListedRecord[]> {
    const records: ListedRecord[] = [];
    for await (const record of this.store.listRecords(folder)) records.push(record);
    return records;
  }
}
