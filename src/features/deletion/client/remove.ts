/**
 * Removes what a survey has found.
 *
 * 1. Data is removed before the history or record that leads to it, so an interrupted deletion can be repeated.
 * 2. Histories are removed by run id, so a new task with the same id is never affected.
 * 3. The hold ends only when the server has removed all other histories.
 * 4. A thread stays in the list of its owner until nothing else is left but the hold.
 */
import { setTimeout as delay } from 'node:timers/promises';
import type { Client } from '@temporalio/client';
import { CadreError } from '../../../core/errors/failures';
import type { EffectLedger } from '../../../storage/ledger/effect-ledger';
import {
  type DeletingStore,
  canDelete,
  ownerFolder,
  teamNote,
  hasRecords,
} from '../../../storage/owner-folder';
import { toRecord } from '../../../storage/records/record-list';
import { StepInbox, nameSaidIdRecord } from '../../../storage/step-inbox';
import { RecordStreamStore } from '../../../storage/streams/record-stream-store';
import { streamName } from '../../../storage/streams/stream-name';
import { STREAMS_FOLDER, type StreamStore } from '../../../storage/streams/stream-store';
import { StoredUndos } from '../../undo/client/selection/stored-undos';
import type { BatchClient } from '../../batch/client/batch-index';
import { unlessNotFound } from '../../../client/connection/grpc-status';
import { mapConcurrently } from '../../../util/map-concurrently';
import { type Run, describeRun } from '../../../client/workflow-runs';
import { findNewWork, holdTarget, markTarget } from './hold-target';
import type { Family } from './read-family';
import { refusal } from './refusal';
import type { Deletion, KeptData } from './report';
import { type Inventory, type OwnedData, historiesOf } from './survey';
import { flatCallsFolder } from '../../../storage/calls/call-places';
import { announcementOf, deletionMarkOf } from '../../../storage/thread/owner-index';
import { removeOwnedCopies } from './stored-copies';
import { UNOWNED, findRemaining } from './survey-copies';

const AT_ONCE = 16;
/** Number of removals between two checks of the hold. */
const PER_CHECK = 128;
/** Time in ms that the server gets to remove a history. It may need a minute for a workflow that has just ended. */
const REMOVAL_TIME_LIMIT = 5 * 60_000;

type Execution = Pick<Run, 'id' | 'runId'>;

export interface Stores {
  /** Undefined if no ledger exists. */
  readonly ledger: EffectLedger | undefined;
  readonly streams: StreamStore;
}

/** Returns the report of a deletion that has not run. */
export function describeDeletion(
  client: BatchClient,
  inventory: Inventory,
  { ledger, streams }: Stores,
): Deletion {
  const { id, kind, owners, anchors, turnFolders, accountFolders, families } = inventory;
  const kept: KeptData[] = [...inventory.kept];
  const keep = (what: KeptData['what'], reason: string, names: readonly string[]): void => {
    if (names.length > 0) kept.push({ what, reason, names });
  };
  const keysOf = (test: (owner: OwnedData) => boolean): string[] =>
    owners.filter(test).map((one) => `${one.id}/${one.run}/`);
  if (!canDelete(client.artifacts)) {
    const flat = owners.flatMap(({ actions }) =>
      [...actions].flatMap(([action, agents]) => [...agents].map((agent) => flatCallsFolder(action, agent))),
    );
    const names = [
      ...owners.map(ownerFolder),
      ...[...anchors.values()].flatMap(({ folders, records }) => [...folders, ...records]),
      ...turnFolders,
      ...accountFolders,
      ...flat,
      ...(streams instanceof RecordStreamStore ? streamsOf(client, inventory) : []).map(
        (name) => `${STREAMS_FOLDER}/${name}`,
      ),
    ];
    keep('records', 'the artifact store lacks `listRecords`, `removeRecords` or `removeRecord`', names);
  }
  if (streams.remove === undefined)
    keep(
      'stream',
      'the stream store lacks `remove`',
      families.map((one) => one.id),
    );
  if (ledger !== undefined) {
    keep(
      'effects',
      'only the expired history names their steps',
      keysOf((one) => one.lacksActions),
    );
    if (ledger.erase === undefined)
      keep(
        'effects',
        'the ledger lacks `erase`',
        keysOf((one) => !one.lacksActions),
      );
  }
  return { id, kind, histories: historiesOf(inventory), kept };
}

function streamsOf({ temporal }: BatchClient, { families }: Inventory): string[] {
  return families.flatMap(({ id, generations }) =>
    generations.map((_, depth) => streamName(temporal.options.namespace, id + '.resume'.repeat(depth))),
  );
}

