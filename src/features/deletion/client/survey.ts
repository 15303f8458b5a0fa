/**
 * Finds everything that belongs to a task, batch or thread, and refuses if any of it is still needed. Changes nothing.
 *
 * 1. Records are removed only if a history or a note shows that they belong to this team.
 * 2. The store is listed before the server is asked, so the records of a run that has just started never look expired.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { type BatchInput, batchFolder, batchRoot } from '../../batch/core/batch';
import { taskAccount } from '../../../core/budget/budget';
import { turnHookId } from '../../../core/hooks/hook-names';
import { countOf } from '../../../core/text/count-of';
import {
  SERVICE_WORKFLOWS,
  budgetId,
  forkId,
  originalId,
  resumeId,
  taskQueue,
} from '../../../core/naming/names';
import { nextTurnWorkflowId, threadWorkflowId } from '../../../core/thread/turn';
import type { ClaimId } from '../../../core/thread/turn-task';
import { ThreadQueue } from '../../thread/client/thread-queue';
import { isTurn } from '../../../core/thread/turn-of-task';
import { failedHooksFolder } from '../../../storage/failed-hooks';
import { ClosedAccounts } from '../../../storage/closed-accounts';
import {
  type OwnerNote,
  canDelete,
  idFolder,
  ownerOfRoot,
  teamNote,
  hasRecords,
} from '../../../storage/owner-folder';
import { Transcript, transcriptFolder, turnFolder } from '../../../storage/thread/thread-store';
import { type BatchClient, BatchIndex } from '../../batch/client/batch-index';
import { unlessNotFound } from '../../../client/connection/grpc-status';
import { findRuns } from '../../../client/event-log/history-reader';
import { mapConcurrently } from '../../../util/map-concurrently';
import { readRows } from './batch-data';
import { type Run, describeRun } from '../../../client/workflow-runs';
import { Catalog, baseId } from './catalog';
import { Footprint, type RootData } from './footprint';
import { type HoldMemo, isHold, readHoldMemo } from '../../../client/deletion-hold';
import { type Family, type UnfinishedRun, readFamily, readParent } from './read-family';
import { refusal } from './refusal';
import type { Deletion, KeptData } from './report';
import { type StoredOwner, readNotes } from './stored-owners';
import { parseRowId } from '../../../core/task/rows';
import { UNOWNED, findCopies, findLeftCopies, findUnowned, leftCopiesRecord } from './survey-copies';
import type { StoredCopies } from './stored-copies';
import { ownedThreadRecord } from '../../../storage/thread/owner-index';
import { mapWorkflowId } from '../../../core/delegation/map';
import { type Lookup, searchAll } from './lookup';
import { NOTHING_STORED, type StoredTask, readStoredTask } from './stored-task';
import { type ThreadParts, isInThread, readThreadParts } from './thread-parts';
import { recentBatchFolder } from '../../batch/client/recent-batches';
import { readOtherInputs } from './earlier-records/other-batch-inputs';
import { isOfThread } from './task-kinds';

/** Time in ms after which the server's list has the tasks that an ended task started. */
const LIST_DELAY = 2000;
const READS_AT_ONCE = 8;
/** Concurrent parts share their searches. */
const PARTS_AT_ONCE = 32;
const OTHER_TASK = 'another task has the same id as the child';

/** A task or batch, or a thread with its key. */
export interface Target {
  readonly id: string;
  readonly threadKey?: string;
  /** Present if a thread is not refused for its age or its unfinished runs. `withForks` also deletes their forks. */
  readonly stops?: { readonly withForks: boolean };
}

/** The rules that a family inherits from the one that leads to it. */
interface Lineage {
  /** True if an unfinished run is stopped instead of refused. */
  readonly mayStop: boolean;
  readonly lookup: Lookup;
}

type ListedFamily = Family & Lineage & { readonly listed: Run[] };

/** The records of one owner that a deletion removes. */
export interface OwnedData extends RootData {
  readonly links: readonly string[];
  /** True if only a note shows that the records are ours. */
  readonly isExpired: boolean;
  /** True if `actions` may be incomplete, and the report does not say so yet. */
  readonly lacksActions: boolean;
}

/** Folders and records that lead to the data of other families. They are removed in this order. */
export interface Anchors {
  readonly folders: string[];
  readonly records: string[];
}

