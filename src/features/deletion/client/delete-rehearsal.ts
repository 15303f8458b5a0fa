import type { BatchClient } from '../../batch/client/batch-index';
import { refusal } from './refusal';
import { Removal, type Stores } from './remove';
import type { Deletion } from './report';
import { Surveyor } from './survey';
import { listRuns } from '../../../client/workflow-runs';
import { taskQueue } from '../../../core/naming/names';
import { AnswerStore } from '../../rehearsal/client/answer-store';
import { RehearsalRecords, makePrivateClient } from '../../rehearsal/client/rehearsal-records';
import { isRunning, stopWorkflows } from '../../rehearsal/client/stop-workflows';

/** Returns the report of a deletion that has not run. Throws DeletionRefused. */
export async function previewRehearsalDeletion(client: BatchClient, id: string): Promise<Deletion> {
  if (await isRunning(client, id)) throw refusal(`${id} has not ended`);
  return { id, kind: 'batch', histories: (await listRuns(client.temporal, taskQueue(id))).length, kept: [] };
}

/** Deletes a rehearsal with its batch and its answers. Can be repeated. Throws DeletionRefused. */
export async function deleteRehearsal(
  client: BatchClient,
  id: string,
  { streams }: Stores,
): Promise<Deletion> {
  const preview = await previewRehearsalDeletion(client, id);
  const records = new RehearsalRecords(client);
  const own = makePrivateClient(client, id);
  await stopWorkflows(client, id);
  const plan = await records.readPlan(id);
  const answers = plan ? await new AnswerStore(client, plan).removeAll() : 0;
  const inventory = await new Surveyor(own, true).survey({ id });
  const batch = inventory ? await new Removal(own, inventory, { streams, ledger: undefined }).run() : preview;
  const removed = answers + (batch.removed?.records ?? 0) + (await records.remove(id));
  return { ...batch, kind: 'batch', removed: { records: removed, effects: 0 } };
}
