// Runs the demos of knowledge and memory like a user, with a real server.
import { join } from 'node:path';
import { codeBlocks } from '../docs/code-blocks';
import { Cli, ROOT } from '../support/cli';
import { startDevServer } from '../support/dev-server';
import { TemporaryFolder } from '../support/temporary-folder';

const folder = TemporaryFolder.ofEachTest();

async function runDemo(name: string): Promise<string> {
  const server = await startDevServer();
  try {
    const cli = new Cli(folder, { TEMPORAL_ADDRESS: server.address });
    const { code, stdout } = await cli.spawn(process.execPath, [join(ROOT, 'examples', name, 'demo.js')], {})
      .ended;
    expect({ code, stdout }).toEqual({ code: 0, stdout });
    return stdout;
  } finally {
    await server.stop();
  }
}

/** Returns the output that a guide shows for a command. */
function findOutput(guide: string, command: string): string | undefined {
  const line = `$ ${command}\n`;
  return codeBlocks(`docs/guides/${guide}.md`)
    .find(({ code }) => code.startsWith(line))
    ?.code.slice(line.length);
}

test('the researchers lose no finding and read no page twice, although a worker is killed', async () => {
  const stdout = await runDemo('researchers');
  expect(stdout).toMatch(/kills worker [AB], which runs [34] of/);
  expect(stdout).toMatch(/first-\d +completed on worker [AB], after a retry/);
  const listChecks = (text = ''): string[] => text.match(/^[✓✗].*/gm) ?? [];
  expect(listChecks(stdout)).toHaveLength(5);
  expect(listChecks(stdout)).toEqual(listChecks(findOutput('knowledge', 'npm run demo:researchers')));
}, 300_000);

test('the assistant prints the lines of the guide', async () => {
  expect(await runDemo('assistant')).toBe(findOutput('memory', 'npm run demo:assistant'));
}, 300_000);
