import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { ROOT, until } from '../support/cli';
import { CliStage } from '../support/cli-stage';

const CONFIG = `
const { defineTeam, person } = require(${JSON.stringify(join(ROOT, 'dist', 'index.js'))});
module.exports = defineTeam({ cadre: 'shop', agents: [person], workflows: './workflows.ts' });
`;
/** The workflow runs without yielding until the real clock jumps, so the freeze hits workflow code. */
const WORKFLOWS = `
import { workflowInfo } from ${JSON.stringify(require.resolve('@temporalio/workflow'))};
export async function untilFrozen() {
  const { now } = workflowInfo().unsafe;
  for (let before = now(), after = before; after - before < 6000; after = now()) before = after;
  return 'thawed';
}
`;

test("a freeze in a team's own workflow fails neither the workflow task nor the worker", async () => {
  const cli = await CliStage.start();
  try {
    cli.folder.write('cadre.config.js', CONFIG);
    cli.folder.write('workflows.ts', WORKFLOWS);
    const worker = await cli.worker();
    const { temporal } = await cli.client('shop');
    const options = { taskQueue: 'shop', workflowId: 'frozen', workflowTaskTimeout: '2m' } as const;
    const handle = await temporal.workflow.start('untilFrozen', options);
    const readEvents = async () => (await handle.fetchHistory()).events ?? [];
    await until(async () => (await readEvents()).some((one) => one.workflowTaskStartedEventAttributes));

    // The first freeze may come before the workflow's code begins.
    while ((await handle.describe()).status.name === 'RUNNING') {
      worker.kill('SIGSTOP');
      await pause(6500);
      worker.kill('SIGCONT');
      await pause(2000);
      expect((await readEvents()).filter((one) => one.workflowTaskFailedEventAttributes)).toEqual([]);
    }

    expect(await handle.result()).toBe('thawed');
  } finally {
    await cli.close();
  }
});
