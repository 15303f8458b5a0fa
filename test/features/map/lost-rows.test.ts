import type { Client } from '@temporalio/client';
import { MockActivityEnvironment } from '@temporalio/testing';
import type { MapBatch } from '../../../src/features/map/core/map-batch';
import { mapActivities } from '../../../src/features/map/worker/map-activities';
import { storeItems } from '../../../src/features/map/worker/store-items';
import { FileArtifactStore } from '../../../src/storage/artifact-store';
import { TemporaryFolder } from '../../support/temporary-folder';

const folder = TemporaryFolder.ofEachTest();

test('a map does not complete if the store has lost the results of a finished range', async () => {
  const artifacts = new FileArtifactStore(folder.path);
  const temporal = { options: { namespace: 'default' } } as Client;
  const rows = await storeItems(artifacts, ['a', 'b']);
  const map: MapBatch = { id: 'each-1', batch: { version: 2, task: 'each', atOnce: 1, ...rows } };
  const { cadreCollectRows } = mapActivities({ temporal, cadre: 'team', artifacts }, undefined);
  await expect(new MockActivityEnvironment().run(cadreCollectRows, map)).rejects.toMatchObject({
    type: 'RecordsMissing',
    message: expect.stringContaining('lacks 2 rows'),
    nonRetryable: true,
  });
});
