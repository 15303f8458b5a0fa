// Runs `npm run demo:recall` like a user, with a real server.
import { join } from 'node:path';
import { codeBlocks } from '../docs/code-blocks';
import { Cli, ROOT } from '../support/cli';
import { TemporaryFolder } from '../support/temporary-folder';

const folder = TemporaryFolder.ofEachTest();

test('the demo takes back only the refunds of the bad version, and prints the lines of the README', async () => {
  const demo = join(ROOT, 'examples', 'recall', 'demo.js');
  const { code, stdout, stderr } = await new Cli(folder, {}).spawn(process.execPath, [demo], {}).ended;

  expect({ code, stderr }).toEqual({ code: 0, stderr });
  expect(stdout).toContain('The shop has paid 20 refunds of $40 and 5 refunds of $400.');
  const shown = codeBlocks('README.md').find((block) => block.code.includes('$ cadre rehearse'))?.code ?? '';
  expect(shown).toContain('The 20 refunds of $40 stay.');
  // The README shortens ids and lines with an ellipsis.
  for (const piece of shown.split(/[\n…]/)) expect(stdout).toContain(piece.trim());
}, 600_000);
