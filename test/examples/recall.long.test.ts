// Runs `npm run demo:recall` like a user, with a real server. The demo checks the exit codes and the shop's ledger.
import { codeBlocks } from '../docs/code-blocks';
import { Cli } from '../support/cli';
import { TemporaryFolder } from '../support/temporary-folder';
import { DEMO, SEEDS, TIME_LIMIT, listOutputs } from './recall-demo';

const folder = TemporaryFolder.ofEachTest();

async function runDemo(...flags: string[]): Promise<string> {
  const { code, stdout, stderr } = await new Cli(folder, {}).spawn(process.execPath, [DEMO, ...flags], {})
    .ended;
  expect({ code, stdout, stderr }).toEqual({ code: 0, stdout, stderr });
  return stdout;
}

test(
  'the demo takes back only the wrong refunds, and prints the lines of examples/README.md',
  async () => {
    const stdout = await runDemo();
    expect(stdout).toContain('The shop has paid 138 refunds of $40 and 12 refunds of $975.');
    expect(listOutputs(stdout, 'undo')[2]).toContain('not started');
    const shown = codeBlocks('examples/README.md')
      .flatMap(({ code }) => (code.includes('refund') ? code : []))
      .join('');
    expect(shown).toContain('$ cadre rehearse');
    expect(shown).toContain('The 138 refunds of $40 stay.');
    // The page shortens ids and lines with an ellipsis.
    for (const piece of shown.split(/[\n…]/)) expect(stdout).toContain(piece.trim());
  },
  TIME_LIMIT,
);

test.each(SEEDS)(
  'the incident ends with the right refunds for seed %i',
  async (seed) => {
    const stdout = await runDemo('--short', '--seed', String(seed));
    expect(listOutputs(stdout, 'rehearse')[1]).toContain('refund: dollars 40 → 975');
    expect(stdout).toContain('The 5 refunds of $975 are taken back, once each. The 15 refunds of $40 stay.');
  },
  TIME_LIMIT,
);
