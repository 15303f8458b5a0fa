// The commands, with a worker process and a model.
import { join } from 'node:path';
import type { ScriptedModel } from '../../../src/testing';
import { SECRET, modelEnvironment, startModel, writeTeam } from '../../workers/telemetry/team';
import { until } from '../../support/cli';
import { CliStage } from '../../support/cli-stage';
import { filesIn, storedText } from '../../support/encryption';

let stage: CliStage;
let model: ScriptedModel;

beforeAll(async () => {
  [stage, model] = await Promise.all([CliStage.start(), startModel()]);
  writeTeam(stage.folder);
});
afterAll(() => Promise.all([stage.close(), model.close()]));

test('a deleted thread and a pruned task leave no file in the artifact store', async () => {
  await stage.start(['worker'], modelEnvironment(model)).says(/worker ready/);
  const client = await stage.client();
  const thread = client.thread('Ann', { agent: 'helper' });
  for (const text of [SECRET, 'again']) await (await thread.send(text)).result();
  await (await client.start('support', { text: SECRET }, { id: 'order' })).result();
  await client.start('confirm', {}, { id: 'open' });
  expect(storedText(stage.artifacts)).toContain(SECRET);
  await until(async () => (await thread.openTurns()).length === 0);

  expect(await stage.run(['delete', 'open'])).toMatchObject({
    code: 1,
    stdout: expect.stringContaining('open has not ended'),
  });
  const listed = await stage.run(['prune', '--older-than', '0s', '--keep-threads', '--json']);
  expect(JSON.parse(listed.stdout)).toMatchObject({ deletions: [{ id: 'order' }], shrunk: [] });
  expect(await stage.run(['delete', 'Ann'])).toMatchObject({
    code: 0,
    stdout: expect.stringMatching(/^Deleted the thread Ann: .*^Saved knowledge stays/ms),
  });
  await client.thread('Bo', { owner: 'bo' }).setTitle(SECRET);
  const erase = ['erase', '--owner', 'bo', '--memory', 'user.id=bo'];
  expect((await stage.run(erase)).stdout).toMatch(/^Would delete 1 thread of "bo"\..*^Add --yes/ms);
  expect(JSON.parse((await stage.run([...erase, '--yes', '--json'])).stdout)).toMatchObject({
    threads: [{ id: 'Bo' }],
    memories: [{ field: 'user.id', id: 'bo', wasEmpty: true }],
    failed: [],
  });
  const { stdout, stderr } = await stage.run(['prune', '--older-than', '0s', '--yes', '--json']);
  expect(JSON.parse(stdout)).toMatchObject({ deletions: [{ id: 'order', kept: [] }], failed: [] });
  expect(stderr).toContain('Saved knowledge stays');
  expect(filesIn(stage.artifacts).filter((name) => !name.includes('knowledge/'))).toEqual([
    join(stage.artifacts, 'store-id'),
    expect.stringContaining('team-records/'),
  ]);
}, 600_000);