export class Removal {
  private readonly temporal: Client;
  private readonly tombstones: Set<string>;
  private readonly requested: Execution[] = [];
  private hold: Run | undefined;
  private records = 0;
  private effects = 0;

  constructor(
    private readonly client: BatchClient,
    private readonly inventory: Inventory,
    private readonly stores: Stores,
    private readonly undos: StoredUndos = new StoredUndos(client),
  ) {
    this.temporal = client.temporal;
    this.tombstones = new Set(inventory.owners.flatMap(({ undone }) => [...undone]));
  }

  /**
   * Throws DeletionRefused before anything is removed, or the error of a store or the server. `held`: the hold, if the
   * caller has taken it, and has checked that the inventory is complete.
   */
  async run(held?: Run): Promise<Deletion> {
    const { artifacts } = this.client;
    const { families, accounts, accountFolders, listing } = this.inventory;
    const hold = (this.hold = held ?? (await this.begin()));
    await this.each(accounts, (run) => this.requestRemoval(run));
    await this.eraseEffects();
    await this.undos.erase(families.map(({ id }) => id));
    await this.removeStreams();
    if (canDelete(artifacts)) {
      await this.removeFolders(artifacts, accountFolders);
      await this.removeData(artifacts);
    }
    for (const family of families.toReversed()) {
      if (canDelete(artifacts)) await this.removeAnchors(artifacts, family);
      await this.removeHistories(family);
    }
    await this.awaitRemovals();
    if (canDelete(artifacts)) {
      // An account may have closed while the server was removing it.
      await this.removeFolders(artifacts, accountFolders);
      if (listing !== undefined) await this.removeListing(artifacts, listing);
    }
    await this.release(hold);
    const report = describeDeletion(this.client, this.inventory, this.stores);
    const names = [...this.tombstones];
    const reason = 'they stop late attempts from repeating an effect';
    const remaining = await findRemaining(this.client, this.inventory.copies);
    const kept = [
      ...report.kept,
      ...(remaining.length === 0 ? [] : [{ what: 'artifacts', reason: UNOWNED, names: remaining } as const]),
      ...(names.length === 0 ? [] : [{ what: 'tombstones', reason, names } as const]),
    ];
    return { ...report, removed: { records: this.records, effects: this.effects }, kept };
  }

  /** Takes the hold, unless a task has started since the survey. */
  private async begin(): Promise<Run> {
    const { client, inventory } = this;
    const before = await findNewWork(client, inventory);
    if (before !== undefined) throw refusal(before);
    const hold = await holdTarget(client, inventory);
    if (hold === undefined) throw refusal(`${inventory.id} has started again`);
    const after = await findNewWork(client, inventory);
    if (after === undefined) return markTarget(client, inventory).then(() => hold);
    if (hold.runId !== inventory.families[0]?.latest?.runId) await this.release(hold);
    throw refusal(after);
  }

  private async removeListing(store: DeletingStore, listing: string): Promise<void> {
    for (const name of [announcementOf(listing), deletionMarkOf(listing), listing])
      await this.each([name], () => store.removeRecord(name));
    // A concurrent deletion may have written the mark again while the listing existed.
    await store.removeRecord(deletionMarkOf(listing));
  }

  private async release(hold: Run): Promise<void> {
    await this.requestRemoval(hold);
    await this.awaitRemovals();
  }

  private async eraseEffects(): Promise<void> {
    const { ledger } = this.stores;
    if (ledger?.erase === undefined) return;
    const actions = this.inventory.owners.flatMap((owner) => [...owner.actions.keys()]);
    await this.each(actions, async (action) => {
      const erased = (await ledger.erase?.(action)) ?? 0;
      this.effects += erased;
      if (erased > 0) this.tombstones.add(action);
    });
  }

  private async removeStreams(): Promise<void> {
    await this.each(streamsOf(this.client, this.inventory), async (name) =>
      this.stores.streams.remove?.(name),
    );
  }

