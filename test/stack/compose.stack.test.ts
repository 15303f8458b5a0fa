// Runs examples/chat/compose.yaml without a Docker engine. The example and Cadre come from the packed package.
import { copyFileSync, cpSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { basename, join, relative } from 'node:path';
import type { Page } from 'playwright-core';
import { supportScript } from '../../examples/chat/script';
import { ScriptedModel } from '../../src/testing/scripted-model';
import { browserTest, useBrowser } from '../support/browser';
import { InstalledProject, packRepository } from '../support/installed-project';
import { ModelGate } from '../support/model-gate';
import {
  type ComposeFile,
  ComposeProcesses,
  readBuildCommands,
  readComposeFile,
} from '../support/stack/compose-processes';
import { CAN_INSTALL, INSTALL_TIMEOUT, TEMPORAL, run } from '../support/stack/install';
import type { ServerProcess } from '../support/stack/server-process';

const PATIENCE = 120_000;
const VERCEL_FUNCTION_BYTES = 250e6;
jest.setTimeout(5 * PATIENCE);

async function send(page: Page, text: string): Promise<void> {
  await page.getByLabel('Message').fill(text);
  await page.getByRole('button', { name: 'Send', exact: true }).click();
}

(CAN_INSTALL ? describe : describe.skip)('the Compose file of the chat:', () => {
  let project: InstalledProject;
  let example: string;
  let model: ScriptedModel;
  let gate: ModelGate;
  let file: ComposeFile;
  let compose: ComposeProcesses;

  beforeAll(async () => {
    project = new InstalledProject({}, { NEXT_TELEMETRY_DISABLED: '1' });
    example = join(project.folder.path, 'package', 'examples', 'chat');
    const { tarball } = await packRepository(project);
    await project.run('tar', 'xzf', tarball);
    copyFileSync(tarball, join(example, basename(tarball)));
    for (const command of readBuildCommands(example))
      await project.install('sh', '-c', `cd "$0" && ${command}`, example);

    model = await ScriptedModel.start(supportScript(), { strict: true });
    gate = await ModelGate.start(model.url);
    const variables = `POSTGRES_PASSWORD=a1b2c3\nPOSTGRES_WEB_PASSWORD=d4\nPOSTGRES_WORKER_PASSWORD=e5\nPOSTGRES_TEMPORAL_PASSWORD=f6\nCADRE_MODEL=openai/gpt-6-luna\nOPENAI_API_KEY=scripted-key\nOPENAI_BASE_URL=${gate.url}\n`;
    writeFileSync(join(example, '.env'), variables);
    file = await readComposeFile(example);
    // The image has no .env file.
    project.folder.removeFile('package/examples/chat/.env');
    compose = new ComposeProcesses(file, example);
    await compose.prepare();
  }, INSTALL_TIMEOUT);

  afterAll(async () => {
    await compose?.close();
    gate?.close();
    await model?.close();
    project?.remove();
  });

  /** Starts everything but the workers. */
  async function startServers(): Promise<void> {
    await compose.complete('postgres-roles');
    await compose.complete('temporal-schema');
    compose.start('temporal');
    await compose.complete('temporal-namespace');
    await compose.start('web', '--hostname', '127.0.0.1').says(/Ready in/);
  }

  async function startWorker(): Promise<ServerProcess> {
    const worker = compose.start('worker');
    await worker.says(/worker ready/);
    return worker;
  }

  test("it has the tested Temporal and two workers, and only they get the provider's key", () => {
    expect(file.services).toMatchObject({
      temporal: { image: `temporalio/server:${TEMPORAL}` },
      'temporal-schema': { image: `temporalio/admin-tools:${TEMPORAL}` },
      worker: { deploy: { replicas: 2 } },
    });
    const withKey = Object.entries(file.services).filter(([, one]) => 'OPENAI_API_KEY' in one.environment);
    expect(withKey.map(([name]) => name)).toEqual(['worker']);
  });

  test("the traced files of the chat's route contain the whole driver, and fit in a Vercel function", async () => {
    const route = join(example, '.next/server/app/api/chat/[[...path]]');
    const { files } = JSON.parse(readFileSync(join(route, 'route.js.nft.json'), 'utf8')) as {
      files: string[];
    };
    const paths = files.map((name) => join(route, name)).filter((path) => statSync(path).isFile());
    expect(paths.reduce((sum, path) => sum + statSync(path).size, 0)).toBeLessThan(VERCEL_FUNCTION_BYTES);
    expect(paths.filter((path) => path.endsWith('.node'))).toEqual([]);
    const cwd = join(project.folder.path, 'function');
    for (const path of paths) cpSync(path, join(cwd, relative(example, path)));
    const { stdout } = await run(process.execPath, ['-p', "typeof require('pg').Pool"], { cwd, env: {} });
    expect(stdout).toBe('function\n');
  });

  describe('in a browser,', () => {
    const openPage = useBrowser();

    browserTest('an answer survives a killed worker, and an approval a crash of all services', async () => {
      await startServers();
      const first = await startWorker();
      const page = await openPage(compose.url, { expected: /net::ERR_/ });
      page.setDefaultTimeout(PATIENCE);
      const resumed = page.waitForResponse(/\/stream$/);
      await page.getByRole('button', { name: 'ada', exact: true }).click();
      await resumed;

      const paused = gate.pauseAfter('on Monday');
      await send(page, 'Where is my order?');
      await page.getByText('on Monday').waitFor();
      await startWorker();
      await first.stop();
      (await paused).cut();
      await page.locator('[data-status=completed]').waitFor();

      await send(page, 'Please refund it.');
      const approve = page.getByRole('button', { name: 'Approve', exact: true });
      await approve.waitFor();
      const chat = page.url();
      await page.goto('about:blank');
      await compose.crash();
      await startServers();
      const workers = await Promise.all([startWorker(), startWorker()]);
      await Promise.all([page.waitForResponse(/\/stream$/), page.goto(chat)]);
      await approve.click();
      await page.locator('[data-status=completed]').nth(1).waitFor();

      expect(await page.locator('article .text').allTextContents()).toEqual([
        'Where is my order?',
        expect.stringMatching(/^Thank you for your patience\. Your order A-17 .* ask me for a refund\.$/),
        'Please refund it.',
        'I can refund it now.',
        'Done. The money is on its way back to you.',
      ]);
      expect(readFileSync(join(example, 'logs', 'refunds.log'), 'utf8')).toBe('A-17 120\n');
      await Promise.all(workers.map((worker) => worker.stop('SIGTERM')));
      expect(workers.map(({ child }) => child.exitCode)).toEqual([0, 0]);
    });
  });
});
