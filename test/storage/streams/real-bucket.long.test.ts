import { S3ArtifactStore } from '../../../src/storage/s3/s3-artifact-store';
import { openStreams } from '../../../src/storage/streams/open-streams';
import { HAS_REAL_S3, RealS3 } from '../../support/real-s3';

(HAS_REAL_S3 ? describe : describe.skip)('a stream in a real S3 server', () => {
  test('continues in order after its first records have expired', async () => {
    const server = await RealS3.start();
    try {
      const artifacts = new S3ArtifactStore(server.bucket('cadre'));
      const [earlier, later] = [openStreams(artifacts, {}), openStreams(artifacts, {})];
      for (const line of ['1', '2', '3']) await earlier.append('ab', [line]);
      for (const name of ['000001', '000002']) await artifacts.removeRecord(`streams/ab/${name}`);
      await later.append('ab', ['4']);
      await earlier.append('ab', ['5']);
      const { lines } = await openStreams(artifacts, {}).read('ab', { after: undefined });
      expect(lines).toEqual(['3', '4', '5']);
    } finally {
      await server.close();
    }
  }, 600_000);
});