  private async removeData(store: DeletingStore): Promise<void> {
    const { owners, families, turnFolders, copies, leftCopies } = this.inventory;
    await this.each(leftCopies, (name) => store.record(name, new Uint8Array()));
    await this.each(copies, async (owned) => {
      const removed = await removeOwnedCopies(store, owned);
      this.records += removed;
    });
    await this.each(
      owners.flatMap(({ stepRoots }) => [...stepRoots]),
      async ([action, root]) => {
        const inbox = new StepInbox(store, action);
        const texts = await inbox.texts.read();
        for (const { id } of texts) await store.removeRecord(nameSaidIdRecord(root, id));
        if (texts.length === 0) return;
        // A read of the list ends at the first missing text.
        for (let number = texts.length; number > 1; number -= 1)
          await this.removeRecord(store, `${inbox.folder}/texts/${number}`);
        await this.removeIndexLast(store, inbox.folder, 'texts');
      },
    );
    await this.each(
      owners.flatMap(({ links }) => links),
      (name) => (/^steering\/\w+$/.test(name) ? this.removeFolder(store, name) : store.removeRecord(name)),
    );
    const flat = owners.flatMap(({ actions }) =>
      [...actions].flatMap(([action, agents]) => [...agents].map((agent) => flatCallsFolder(action, agent))),
    );
    const hooks = families.flatMap(({ hookFolders }) => [...hookFolders]);
    await this.removeFolders(store, [
      ...((await hasRecords(store, 'calls')) ? flat : []),
      ...hooks,
      ...turnFolders,
    ]);
    await this.each(
      owners.filter(({ run }) => run !== ''),
      async (owner) => {
        const note = { namespace: this.temporal.options.namespace, cadre: this.client.cadre, id: owner.id };
        if (!owner.isExpired) return this.removeFolder(store, ownerFolder(owner));
        if (!(await hasRecords(store, ownerFolder(owner)))) return;
        // Without a history, only the note shows that the rest of the folder is ours.
        await store.record(teamNote(owner, note), toRecord(note));
        await this.removeIndexLast(store, ownerFolder(owner), 'teams');
      },
    );
  }

  private async removeAnchors(store: DeletingStore, { id }: Family): Promise<void> {
    const { folders = [], records = [] } = this.inventory.anchors.get(id) ?? {};
    await this.removeFolders(store, folders);
    for (const name of records) await this.removeRecord(store, name);
  }

  /** Removes a folder, and its subfolder `index` last. A store removes the records of a folder in any order. */
  private async removeIndexLast(store: DeletingStore, folder: string, index: string): Promise<void> {
    const parts = new Set<string>();
    for await (const { name } of store.listRecords(folder))
      parts.add(/^[a-z0-9][a-z0-9._-]*(?:\/|$)/.exec(name.slice(folder.length + 1))?.[0] ?? '');
    for (const part of parts) {
      if (part === '' || part === `${index}/`) continue;
      if (part.endsWith('/')) await this.removeFolder(store, `${folder}/${part.slice(0, -1)}`);
      else await this.removeRecord(store, `${folder}/${part}`);
    }
    await this.removeFolder(store, folder);
  }

  private async removeRecord(store: DeletingStore, name: string): Promise<void> {
    await store.removeRecord(name);
    this.records += 1;
  }

  private removeFolders(store: DeletingStore, folders: readonly string[]): Promise<void> {
    return this.each(folders, (folder) => this.removeFolder(store, folder));
  }

  private async removeFolder(store: DeletingStore, folder: string): Promise<void> {
    const removed = await store.removeRecords(folder);
    this.records += removed;
  }

  /** Removes a task before its resume. Otherwise, a sweep could resume it again. */
  private async removeHistories({ generations }: Family): Promise<void> {
    for (const [depth, runs] of generations.entries()) {
      if (depth > 0) await this.awaitRemovals();
      await mapConcurrently(runs, AT_ONCE, (run) => this.requestRemoval(run));
    }
  }

  private async requestRemoval(run: Execution): Promise<void> {
    const workflowExecution = { workflowId: run.id, runId: run.runId };
    const request = { namespace: this.temporal.options.namespace, workflowExecution };
    await this.temporal.workflowService.deleteWorkflowExecution(request).catch(unlessNotFound);
    this.requested.push(run);
  }

  private async awaitRemovals(): Promise<void> {
    const deadline = performance.now() + REMOVAL_TIME_LIMIT;
    await mapConcurrently(this.requested.splice(0), AT_ONCE, async ({ id, runId }) => {
      for (let pause = 20; await describeRun(this.temporal, id, runId); pause = Math.min(2 * pause, 1000)) {
        if (performance.now() > deadline)
          throw new CadreError('DeletionUnfinished', `Temporal has not yet removed the history of ${id}`);
        await delay(pause);
      }
    });
  }

  /** Stops if another deletion has finished first, because the id may then have new data. */
  private async each<Item>(items: readonly Item[], work: (item: Item) => Promise<unknown>): Promise<void> {
    for (let from = 0; from < items.length; from += PER_CHECK) {
      const hold = this.hold && (await describeRun(this.temporal, this.hold.id, this.hold.runId));
      if (hold === undefined || hold.endedAt !== undefined)
        throw new CadreError(
          'DeletionUnfinished',
          `Another client has ended the deletion of ${this.inventory.id}`,
        );
      await mapConcurrently(items.slice(from, from + PER_CHECK), AT_ONCE, work);
    }
  }
}
