/** Finds the runs, children and actions of a family that its histories do not name. */
import { readClock } from '../../../client/clock';
import type { Run } from '../../../client/workflow-runs';
import { SERVICE_WORKFLOWS } from '../../../core/naming/names';
import { parseRowId } from '../../../core/task/rows';
import type { DeletingStore } from '../../../storage/owner-folder';
import { mapConcurrently } from '../../../util/map-concurrently';
import type { BatchClient } from '../../batch/client/batch-index';
import type { Catalog } from './catalog';
import { findEarlierActions } from './earlier-records/earlier-actions';
import type { Family } from './read-family';
import type { StoredOwner } from './stored-owners';
import { isStartedTask } from './task-kinds';

/** Time in ms after the end of a task during which a late attempt may still start a child. */
const LATE_START = 60_000;
const READS_AT_ONCE = 8;

export interface Lookup {
  /** Returns the runs of `id` and of its rows, resumes and forks. `hasCompleted`: it needs no resume. */
  listRuns(id: string, hasCompleted?: boolean): Promise<Run[]>;
  /** Returns the tasks that agents started with `parent`, if the index may lack them. */
  findStartedTasks(family: Family): Promise<string[]>;
  /** Returns the actions of an expired run that the index may lack. */
  findActions(store: DeletingStore, id: string, owner: StoredOwner): Promise<string[]>;
  /** Returns true if an expired run of `id` without actions in the index must be reported as incomplete. */
  mayLackActions(id: string): boolean;
}

/** The clients and caches that the lookups of one command share. */
export interface LookupSources {
  readonly client: BatchClient;
  readonly catalog: Catalog;
  parentOf(run: Run): Promise<string | undefined>;
}

/** The lookup for turns and jobs. Their index has all children and actions, so nothing is left to search for. */
export function trustIndex(catalog: Catalog): Lookup {
  return {
    listRuns: (id, hasCompleted) => catalog.relativesOfTask(id, hasCompleted),
    findStartedTasks: async () => [],
    findActions: async () => [],
    mayLackActions: () => false,
  };
}

/** The lookup for tasks and batches, whose index may be incomplete. It searches the server and the recorded calls. */
export function searchAll(sources: LookupSources): Lookup {
  return {
    listRuns: (id) => sources.catalog.relatives(id),
    findStartedTasks: (family) => searchStartedTasks(sources, family),
    findActions: findEarlierActions,
    mayLackActions: () => true,
  };
}

async function searchStartedTasks(sources: LookupSources, { id, generations }: Family): Promise<string[]> {
  const runs = generations.flat().filter(({ type }) => !SERVICE_WORKFLOWS.includes(type));
  if (runs.length === 0) return [];
  const from = runs.reduce((time, { startedAt }) => Math.min(time, startedAt), Infinity);
  const now = await readClock(sources.client.temporal);
  const to = runs.reduce((time, { endedAt = now }) => Math.max(time, endedAt), 0) + LATE_START;
  const others = (await sources.catalog.startedBetween(from, to)).filter(
    (run) => isStartedTask(run) && run.id !== id,
  );
  const parents = await mapConcurrently(others, READS_AT_ONCE, (run) => sources.parentOf(run));
  const owner = parseRowId(id)?.batch ?? id;
  return others.filter((_, index) => parents[index] === owner).map((run) => run.id);
}
