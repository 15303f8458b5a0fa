// The client reads the clock of the server that skips waiting times.
import { z } from 'zod';
import { defineAgent, defineTask, defineTeam } from '../../src';
import type { TaskSelection } from '../../src/core/task/selection';
import { TestCadre } from '../../src/testing';

const echo = defineAgent({
  name: 'echo',
  description: 'Repeats a text',
  input: z.string(),
  output: z.string(),
  act: (text) => text,
  compensate: () => undefined,
});
const common = { description: 'A task', input: z.object({}) };
const tasks = [
  defineTask({ ...common, name: 'say', run: (_input, { call }) => call(echo, 'hello') }),
  defineTask({ ...common, name: 'listen', run: (_input, { receive }) => receive('go') }),
];

let team: TestCadre;
beforeAll(async () => {
  team = await TestCadre.create(defineTeam({ agents: [echo], tasks }));
  await (await team.client.start('say', {}, { id: 'old' })).result();
  await team.client.previewUndo({ task: 'say' });
  await team.environment.sleep('3 days');
  await (await team.client.start('say', {}, { id: 'new' })).result();
  await team.client.start('listen', {}, { id: 'running' });
});
afterAll(() => team.close());

async function listIds(selection: TaskSelection): Promise<string[]> {
  const ids = [];
  for await (const { id } of team.client.list(selection)) ids.push(id);
  return ids;
}

test('a list counts durations back from the skipped time', async () => {
  expect(await listIds({ since: '1 hour' })).toEqual(['running', 'new']);
  expect(await listIds({ until: '1 day' })).toEqual(['old']);
});

test('a preview selects by the skipped time', async () => {
  const undo = JSON.stringify(await team.client.previewUndo({ task: 'say', since: '1 hour' }));
  expect(undo).toContain('"new"');
  expect(undo).not.toContain('"old"');
  expect(JSON.stringify(await team.client.previewCancel({ until: '1 day' }))).not.toContain('"running"');
  expect(JSON.stringify(await team.client.previewCancel({ until: 'now' }))).toContain('"running"');
});

test('prune finds old tasks and records, and keeps new ones', async () => {
  await team.client.previewUndo({ agent: 'echo' });
  const { deletions, undos, failed, refused } = await team.client.prune({ olderThan: '2 days' });
  expect({ deletions, failed, refused }).toMatchObject({
    deletions: [{ id: 'old' }],
    failed: [],
    refused: [],
  });
  expect(undos).toHaveLength(1);
});

test('the fleet includes a task that started after skipped time', async () => {
  expect(JSON.stringify(await team.client.fleetAt())).toContain('"running"');
});

test("a breaker's status has the skipped time", async () => {
  const before = await team.environment.currentTimeMs();
  expect((await team.client.breakers.read('echo')).asOf).toBeGreaterThanOrEqual(before);
});

test('an unsupported visibility query names the limit', async () => {
  const { workflow } = team.client.temporal;
  const query = 'ExecutionStatus = "Running" ORDER BY StartTime DESC';
  const limit = { message: expect.stringContaining('limit of the time-skipping test server') };
  await expect(workflow.list({ query })[Symbol.asyncIterator]().next()).rejects.toMatchObject(limit);
  await expect(workflow.count(query)).rejects.toMatchObject(limit);
});
