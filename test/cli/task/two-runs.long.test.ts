// Starts two runs at the same time, each with its own worker, against a real server.
import { step } from '../../support/agents';
import { CliStage } from '../../support/cli-stage';
import { CliTeam } from '../../support/cli-team';

test('two runs that start at the same time both complete', async () => {
  const cli = await CliStage.start();
  try {
    const team = new CliTeam(cli.folder);
    const ids = ['at-once-1', 'at-once-2'];
    for (const id of ids) team.open(id);
    const runs = ids.map((id) => {
      const plan = team.plan(id, step(id, 'gate'), step(`${id}-last`, 'echo', { needs: [id] }));
      return cli.start(['run', 'a goal', '--plan', plan, '--cadre', 'at-once', '--id', id]);
    });
    expect(await Promise.all(runs.map(async ({ ended }) => (await ended).code))).toEqual([0, 0]);
  } finally {
    await cli.close();
  }
});
