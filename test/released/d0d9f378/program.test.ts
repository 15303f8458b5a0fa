// Runs programs of the release that need no Temporal server. `programs/0.4.0.test.ts` runs its subclasses and stores.
import { TemporaryFolder } from '../../support/temporary-folder';
import { Commands } from '../commands';
import { cleanEnvironment } from '../serving';
import commands from './commands.json';

test('each command of the release still has its options', async () => {
  const folder = new TemporaryFolder();
  const cli = new Commands(folder.path, cleanEnvironment(), []);
  try {
    expect(await cli.missingOptions(commands)).toEqual([]);
  } finally {
    await cli.close();
    folder.remove();
  }
});
