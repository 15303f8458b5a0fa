// Steering and failed hooks from the command line and the page.
import { ApplicationFailure } from '@temporalio/common';
import type { TaskHandle } from '../../../src/assembly/task-handle';
import { modelAgent } from '../../../src/models/model-agent';
import type { FileArtifactStore } from '../../../src/storage/artifact-store';
import type { ScriptedModel } from '../../../src/testing/scripted-model';
import { servePage } from '../../../src/features/workbench/server/serve-page';
import { TeamApi } from '../../../src/features/workbench/server/team-api';
import { startModel } from '../scripted';
import { agent } from '../../support/agents';
import { browserTest, useBrowser } from '../../support/browser';
import { Cli, until } from '../../support/cli';
import { type ServerCadre, startServerCadre } from '../../support/server-cadre';
import { TemporaryFolder } from '../../support/temporary-folder';

const folder = new TemporaryFolder();
let model: ScriptedModel;
let cadre: ServerCadre;
let closePage: (() => Promise<void>) | undefined;
beforeAll(async () => {
  model = await startModel();
  model.becomes(({ messages }) => messages.at(-1)?.text ?? '');
  const guide = modelAgent({
    name: 'guide',
    description: 'Guides',
    model: 'openai/guide',
    instructions: 'Help.',
  });
  const onEnd = (): Promise<never> => Promise.reject(ApplicationFailure.nonRetryable('no such mailbox'));
  const host = agent('host', (input, { call }) =>
    call(guide, String(input), { approval: true }).catch((error: Error) => error.message),
  );
  cadre = await startServerCadre([guide, host], { onEnd });
});
afterAll(async () => {
  await closePage?.();
  await cadre.close();
  await model.close();
  folder.remove();
});

async function startWaiting(): Promise<TaskHandle> {
  const task = await cadre.client.startSaga({
    name: 'steer',
    steps: [{ id: 'one', agent: 'guide', approval: {} }] as never,
  });
  await until(async () => (await task.describe()).state.steps['one']?.kind === 'awaitingApproval');
  return task;
}

async function finish(task: TaskHandle): Promise<unknown> {
  await task.answer('one', 'yes', { hash: (await task.question('one')).hash });
  return (await task.result())['one'];
}

test('`cadre send --say` steers an agent, and `show` and `log` report a failed hook', async () => {
  const CADRE_ARTIFACTS = (cadre.client.artifacts as FileArtifactStore).folder;
  const cli = new Cli(folder, { TEMPORAL_ADDRESS: cadre.server.address, CADRE_ARTIFACTS });
  const task = await startWaiting();
  expect(await cli.json(['send', task.id, '--say', 'By train', '--id', 'a'])).toEqual({
    task: task.id,
    id: 'a',
    step: 'one',
    status: 'queued',
    repeated: false,
  });
  expect(await finish(task)).toMatch(/By train$/);
  await until(async () => 'failedHooks' in (await cli.json(['show', task.id])));
  const { stdout } = await cli.run(['log', task.id]);
  expect(stdout).toContain('The caller said: By train');
  expect(stdout).toContain('The hook onEnd has failed: no such mailbox');
});

describe('the page', () => {
  const open = useBrowser();

  browserTest('the panel of a step sends a text to its agent, and stops a call', async () => {
    const info = { version: '0', user: 'anna' };
    const server = await servePage(
      new TeamApi(cadre.client, {
        info,
        tasks: [],
        checkGoal: () => Promise.resolve(),
        webUi: () => undefined,
      }),
    );
    closePage = () => server.close();
    const task = await startWaiting();
    const page = await open(server.link());
    await page.locator(`a[href*="${task.id}"]`).first().click();
    await page
      .getByRole('button', { name: /^one\b/ })
      .first()
      .click();
    await page.getByLabel('Message to the agent').fill('By bus');
    await page.getByRole('button', { name: 'Send to the agent' }).click();
    await page.getByText('The agent gets the message when its step continues.').waitFor();
    expect(await finish(task)).toMatch(/By bus$/);

    const calling = await cadre.client.startSaga({
      name: 'stop',
      steps: [{ id: 'one', agent: 'host', input: 'Hi' }] as never,
    });
    await until(async () => (await calling.describe()).state.steps['one.guide']?.kind === 'awaitingApproval');
    const other = await open(server.link());
    await other.locator(`a[href*="${calling.id}"]`).first().click();
    await other
      .getByRole('button', { name: /^one\.guide\b/ })
      .first()
      .click();
    await other.getByRole('button', { name: 'Stop this call…' }).click();
    await other.getByRole('button', { name: 'Stop it' }).click();
    expect((await calling.result())['one']).toContain('A person stopped this call');
  });
});
