import { z } from 'zod';
import { defineTask } from '../../../../src/activities/tasks/define-task';
import { servePage } from '../../../../src/features/workbench/server/serve-page';
import { TeamApi } from '../../../../src/features/workbench/server/team-api';
import { agent } from '../../../support/agents';
import { browserTest, useBrowser } from '../../../support/browser';
import { startServerCadre } from '../../../support/server-cadre';

const open = useBrowser();
const schedule = { cron: '@yearly', input: {} };
const tasks = ['digest', 'report'].map((name) =>
  defineTask({ name, description: 'Writes', input: z.object({}), schedule, run: () => 1 }),
);

let stop: (() => Promise<void>) | undefined;
afterAll(() => stop?.());

browserTest('the team view pauses a schedule, and warns of one that is not applied', async () => {
  const { client, close } = await startServerCadre([agent('writer', () => 'text')]);
  const info = { version: '0', user: 'anna' };
  const server = await servePage(
    new TeamApi(client, { info, tasks, checkGoal: () => Promise.resolve(), webUi: () => undefined }),
  );
  stop = () => server.close().then(close);
  await client.schedules.apply(tasks.slice(0, 1));
  const page = await open(server.link());
  await page.getByRole('link', { name: 'Team', exact: true }).click();
  const card = page.getByRole('region', { name: 'Schedules' });
  await card.getByText('"report" is not applied').waitFor();
  await card.getByRole('button', { name: 'Pause' }).click();
  await card.getByRole('button', { name: 'Resume' }).waitFor();
  expect(await client.schedules.list(tasks)).toMatchObject([{ state: 'paused' }, { state: 'notApplied' }]);
});