export interface Inventory extends Pick<Deletion, 'id' | 'kind'> {
  /** The family of the target first. Each other family comes after the one that started it. */
  readonly families: Family[];
  /** Runs of budget accounts and of `cadreNextTurn`. They are removed even while they are open. */
  readonly accounts: { readonly id: string; readonly runId: string }[];
  /** Folders with the stored usage of the accounts. */
  readonly accountFolders: string[];
  readonly owners: OwnedData[];
  /** Ids of resumes and forks that did not exist. They must not exist when the deletion begins. */
  readonly absent: string[];
  /** The anchors of each family, by its id. */
  readonly anchors: Map<string, Anchors>;
  readonly turnFolders: string[];
  /** The record that lists a thread for its owner. */
  listing?: string | undefined;
  /** The runs to stop, and the turns in the thread's queue. Both are empty unless the target `stops`. */
  readonly unfinished: UnfinishedRun[];
  queued: readonly string[];
  /** The last claim of a thread. It must still be the last one when the deletion begins. */
  claimed?: { readonly key: string; readonly last: ClaimId | undefined };
  readonly copies: StoredCopies[];
  /** Records to write, with which copies stay for other teams that have the batch. */
  readonly leftCopies: string[];
  readonly kept: KeptData[];
  lastActive: number;
}

export function historiesOf({ families, accounts }: Inventory): number {
  return families.flatMap(({ generations }) => generations.flat()).length + accounts.length;
}

/** State that the surveys of one command share. */
export class Surveyor {
  readonly catalog: Catalog;
  /** Ids that this command has deleted, or would delete. */
  readonly gone = new Set<string>();
  private readonly parents = new Map<string, Promise<string | undefined>>();
  private otherInputs: Promise<Map<string, BatchInput>> | undefined;

  constructor(
    readonly client: BatchClient,
    readonly includesExpired: boolean,
  ) {
    this.catalog = new Catalog(client.temporal, client.cadre);
  }

  /** Returns undefined if the team has nothing with this id. Throws DeletionRefused. */
  survey(target: Target): Promise<Inventory | undefined> {
    return new Survey(this, target).run();
  }

  parentOf(run: Run): Promise<string | undefined> {
    return this.parents.getOrInsertComputed(run.runId, () => readParent(this.client.temporal, run));
  }

  isOurs({ namespace, cadre }: OwnerNote): boolean {
    return namespace === this.client.temporal.options.namespace && cadre === this.client.cadre;
  }

  /** Returns true if another team or namespace may have the batch with this root. `own`: our records in the index. */
  async isShared(root: string, stored: StoredOwner | undefined, own: readonly string[]): Promise<boolean> {
    const { artifacts } = this.client;
    if (!canDelete(artifacts)) return false;
    const notes = stored?.teams.length ? await readNotes(artifacts, stored) : [];
    if (notes.length > 0) return !notes.every((note) => this.isOurs(note));
    this.otherInputs ??= readOtherInputs(this.client, artifacts, this.catalog);
    const id = ownerOfRoot(root)?.id ?? '';
    return [...(await this.otherInputs)].some(
      ([name, input]) => !own.includes(name) && batchRoot(id, input) === root,
    );
  }
}

async function waitUntilListed(run: Run | undefined): Promise<void> {
  const age = Date.now() - (run?.endedAt ?? 0);
  if (age < LIST_DELAY) await delay(Math.min(LIST_DELAY, LIST_DELAY - age));
}

class Survey {
  private readonly client: BatchClient;
  private readonly workflowId: string;
  private readonly footprint = new Footprint();
  private readonly visited = new Set<string>();
  private readonly stored = new Map<string, StoredTask>();
  /** The runs of each child that its parent has recorded. They are ours even without a history. */
  private readonly childRuns = new Map<string, readonly string[]>();
  /** Roots of the batch, and whether another team shares each. */
  private readonly batchRoots = new Map<string, boolean>();
  private thread: ThreadParts | undefined;
  /** Present if an earlier deletion of the target was interrupted. */
  private interrupted: HoldMemo | undefined;
  private readonly found: Omit<Inventory, 'id' | 'kind' | 'families'> & {
    readonly families: ListedFamily[];
  } = {
    families: [],
    accounts: [],
    accountFolders: [],
    owners: [],
    absent: [],
    anchors: new Map(),
    turnFolders: [],
    unfinished: [],
    queued: [],
    copies: [],
    leftCopies: [],
    kept: [],
    lastActive: 0,
  };

