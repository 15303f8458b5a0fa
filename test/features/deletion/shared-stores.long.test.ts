// Deletions on a real server, with the stores in a real S3 server and in a real PostgreSQL.
import type { EffectLedger } from '../../../src/storage/ledger/effect-ledger';
import { layersOf } from '../../../src/storage/encryption/overlay';
import { openArtifacts } from '../../../src/storage/open-artifacts';
import { openLedger } from '../../../src/storage/ledger/open-ledger';
import type { DeletingStore } from '../../../src/storage/owner-folder';
import { mapConcurrently } from '../../../src/util/map-concurrently';
import { type StoreServer, describeSharedStores } from '../../support/shared-stores';
import { deletionScenarios } from './scenarios';
import { type Stage, startStage } from './stage';

describeSharedStores((start) => {
  let server: StoreServer;
  let current: { stage: Stage; artifacts: DeletingStore; ledger: EffectLedger };

  beforeAll(async () => {
    server = await start();
    // The scenarios spy on methods, which the encrypting overlay does not allow.
    const artifacts = layersOf(openArtifacts(server.environment)).plain as DeletingStore;
    const ledger = openLedger(server.environment);
    current = { stage: await startStage(artifacts, ledger), artifacts, ledger };
  }, 600_000);
  afterAll(async () => {
    await current.stage.close();
    await server.close();
  });

  deletionScenarios(() => current);

  test('a folder of several pages is removed, and its neighbour stays', async () => {
    const { artifacts } = current;
    const names = [...Array.from({ length: 1010 }, (_, index) => `many/a/${index}`), 'many/ab/1'];
    await mapConcurrently(names, 16, (name) => artifacts.record(name, Buffer.from('x')));
    expect([await artifacts.removeRecords('many/a'), await artifacts.removeRecords('many')]).toEqual([
      1010, 1,
    ]);
  });
});
