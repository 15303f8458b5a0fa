// `cadre dev` with workers that die, and its workbench in a browser.
import { join } from 'node:path';
import { browserTest, useBrowser } from '../../../support/browser';
import { type CliProcess, ROOT, jsonLines, until } from '../../../support/cli';
import { CliStage } from '../../../support/cli-stage';

const DISCONNECTED = /ERR_|status of 503/;
const open = useBrowser();
let cli: CliStage;

beforeEach(async () => {
  cli = await CliStage.start();
});
afterEach(() => cli.close());

/** The aggregator kills its worker once per file `crash`. While the file `loop` exists, each worker ends when it is ready. */
function writeTeam(description: string): void {
  cli.folder.write(
    'cadre.config.js',
    `const { existsSync, rmSync } = require('node:fs');
    const { defineAgent, defineTeam } = require(${JSON.stringify(join(ROOT, 'dist'))});
    const { z } = require(${JSON.stringify(require.resolve('zod'))});
    const make = (name, act) => defineAgent({ name, description: '${description}', input: z.any(), output: z.any(), act });
    const planner = make('planner', () => ({ steps: [{ id: 'work', agent: 'echo', instruction: '', input: 1 }] }));
    const aggregator = make('aggregator', () => {
      if (!existsSync('crash')) return 'done';
      rmSync('crash');
      process.kill(process.pid, 'SIGKILL');
    });
    const write = process.stdout.write.bind(process.stdout);
    process.stdout.write = (text, ...rest) => {
      if (existsSync('loop') && String(text).includes('"ready":true')) setImmediate(() => process.exit(3));
      return write(text, ...rest);
    };
    module.exports = defineTeam({ leadership: 'elected', agents: [make('echo', (input) => input), planner, aggregator] });`,
  );
}

async function startDev(): Promise<{ dev: CliProcess; link: string }> {
  const dev = cli.start(['dev', '--json']);
  return { dev, link: await dev.says(/(?<=the workbench: )\S+(?=\n)/) };
}

async function stop(dev: CliProcess): Promise<void> {
  dev.kill('SIGINT');
  expect((await dev.ended).code).toBe(0);
}

const listValues = (dev: CliProcess, field: string): Record<string, unknown>[] =>
  jsonLines(dev.stdout).filter((value) => field in value);

browserTest(
  'a killed leader starts again, and the open page shows its loss and the next leader',
  async () => {
    writeTeam('The first text');
    cli.folder.write('crash', '');
    const { dev, link } = await startDev();
    const page = await open(link.replace('/#', '/new#'), { expected: DISCONNECTED });
    await page.getByRole('textbox', { name: 'Goal' }).fill('the tides');
    await page.getByRole('button', { name: 'Start' }).click();
    await dev.says(/The worker \(process \d+\) has died with SIGKILL: restarting it/);
    await page.locator('header.head .badge', { hasText: 'completed' }).waitFor();
    await page.getByRole('tab', { name: 'Timeline' }).click();
    await page.getByText('the leader was lost').waitFor();
    await page.getByText('decided by the next leader').waitFor();
    expect(await page.getByRole('alert').count()).toBe(0);

    const [lost, next] = listValues(dev, 'ready').map(({ identity }) => String(identity));
    await page.getByRole('link', { name: 'Team' }).click();
    await page.getByText(`${next} leads in term`).waitFor();
    await page.getByText('Past terms').click();
    const term = page.locator('details li', { hasText: 'lost its heartbeat' });
    expect(await term.innerText()).toContain(lost);
    expect((await term.boundingBox())?.height).toBeLessThan(120);

    const panel = page.getByRole('region', { name: 'Selected member' });
    await panel.getByText('The first text').waitFor();
    writeTeam('The second text');
    await panel.getByText('The second text').waitFor();
    await stop(dev);
  },
);

browserTest('a crash loop ends, the page stays usable, and a save starts the worker again', async () => {
  writeTeam('The first text');
  cli.folder.write('loop', '');
  const { dev, link } = await startDev();
  await dev.says(/has died with exit code 3, after 5 restarts in a row/);
  const page = await open(link, { expected: DISCONNECTED });
  await page.getByText('There are no tasks yet').waitFor();
  expect(listValues(dev, 'died').map(({ restarts }) => restarts)).toEqual([
    true,
    true,
    true,
    true,
    true,
    false,
  ]);

  writeTeam('The second text');
  await until(() => listValues(dev, 'died').length > 6);
  expect(listValues(dev, 'died')[6]).toMatchObject({ restarts: true, exitCode: 3, signal: null });
  await stop(dev);
});

browserTest('the page loads while the worker cannot start, and continues after the fix', async () => {
  cli.folder.write('cadre.config.js', 'module.exports = {');
  const { dev, link } = await startDev();
  const page = await open(link, { expected: DISCONNECTED });
  await page.getByText('The worker is not running').waitFor();
  expect((await fetch(new URL('/api/team', link), { method: 'POST' })).status).toBe(401);
  writeTeam('The first text');
  await page.getByText('There are no tasks yet').waitFor();
  expect(listValues(dev, 'died')).toEqual([]);
  await stop(dev);
});