  constructor(
    private readonly surveyor: Surveyor,
    private readonly target: Target,
  ) {
    this.client = surveyor.client;
    const { id, threadKey } = target;
    this.workflowId = threadKey === undefined ? id : threadWorkflowId(this.client.cadre, threadKey);
  }

  async run(): Promise<Inventory | undefined> {
    const { id, threadKey, stops } = this.target;
    const latest = await describeRun(this.client.temporal, this.workflowId);
    if (threadKey === undefined) await this.refuseParts(latest);
    await waitUntilListed(latest);
    const lookup = searchAll(this.surveyor);
    const top = await this.read(this.workflowId, { mayStop: stops !== undefined, lookup });
    if (top.latest !== undefined && isHold(top.latest, this.client.cadre))
      this.interrupted = await readHoldMemo(this.client.temporal, top.latest);
    await this.refuseOpenParents(top);
    const parts = threadKey === undefined ? await this.addBatch(top) : await this.addThread(top, threadKey);
    const kind = threadKey !== undefined ? 'thread' : this.batchRoots.size > 0 ? 'batch' : 'task';
    await this.add(top, parts);
    for (const child of this.interrupted?.resumedChildren ?? []) {
      // A new task may have taken the id since the child's history was removed.
      if (!this.visited.has(child) && !(await describeRun(this.client.temporal, child)))
        await this.add(await this.read(child, { mayStop: false, lookup }));
    }
    const copies = await this.addCopies();
    const hasExpiredData =
      (await this.addOwners()) ||
      this.thread?.hasEndedTurns === true ||
      this.batchRoots.size > 0 ||
      copies.some((one) => one.hasStarted);
    const hasHistory = this.found.families.some(({ generations }) => generations.flat().length > 0);
    if (!hasHistory && !this.interrupted) {
      // A task or thread that never started has only the data that a client has given it.
      if (!hasExpiredData && copies.length + this.found.turnFolders.length + this.found.anchors.size === 0)
        return undefined;
      if (hasExpiredData && !this.surveyor.includesExpired && stops === undefined)
        throw refusal(
          `Temporal has no history of ${id}. To delete its data, add --expired (\`expired\` in code)`,
        );
    }
    await this.addAccounts();
    const unowned = await findUnowned(this.client, this.footprint.artifacts, copies);
    if (unowned.length > 0) this.keep('artifacts', UNOWNED, unowned);
    return { id, kind, ...this.found };
  }

  /** Refuses workflows that can only be deleted with their owner. */
  private async refuseParts(latest: Run | undefined): Promise<void> {
    const { id } = this.target;
    const batch = parseRowId(id)?.batch;
    if (latest !== undefined && SERVICE_WORKFLOWS.includes(latest.type))
      throw refusal(`${id} is a workflow of type ${latest.type}, not a task or batch`);
    if (originalId(id) !== id)
      throw refusal(`${id} shares its data with the task that it resumes. Delete ${originalId(id)}`);
    if (isOfThread(id)) {
      if (latest === undefined || (await isInThread(this.client.artifacts, id)))
        throw refusal(`${id} is a ${isTurn(id) ? 'turn' : 'job'}. Delete its thread`);
      if (isTurn(id)) this.found.turnFolders.push(turnFolder(id));
    }
    if (batch === undefined) return;
    if (
      (await describeRun(this.client.temporal, batch)) ??
      (await new BatchIndex(this.client).recordsOf(batch))[0]
    )
      throw refusal(`${id} is a row. Delete the batch ${batch}`);
  }

  /** A parent that repeats a step would start a deleted child again. */
  private async refuseOpenParents({ id, parents }: Family): Promise<void> {
    for (const parent of parents) {
      for (let name = parent; name !== undefined;) {
        const run = await describeRun(this.client.temporal, name);
        if (run !== undefined && run.endedAt === undefined)
          throw refusal(`${name}, which started ${id}, has not ended`);
        name = run && resumeId(name);
      }
    }
  }

