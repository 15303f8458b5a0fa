/** Lists the batches in which the judges of an evaluation have run. */
import { batchFolder, batchRoot } from '../../batch/core/batch';
import type { ArtifactStore } from '../../../storage/artifact-store';
import { RecordList } from '../../../storage/record-list';
import { type BatchClient, BatchIndex } from '../../batch/client/batch-index';

/** An id is added before its batch starts. */
export function judgeList(artifacts: ArtifactStore, root: string): RecordList<string> {
  return new RecordList(artifacts, `${batchFolder(root)}/evaluation/judges`);
}

export async function judgeBatches(client: BatchClient, id: string): Promise<readonly string[]> {
  const batch = await new BatchIndex(client).byId(id);
  return batch === undefined ? [] : judgeList(client.artifacts, batchRoot(id, batch.input)).read();
}
