// Deletions on a real server, with the stores in a real S3 server.
import { S3ArtifactStore } from '../../../../src/storage/s3-artifact-store';
import { S3Ledger } from '../../../../src/storage/s3-ledger';
import { mapConcurrently } from '../../../../src/util/map-concurrently';
import { HAS_REAL_S3, RealS3 } from '../../../support/real-s3';
import { deletionScenarios } from './scenarios';
import { type Stage, startStage } from './stage';

(HAS_REAL_S3 ? describe : describe.skip)('in a bucket', () => {
  let server: RealS3;
  let current: { stage: Stage; artifacts: S3ArtifactStore; ledger: S3Ledger };

  beforeAll(async () => {
    server = await RealS3.start();
    const artifacts = new S3ArtifactStore(server.bucket('a/b'));
    const ledger = new S3Ledger(server.bucket('a/b'));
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