  private async read(id: string, lineage: Lineage, isMapped = false): Promise<ListedFamily> {
    const { temporal, cadre, artifacts } = this.client;
    const { mayStop } = lineage;
    this.visited.add(id);
    const task = { namespace: temporal.options.namespace, cadre, id };
    this.stored.set(id, canDelete(artifacts) ? await readStoredTask(artifacts, task) : NOTHING_STORED);
    const lookup = this.thread?.lookups.get(id) ?? lineage.lookup;
    const listed = await (isMapped ? this.surveyor.catalog.relatives(id) : this.listFamily(id, lookup));
    return { ...(await readFamily(temporal, cadre, id, listed, mayStop)), listed, mayStop, lookup };
  }

  /** Searches by exact ids if an index shows that the task has no forks and is not a batch. */
  private async listFamily(id: string, lookup: Lookup): Promise<Run[]> {
    const { catalog } = this.surveyor;
    const isTarget = id === this.workflowId;
    if (isTarget && this.target.threadKey !== undefined) return catalog.runsOf(id);
    if (this.entriesOf(id).some(({ kind }) => kind === 'fork')) return catalog.relatives(id);
    if (isTarget && (await this.isIndexedTask(id))) return catalog.relativesOfTask(id);
    return lookup.listRuns(id, this.thread?.completed.has(id));
  }

  /** The rows of a batch also write an index under its id. */
  private async isIndexedTask(id: string): Promise<boolean> {
    if (this.stored.get(id)?.index === undefined) return false;
    return (await new BatchIndex(this.client).recordsOf(id)).length === 0;
  }

  /** Adds a family with its `parts` (rows or turns), its forks and its children. */
  private async add(family: ListedFamily, parts: readonly string[] = []): Promise<void> {
    const runs = family.generations.flat();
    this.found.families.push(family);
    this.found.unfinished.push(...family.unfinished);
    this.footprint.add(family.footprint);
    for (const { endedAt = 0 } of runs) this.noteActivity(endedAt);
    await this.addForks(family);
    // The search of a batch comes first, because it covers those of its rows.
    const started = await family.lookup.findStartedTasks(family);
    await mapConcurrently(parts, PARTS_AT_ONCE, async (id) => this.add(await this.read(id, family)));
    const children = new Set([...family.children, ...started, ...(await this.readIndexedChildren(family))]);
    await mapConcurrently([...children], READS_AT_ONCE, (id) => this.addChild(family, id));
    if (await this.hasTurnHook(family.id)) await this.add(await this.read(turnHookId(family.id), family));
  }

  /** An activity starts the workflow of `onTurnEnd`, so no history names it. */
  private async hasTurnHook(id: string): Promise<boolean> {
    if (!isTurn(id)) return false;
    return canDelete(this.client.artifacts)
      ? this.entriesOf(id).some(({ kind }) => kind === 'turnHook')
      : (await describeRun(this.client.temporal, turnHookId(id))) !== undefined;
  }

  private async addChild(family: ListedFamily, id: string): Promise<void> {
    if (this.visited.has(id)) return;
    this.visited.add(id);
    const latest = await describeRun(this.client.temporal, id);
    if (latest !== undefined && latest.queue !== taskQueue(this.client.cadre))
      return this.keep('history', `the child belongs to the task queue "${latest.queue}"`, [id]);
    const isMapped =
      family.children.has(mapWorkflowId(id)) ||
      this.entriesOf(family.id).some((entry) => entry.kind === 'map' && entry.id === id);
    // A task that an agent has started does not end with its parent.
    const mayStop = family.mayStop && (isMapped || family.children.has(id));
    const child = await this.read(id, { ...family, mayStop }, isMapped);
    const owner = parseRowId(family.id)?.batch ?? family.id;
    if ([...child.parents].every((parent) => parent === owner))
      return this.add(child, isMapped ? await this.addBatch(child, family.unfinished.length > 0) : []);
    this.keep('history', OTHER_TASK, [id]);
  }

