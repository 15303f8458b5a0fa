/** Lists the batches in which the judges of an evaluation have run. */
import { batchFolder, batchRoot } from '../../batch/core/batch';
import type { ArtifactStore } from '../../../storage/artifact-store';
import { RecordList } from '../../../storage/records/record-list';
import { type BatchClient, BatchIndex } from '../../batch/client/batch-index';

/** An id is added before its batch starts. */
export function judgeList(artifacts: ArtifactStore, root: string): RecordList<string> {
  return new RecordList(artifacts, `${batchFolder(root)}/evaluation/judges`);
}

export async function judgeBatches(client: BatchClient, id: string): Promise<readonly string[]> {
  const index = new BatchIndex(client);
  // The server does not describe a batch whose id an interrupted deletion holds.
  const batch = (await index.byId(id)) ?? (await index.recordsOf(id)).at(-1);
  return batch === undefined ? [] : judgeList(client.artifacts, batchRoot(id, batch.input)).read();
}
