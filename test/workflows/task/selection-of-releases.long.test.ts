// Selects among the stored tasks of each release, which have no labels in their memos. No worker runs.
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { CadreClient } from '../../../src/assembly/cadre-client';
import type { TaskSelection } from '../../../src/core/task/selection';
import { FileArtifactStore } from '../../../src/storage/artifact-store';
import { startDevServer } from '../../support/dev-server';
import { selectedIds } from '../../support/selected';
import { TemporaryFolder } from '../../support/temporary-folder';

test.each<[string, string, TaskSelection, string[]]>([
  ['0.1.0', 'shop', { agent: 'payment' }, ['order-42']],
  ['f890a82', 'hotel', { task: 'booking', agent: 'pay' }, ['looping', 'looping.row-1']],
  ['abab908d', 'hotel', { tenant: 'acme', agent: 'person' }, ['run-asks', 'run-done']],
  ['9ef85176', 'hotel', { task: 'complain' }, ['clerk-asks', 'completed', 'undone']],
])('a selection finds the tasks of %s', async (release, cadre, selection, expected) => {
  const folder = new TemporaryFolder();
  execFileSync('tar', [
    '-xzf',
    join(__dirname, '../../released', release, 'stored.tar.gz'),
    '-C',
    folder.path,
  ]);
  const server = await startDevServer({ databaseFile: join(folder.path, 'data/temporal.db') });
  const artifacts = new FileArtifactStore(join(folder.path, 'data/artifacts'));
  const client = await CadreClient.connect({ address: server.address, cadre, artifacts });
  try {
    expect(await selectedIds(client, selection)).toEqual(expected);
  } finally {
    await client.close();
    await server.stop();
    folder.remove();
  }
});