  /** The index of a task's id may also have the children of an expired task with that id. */
  private async readIndexedChildren({ id, children }: Family): Promise<string[]> {
    if (this.thread === undefined && !this.surveyor.includesExpired) return [];
    const entries = this.entriesOf(id).flatMap((one) =>
      one.kind === 'child' || one.kind === 'map' ? one : [],
    );
    const ids = new Set(entries.map((entry) => entry.id));
    const own = await mapConcurrently([...ids], READS_AT_ONCE, async (child) => {
      const runs = entries.flatMap((one) =>
        one.id === child && one.kind === 'child' ? (one.run ?? []) : [],
      );
      const latest = children.has(child) ? undefined : await describeRun(this.client.temporal, child);
      const isOwn =
        latest === undefined ||
        runs.includes(latest.firstRunId ?? latest.runId) ||
        (await this.surveyor.parentOf(latest)) === id;
      if (isOwn) this.childRuns.set(child, runs);
      else if (runs.length > 0) this.keep('records', OTHER_TASK, [child]);
      return isOwn ? child : [];
    });
    return own.flat();
  }

  /** A fork reads the history of its original to learn which shared steps were undone, so it cannot stay alone. */
  private async addForks(family: ListedFamily): Promise<void> {
    const { id, generations, nextResume, listed } = family;
    const { stops } = this.target;
    const firstForks = generations.map((_, depth) => forkId(id + '.resume'.repeat(depth), 1));
    const listedForks = listed
      .map((run) => run.id)
      .filter((one) => /^(\.resume)*\.fork-/.test(one.slice(id.length)))
      .map(originalId);
    const indexed = this.entriesOf(id).flatMap((entry) => (entry.kind === 'fork' ? entry.id : []));
    const forks = new Set([...firstForks, ...listedForks, ...indexed]);
    // The loop also visits the forks that it adds.
    for (const fork of forks) {
      if (this.surveyor.gone.has(fork) || this.visited.has(fork)) continue;
      const hasHistory = (await describeRun(this.client.temporal, fork)) !== undefined;
      if (hasHistory && !stops?.withForks) throw refusal(`${fork} is a fork of ${id}. Delete the fork first`);
      const mayHaveData = hasHistory || indexed.includes(fork) || listedForks.includes(fork);
      if (stops === undefined || !(mayHaveData || (await this.hasFolder(fork)))) continue;
      await this.add(await this.read(fork, family));
      forks.add(fork.replace(/\d+$/, (number) => String(Number(number) + 1)));
    }
    this.found.absent.push(nextResume, ...firstForks.filter((fork) => !this.visited.has(fork)));
  }

  private async hasFolder(id: string): Promise<boolean> {
    const { artifacts } = this.client;
    return canDelete(artifacts) && hasRecords(artifacts, idFolder(id));
  }

  private entriesOf(id: string): StoredTask['entries'] {
    return this.stored.get(id)?.entries ?? [];
  }

  /** Returns the ids of the rows that have tasks. `isStopping`: its unfinished task will undo half-done rows. */
  private async addBatch(top: ListedFamily, isStopping = false): Promise<string[]> {
    const { id } = top;
    const indexed = await new BatchIndex(this.client).recordsOf(id);
    const inputs = [...top.batches, ...indexed.map(({ input }) => input)];
    if (inputs.length === 0) return [];
    const by = id === this.workflowId ? inputs[0]?.mapped?.by : undefined;
    if (by !== undefined && (await describeRun(this.client.temporal, by)) !== undefined)
      throw refusal(`${id} is a step of the task ${by}. Delete that task`);
    const names = indexed.map(({ name }) => name);
    const tasks = new Set(
      top.listed.flatMap((run) => id + (/^\.row-\d+/.exec(run.id.slice(id.length))?.[0] ?? '')),
    );
    for (const root of new Set(inputs.map((input) => batchRoot(id, input)))) {
      const rows = await readRows(
        this.client,
        id,
        inputs.filter((input) => batchRoot(id, input) === root),
        this.footprint,
      );
      for (const task of rows.tasks) tasks.add(task);
      // The journals of an interrupted deletion may be incomplete.
      if (rows.halfDone > 0 && !this.interrupted && !isStopping)
        throw refusal(
          `${id} has ${countOf(rows.halfDone, 'half-done row')}. Finish the batch, or run \`cadre cancel ${id} --undo\``,
        );
      const stored = this.stored.get(id)?.owners.find(({ run }) => root === `${id}/${run}`);
      const isShared = await this.surveyor.isShared(root, stored, names);
      this.batchRoots.set(root, isShared);
      if (!isShared) await this.addAnchor(id, batchFolder(root));
      else this.keep('records', 'another team or namespace may have the same batch', [batchFolder(root)]);
    }
    // A comparison with a later batch writes here, which is no activity of this batch.
    const listed = new Set(inputs.map((input) => recentBatchFolder(this.client, { id, input })));
    this.anchorsOf(id).folders.unshift(...listed);
    // The index has no gaps if its last record goes first.
    this.anchorsOf(id).records.push(...names.toReversed());
    tasks.delete(id);
    return [...tasks];
  }

