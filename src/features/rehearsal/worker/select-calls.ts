/** Lists the recorded model calls that a rehearsal sends again. */
import { type SelectionSource, selectTasks } from '../../../client/listing/select-tasks';
import { failureInfo } from '../../../core/errors/failure-info';
import { CadreError, inputInvalid } from '../../../core/errors/failures';
import { BATCH_WORKFLOW, taskQueue } from '../../../core/naming/names';
import { parseRowId, rowTaskId } from '../../../core/task/rows';
import { fixSelection } from '../../../core/task/selection';
import { ownerFolder, ownerOfRoot } from '../../../storage/owner-folder';
import { mapConcurrently } from '../../../util/map-concurrently';
import type { BatchClient } from '../../batch/client/batch-index';
import { inputOfRun } from '../../batch/client/batch-workflow';
import { RowOrder } from '../../batch/client/row-order';
import { readRanges } from '../../batch/storage/stored-range';
import { describeRun } from '../../../client/workflow-runs';
import type { CallRecords } from '../call/call-records';
import type { RecordedCall } from '../call/types';
import { READS_AT_ONCE } from '../client/answer-store';
import type { PlannedCall, RehearsalPlan } from '../client/rehearsal-records';
import { type GivenOptions, pickSelection } from './check-options';
import { readClock } from '../../../client/clock';

interface Source {
  readonly id: string;
  readonly kind: string;
  readonly startedAt: number;
  readonly caller?: string;
  /** Present if it is unknown whether the task matches. */
  readonly unreadable?: unknown;
}

const CALLS_MAXIMUM = 50_000;

/** Throws InputInvalid, InputTooLarge, TaskNotFound. */
export async function selectCalls(
  client: BatchClient & SelectionSource,
  records: CallRecords,
  options: GivenOptions,
): Promise<Pick<RehearsalPlan, 'calls' | 'unreadable'>> {
  const { agent, only, baseline, signal } = options;
  const sources = await listSources(client, options);
  const unreadable = sources.filter((one) => one.unreadable).map(({ id }) => id);
  const readable = sources.filter((one) => !one.unreadable);
  const noteUnreadable = (id: string, error: unknown): never[] => {
    if (id === only?.id || failureInfo(error).type === 'ServerUnreachable') throw error;
    unreadable.push(id);
    return [];
  };
  const ids = await mapConcurrently(readable, READS_AT_ONCE, async ({ id, kind }) =>
    kind === 'batch' ? listRows(client, id).catch((error: unknown) => noteUnreadable(id, error)) : [id],
  );
  let count = 0;
  const lists = await mapConcurrently([...new Set(ids.flat())], READS_AT_ONCE, async (id) => {
    signal?.throwIfAborted();
    const all = await records.list(id).catch((error: unknown) => noteUnreadable(id, error));
    const own = all.filter((call) => agent === undefined || call.agent === agent);
    count += own.length;
    if (count <= CALLS_MAXIMUM) return own;
    throw new CadreError(
      'InputTooLarge',
      `The selection has more than ${CALLS_MAXIMUM} model calls. Narrow it, for example with --since`,
    );
  });
  const byKey = new Map<string, RecordedCall>();
  for (const call of lists.flat()) if (!byKey.has(call.key)) byKey.set(call.key, call);
  const chosen = narrow([...byKey.values()], only);
  const agents = new Set(chosen.map((call) => call.agent));
  if (options.instructions !== undefined && agents.size > 1)
    throw new CadreError(
      'InputInvalid',
      `Instructions apply to one agent. Choose it with --agent: ${[...agents].join(', ')}`,
    );
  const calls = chosen.map(planCall).flatMap((call) => (baseline ? [call, { ...call, baseline }] : [call]));
  return { calls, unreadable };
}

function planCall({ ref, root }: RecordedCall): PlannedCall {
  const owner = ownerOfRoot(root);
  if (owner === undefined) throw inputInvalid(`the root of ${ref.task}`, 'that of a task or a row', root);
  return { ref, folder: ownerFolder(owner) };
}

function narrow(calls: RecordedCall[], only: GivenOptions['only']): RecordedCall[] {
  if (only?.step === undefined) return calls;
  const ofStep = calls.filter(({ ref }) => ref.step === only.step);
  if (ofStep.length === 0) {
    const steps = [...new Set(calls.map(({ ref }) => ref.step))].slice(0, 20).join(', ');
    throw inputInvalid('the step', `one with model calls (${steps || 'there is none'})`, only.step);
  }
  const chosen = ofStep.filter(({ ref }) => only.call === undefined || ref.call === only.call);
  if (chosen.length > 0) return chosen;
  throw inputInvalid('the call', `a number from 1 to ${ofStep.at(-1)?.ref.call}`, only.call);
}

/** Returns the selected tasks and the batches of their maps, oldest first. */
async function listSources(client: BatchClient & SelectionSource, options: GivenOptions): Promise<Source[]> {
  const { only, task } = options;
  const select = async (selection: Parameters<typeof selectTasks>[2]): Promise<Source[]> => {
    const found = [];
    for await (const one of selectTasks(client, client.cadre, selection)) {
      options.signal?.throwIfAborted();
      found.push(one);
    }
    return found.sort((a, b) => a.startedAt - b.startedAt);
  };
  const sources = only
    ? [await findSource(client, only.id)]
    : await select(fixSelection(pickSelection(options), await readClock(client.temporal)));
  const since = sources[0]?.startedAt;
  // The batch of a map has another name and id. All other fields select it directly.
  if (since === undefined || (only ?? task) === undefined || only?.step !== undefined) return sources;
  const byId = new Map(sources.map((one) => [one.id, one]));
  for (const one of await select({ since })) if (byId.has(one.caller ?? '')) byId.set(one.id, one);
  return [...byId.values()];
}

async function findSource({ temporal, cadre }: BatchClient, id: string): Promise<Source> {
  const run = await describeRun(temporal, parseRowId(id)?.batch ?? id);
  if (run?.queue !== taskQueue(cadre))
    throw new CadreError('TaskNotFound', `The team "${cadre}" has no task, turn, batch or row "${id}"`);
  return {
    id,
    kind: run.id === id && run.type === BATCH_WORKFLOW ? 'batch' : 'task',
    startedAt: run.startedAt,
  };
}

async function listRows({ temporal, artifacts }: BatchClient, id: string): Promise<string[]> {
  const input = await inputOfRun(temporal, id);
  if (input === undefined) throw new CadreError('TaskNotFound', `There is no batch "${id}"`);
  const { numbers } = await RowOrder.read(artifacts, input, await readRanges(artifacts, input));
  return Array.from({ length: input.rowCount }, (_, index) => rowTaskId(id, numbers?.[index] ?? index + 1));
}
