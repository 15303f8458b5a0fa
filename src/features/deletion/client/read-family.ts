/** Reads a family: all runs of one workflow id, and of the tasks that resumed it. */
import type { Client } from '@temporalio/client';
import type { BatchInput } from '../../batch/core/batch';
import type { HistoryFact } from '../../../core/event-log/history-facts';
import { isRecord } from '../../../core/values/json';
import {
  BATCH_WORKFLOW,
  SERVICE_WORKFLOWS,
  THREAD_WORKFLOW,
  isRepeatedUndoOf,
  resumeId,
  taskQueue,
  MAP_WORKFLOW,
} from '../../../core/naming/names';
import type { TaskEvent } from '../../../core/event-log/event';
import { TaskProjection } from '../../../core/event-log/projection';
import type { TaskState } from '../../../core/event-log/state';
import { needsResume } from '../../../core/saga/saga-resume';
import { makeRoot } from '../../../core/event-log/start-events';
import type { ThreadStart } from '../../../core/thread/turn';
import { failedHooksFolder } from '../../../storage/failed-hooks';
import { decodingError } from '../../../client/extensions/unreadable-payload';
import { unlessNotFound } from '../../../client/connection/grpc-status';
import { type HistoryEvent, factsOf } from '../../../client/event-log/history-decoder';
import { readRun } from '../../../client/event-log/history-reader';
import { SerializationContexts } from '../../../client/event-log/serialization-contexts';
import { TemporalLocks } from '../../../client/saga/locks';
import { type Run, describeRun } from '../../../client/workflow-runs';
import { Footprint } from './footprint';
import { isHold } from '../../../client/deletion-hold';
import { refusal } from './refusal';
import { owningId } from '../../../storage/copies/copies';
import { batchOfMapWorkflow } from '../../../core/delegation/map';

/** A run that is open, or was terminated and needs a resume. */
export interface UnfinishedRun extends Run {
  readonly state: TaskState;
}

export interface Family {
  readonly id: string;
  /** The runs of `id` and of its repeated undos, then those of `id.resume`, and so on. */
  readonly generations: Run[][];
  /** The id that the next resume would have. */
  nextResume: string;
  /** The latest run of `id`, which may be a hold. */
  readonly latest: Run | undefined;
  /** The parent of each execution of `id`. Undefined for an execution without one. */
  readonly parents: Set<string | undefined>;
  /** Ids of child workflows, and of the turns that a thread has queued. */
  readonly children: Set<string>;
  readonly batches: BatchInput[];
  readonly hookFolders: Set<string>;
  readonly footprint: Footprint;
  readonly unfinished: UnfinishedRun[];
}

/**
 * `listed`: the runs in the server's list whose ids start with `id`. Throws decoding errors and DeletionRefused, but for
 * an unfinished run only without `mayStop`.
 */
export async function readFamily(
  client: Client,
  cadre: string,
  id: string,
  listed: readonly Run[],
  mayStop: boolean,
): Promise<Family> {
  const family: Family = {
    id,
    generations: [],
    nextResume: id,
    latest: await describeRun(client, id),
    parents: new Set(),
    children: new Set(),
    batches: [],
    hookFolders: new Set(),
    footprint: new Footprint(),
    unfinished: [],
  };
  let cutOff: UnfinishedRun | undefined;
  for (let name = id; ; name = resumeId(name)) {
    const latest = name === id ? family.latest : await describeRun(client, name);
    const runs = new Map(listed.filter((run) => run.id === name).map((run) => [run.runId, run]));
    if (latest !== undefined && !isHold(latest, cadre)) {
      if (latest.queue !== taskQueue(cadre))
        throw refusal(`${name} belongs to the task queue "${latest.queue}"`);
      if (latest.endedAt === undefined && !mayStop) throw refusal(`${name} has not ended`);
      runs.set(latest.runId, latest);
    }
    family.nextResume = name;
    const hasLater = listed.some((run) => run.id.startsWith(resumeId(name)));
    if (name !== id && runs.size === 0 && !hasLater) break;
    const read: Run[] = [];
    const isOpen = latest !== undefined && latest.endedAt === undefined && !isHold(latest, cadre);
    // The loop also visits the earlier runs that it adds.
    for (const run of runs.values()) {
      const found = await addRun(client, cadre, family, run, isOpen).catch(unlessNotFound);
      if (found === undefined) continue;
      read.push(run);
      if (run === latest) {
        const { state } = found;
        cutOff = found.needsResume ? { ...run, state } : undefined;
        if (run.endedAt === undefined) family.unfinished.push({ ...run, state });
      }
      if (found.before && !runs.has(found.before)) runs.set(found.before, { ...run, runId: found.before });
    }
    family.generations.push(read);
  }
  await addRepeatedUndos(client, cadre, family, listed, mayStop);
  if (cutOff !== undefined && !mayStop)
    throw refusal(
      `${cutOff.id} was terminated and has steps to undo or a key to release. Run \`cadre saga resume ${cutOff.id}\` first`,
    );
  if (cutOff !== undefined) family.unfinished.push(cutOff);
  return family;
}