  /** A queued turn has no task that would show it. */
  private async checkClaims(key: string): Promise<void> {
    const { turns, last } = await new ThreadQueue(this.client, key).read();
    if (turns.length > 0 && !this.target.stops) throw refusal(`${turns[0]} has not ended`);
    this.found.queued = turns;
    this.found.claimed = { key, last };
    const turn = last?.items.at(-1)?.turn;
    const run = turn === undefined ? undefined : await describeRun(this.client.temporal, turn);
    // A task ends just after its turn.
    await waitUntilListed(run && { endedAt: Date.now(), ...run });
  }

  /** Returns the ids of the turns and jobs. */
  private async addThread(top: Family, key: string): Promise<string[]> {
    const { temporal, cadre, artifacts } = this.client;
    // An interrupted deletion may have removed the ends of turns. No turn has started under its hold.
    const isHeld = this.interrupted !== undefined && top.latest?.endedAt === undefined;
    if (!isHeld || this.target.stops) await this.checkClaims(key);
    this.thread = await readThreadParts(this.surveyor, key, top.children, this.footprint);
    const { turns, tasks, jobs } = this.thread;
    const owner = await new Transcript(artifacts, key).owner.read();
    if (turns.length > 0 || (top.latest ?? owner) !== undefined)
      await this.addAnchor(top.id, transcriptFolder(key));
    for (const turn of turns) this.found.turnFolders.push(turnFolder(turn));
    const team = { namespace: temporal.options.namespace, cadre };
    this.found.listing =
      owner === undefined ? this.interrupted?.listing : ownedThreadRecord(team, owner, key);
    await mapConcurrently(jobs, READS_AT_ONCE, async (id) =>
      waitUntilListed(await describeRun(temporal, id)),
    );
    return [...tasks];
  }

  /** Returns all copies of the target, including those that stay for other teams. */
  private async addCopies(): Promise<StoredCopies[]> {
    const { artifacts } = this.client;
    if (!canDelete(artifacts)) return [];
    const copies = await findCopies(this.client, artifacts, this.found.families);
    for (const { writtenAt } of copies) this.noteActivity(writtenAt);
    const shared = [...this.batchRoots].filter(([, isShared]) => isShared).map(([root]) => root);
    for (const root of shared)
      this.found.leftCopies.push(...copies.map(({ key }) => leftCopiesRecord(root, key)));
    if (shared.length > 0) return copies;
    for (const root of this.batchRoots.keys()) copies.push(...(await findLeftCopies(artifacts, root)));
    this.found.copies.push(...copies);
    return copies;
  }

  private anchorsOf(family: string): Anchors {
    return this.found.anchors.getOrInsert(family, { folders: [], records: [] });
  }

  private async addAnchor(family: string, folder: string): Promise<void> {
    this.anchorsOf(family).folders.push(folder);
    for await (const { writtenAt } of this.client.artifacts.listRecords?.(folder) ?? [])
      this.noteActivity(writtenAt);
  }

  /** Decides which folders are ours. Returns true if some have no history. */
  private async addOwners(): Promise<boolean> {
    const { temporal, cadre } = this.client;
    const families = new Map(this.found.families.map((family) => [family.id, family]));
    const expired = new Map<string, { readonly lacksActions: boolean }>();
    const hasExpired = await mapConcurrently([...families.values()], READS_AT_ONCE, (family) =>
      this.addStoredRoots(family, expired),
    );
    for (const [root, data] of this.footprint.owners) {
      if (!families.has(originalId(data.id))) continue;
      if (this.batchRoots.get(root) === true) {
        this.anchorsOf(data.id).records.push(
          teamNote(data, { namespace: temporal.options.namespace, cadre }),
        );
        continue;
      }
      const stored = this.stored.get(data.id);
      for (const action of stored?.actions.get(data.run) ?? []) this.footprint.addAction(data, action);
      this.found.owners.push({
        ...data,
        links: stored?.owners.find(({ run }) => run === data.run)?.links ?? [],
        isExpired: expired.has(root),
        lacksActions: expired.get(root)?.lacksActions ?? false,
      });
    }
    this.found.kept.push(...(this.thread?.earlier.report(families) ?? []));
    return hasExpired.includes(true);
  }

  /** Adds the roots of a family that only the store has, and its index. Returns true if there are such roots. */
  private async addStoredRoots(
    family: ListedFamily,
    expired: Map<string, { readonly lacksActions: boolean }>,
  ): Promise<boolean> {
    const { artifacts } = this.client;
    const { id, lookup, generations, hookFolders } = family;
    const { owners, index, entries, actions } = this.stored.get(id) ?? NOTHING_STORED;
    if (!canDelete(artifacts)) return false;
    // The ids of turns, jobs and their forks contain a hash of the team, and no other task can have them.
    const isPart = isOfThread(this.target.stops ? baseId(id) : id);
    let hasExpired = index !== undefined && generations.flat().length === 0;
    let keepsExpired = false;
    for (const stored of owners) {
      const root = `${id}/${stored.run}`;
      if (!this.footprint.owners.has(root)) {
        const isProven = isPart || this.childRuns.get(id)?.includes(stored.run) === true;
        const notes = isProven || actions.has(stored.run) ? undefined : await readNotes(artifacts, stored);
        const isOurs = !notes || (notes.length > 0 && notes.every((note) => this.surveyor.isOurs(note)));
        hasExpired ||= isOurs;
        if (!isOurs || !(isProven || this.surveyor.includesExpired)) {
          const reason = isOurs
            ? 'an earlier task with this id has expired: add --expired'
            : 'they may belong to another team or namespace';
          keepsExpired ||= isOurs;
          this.keep('records', reason, [stored.folder]);
          continue;
        }
        const data = this.footprint.addRoot(root);
        hookFolders.add(failedHooksFolder({ task: id, firstRunId: stored.run }));
        for (const action of await lookup.findActions(artifacts, id, stored))
          this.footprint.addAction(data, action);
        expired.set(root, { lacksActions: !actions.has(stored.run) && lookup.mayLackActions(id) });
      }
      this.noteActivity(stored.writtenAt);
    }
    if (index === undefined || keepsExpired) return hasExpired;
    for (const entry of entries) if (entry.kind === 'hooks') hookFolders.add(entry.folder);
    this.anchorsOf(id).folders.push(index.folder);
    return hasExpired;
  }

  private async addAccounts(): Promise<void> {
    const { temporal, cadre, artifacts } = this.client;
    const closed = new ClosedAccounts(artifacts, temporal.options.namespace, cadre);
    const roots = new Set([
      ...this.found.owners.flatMap((owner) => [...owner.roots]),
      ...this.batchRoots.keys(),
    ]);
    const { threadKey } = this.target;
    if (threadKey !== undefined) roots.add(this.workflowId);
    await mapConcurrently([...roots], READS_AT_ONCE, async (root) => {
      const account = taskAccount(root);
      // An interrupted deletion may have left only later records, which a read does not find.
      this.found.accountFolders.push(closed.folderOf(account));
      await this.addServiceRuns(budgetId(cadre, account));
    });
    if (threadKey !== undefined) await this.addServiceRuns(nextTurnWorkflowId(cadre, threadKey));
  }

  private async addServiceRuns(id: string): Promise<void> {
    const runIds = (await findRuns(this.client.temporal, id).catch(unlessNotFound)) ?? [];
    if (runIds.length === 0 && !this.interrupted) return;
    // The history of a workflow that has started again does not name its earlier runs.
    const listed = (await this.surveyor.catalog.runsOf(id)).map(({ runId }) => runId);
    for (const runId of new Set([...listed, ...runIds])) this.found.accounts.push({ id, runId });
  }

  private noteActivity(time: number): void {
    this.found.lastActive = Math.max(this.found.lastActive, time);
  }

  private keep(what: KeptData['what'], reason: string, names: readonly string[]): void {
    this.found.kept.push({ what, reason, names });
  }
}