/** Throws DeletionRefused for one that has not ended, unless `mayStop`. */
async function addRepeatedUndos(
  client: Client,
  cadre: string,
  family: Family,
  listed: readonly Run[],
  mayStop: boolean,
): Promise<void> {
  for (const { id } of listed.filter((run) => isRepeatedUndoOf(run.id, family.id))) {
    const run = await describeRun(client, id);
    if (run === undefined) continue;
    const isOpen = run.endedAt === undefined;
    if (isOpen && !mayStop) throw refusal(`${id} has not ended`);
    const found = await addRun(client, cadre, family, run, isOpen).catch(unlessNotFound);
    if (found === undefined) continue;
    family.generations[0]?.push(run);
    if (isOpen) family.unfinished.push({ ...run, state: found.state });
  }
}

async function addRun(
  client: Client,
  cadre: string,
  family: Family,
  { id, runId, type }: Run,
  isOpen: boolean,
): Promise<{
  readonly before: string | undefined;
  readonly needsResume: boolean;
  readonly state: TaskState;
}> {
  const hasSteps = type !== BATCH_WORKFLOW && !SERVICE_WORKFLOWS.includes(type);
  const execution = { workflowId: id, runId };
  const contexts = new SerializationContexts(client.options.namespace, id);
  const projection = new TaskProjection();
  const events: TaskEvent[] = [];
  let before: string | undefined;
  for await (const event of readRun(client, execution)) {
    for (const child of childrenOf(event, type)) family.children.add(child);
    for (const fact of await factsOf(client.options.loadedDataConverter, event, { ...execution, contexts })) {
      family.footprint.addArtifacts(fact);
      if (hasSteps) events.push(...projection.next(fact));
      if (type === THREAD_WORKFLOW) for (const turn of turnsOf(fact)) family.children.add(turn);
      if (fact.kind !== 'workflowStarted') continue;
      before = fact.continuedFrom;
      if (!before && id === family.id) family.parents.add(parentOf(event, fact));
      if (type === BATCH_WORKFLOW) family.batches.push(fact.input as BatchInput);
      if (hasSteps) family.footprint.addRoot(makeRoot(fact));
      if (!SERVICE_WORKFLOWS.includes(type))
        family.hookFolders.add(failedHooksFolder({ task: id, firstRunId: fact.firstRunId }));
    }
  }
  const state = family.footprint.addEvents(events);
  const isTerminated = events.some((event) => event.type === 'taskTerminated');
  const key = state.options?.lock;
  const lock = key === undefined ? undefined : await new TemporalLocks(client, cadre).holderOf(key);
  // A lock stays held for good if the history of its holder is gone.
  if (lock?.holder.root === state.root && !isTerminated && !isOpen)
    throw refusal(`${id} still holds the lock "${key}". Run \`cadre saga sweep\` first`);
  return { before, needsResume: isTerminated && needsResume(state), state };
}

/** The batch of a map counts as a child of the task, because the workflow between them may have expired. */
function childrenOf(event: HistoryEvent, parentType: string): string[] {
  const { workflowExecution, workflowType } = event.childWorkflowExecutionStartedEventAttributes ?? {};
  const id = workflowExecution?.workflowId;
  if (!id || parentType === MAP_WORKFLOW) return [];
  return workflowType?.name === MAP_WORKFLOW ? [id, batchOfMapWorkflow(id)] : [id];
}

/** Returns the id of the task that started a run. Returns the batch for a row. */
export async function readParent(client: Client, { id, runId }: Run): Promise<string | undefined> {
  const execution = { workflowId: id, runId };
  const event = await firstEvent(client, execution).catch(unlessNotFound);
  if (event === undefined) return undefined;
  const { namespace, loadedDataConverter } = client.options;
  const contexts = new SerializationContexts(namespace, id);
  const [fact] = await factsOf(loadedDataConverter, event, { ...execution, contexts }).catch(
    (error: unknown) => {
      const cause = decodingError(error);
      throw cause
        ? refusal(`${id} may be a child task, and its input is unreadable. ${cause.message}`)
        : error;
    },
  );
  return fact?.kind === 'workflowStarted' ? parentOf(event, fact) : undefined;
}

async function firstEvent(
  client: Client,
  execution: { workflowId: string; runId: string },
): Promise<HistoryEvent | undefined> {
  // `readRun` retrieves payloads from external storage, but reads a whole page.
  if (client.options.loadedDataConverter.externalStorage)
    for await (const event of readRun(client, execution)) return event;
  const request = { namespace: client.options.namespace, execution, maximumPageSize: 1 };
  return (await client.workflowService.getWorkflowExecutionHistory(request)).history?.events?.[0];
}

function parentOf(event: HistoryEvent, fact: HistoryFact & { kind: 'workflowStarted' }): string | undefined {
  if (fact.workflowType === BATCH_WORKFLOW) return (fact.input as BatchInput).mapped?.by;
  const given = fact.settings?.parent ?? (isRecord(fact.input) ? fact.input['parent'] : undefined);
  const named = isRecord(given) && Array.isArray(given['lines']) ? given['task'] : undefined;
  const id = event.workflowExecutionStartedEventAttributes?.parentWorkflowExecution?.workflowId ?? named;
  return typeof id === 'string' ? owningId(id) : undefined;
}

function turnsOf(fact: HistoryFact): string[] {
  if (fact.kind === 'workflowStarted') return (fact.input as ThreadStart).queue.map(({ turn }) => turn);
  return fact.kind === 'updateAccepted' ? (fact.input as ThreadStart['queue']).map(({ turn }) => turn) : [];
}
