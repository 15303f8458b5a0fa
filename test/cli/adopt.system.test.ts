// `cadre adopt`, and the commands of a machine that lacks the team's store or key.
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { readTeamRecord } from '../../src/client/team-record/team-record';
import { ROOT, json } from '../support/cli';
import { CliStage } from '../support/cli-stage';
import { OLD_KEY } from '../support/encryption';

const CONFIG = `
const { defineAgent, defineTask, defineTeam, file } = require(${JSON.stringify(join(ROOT, 'dist', 'index.js'))});
const { z } = require(${JSON.stringify(join(ROOT, 'node_modules', 'zod'))});
const act = (_, { signal }) => new Promise((_, reject) => signal.addEventListener('abort', () => reject(signal.reason)));
const clerk = defineAgent({ name: 'clerk', description: 'Waits', input: z.string(), output: z.string(), act });
const wait = defineTask({ name: 'wait', description: 'Waits', input: z.object({}), run: (_, { call }) => call(clerk, 'now') });
const scan = defineTask({ name: 'scan', description: 'Reads', input: z.object({ doc: file() }), run: () => 'read' });
module.exports = defineTeam({ cadre: 'shop', agents: [clerk], tasks: [wait, scan] });
`;

let cli: CliStage;
let config: string[];
let laptop: Record<string, string>;

beforeAll(async () => {
  cli = await CliStage.start();
  config = ['--config', cli.folder.write('team.js', CONFIG)];
  laptop = { CADRE_DATA: join(cli.folder.path, 'laptop') };
});
afterAll(() => cli.close());

test('a worker without a configuration writes no record', async () => {
  const worker = await cli.worker('--role', 'agents');
  expect(await readTeamRecord((await cli.client()).temporal, 'cadre')).toBeUndefined();
  worker.kill('SIGKILL');
});

test('a machine with another store cancels a task and a batch, and runs no worker until it adopts', async () => {
  const worker = await cli.worker(...config);
  const client = await cli.client('shop');
  const task = await client.start('wait', {}, { id: 'one' });
  const batch = await client.batch({ task: 'wait', rows: [{}] });
  for (const { id } of [task, batch]) {
    const ended = await cli.run(['cancel', id, '--json', ...config], laptop);
    expect(json(ended)).toMatchObject({ cancelRequested: true });
  }
  await expect(task.result()).rejects.toThrow(/cancel/i);
  expect(await cli.run(['show', 'one', ...config], laptop)).toMatchObject({ code: 0 });
  const rows = await cli.run(['show', batch.id, '--json', ...config], laptop);
  expect(json(rows)).toMatchObject({ error: { type: 'StoreMismatch' } });
  worker.kill('SIGKILL');

  const refused = await cli.start(['worker', ...config], laptop).ended;
  expect(refused).toMatchObject({ code: 2, stdout: expect.stringContaining('cadre adopt store') });
  expect(refused.stdout + refused.stderr).not.toContain('worker ready');
  const preview = await cli.run(['adopt', 'store', '--json', ...config], laptop);
  expect(json(preview)).toMatchObject({ adopted: [], differences: [{ field: 'store' }] });
  expect(preview.stderr).toContain('cadre adopt store --yes');
  expect(await cli.run(['adopt', '--yes', ...config], laptop)).toMatchObject({ code: 2 });
  const adopted = await cli.run(['adopt', 'store', '--yes', '--json', ...config], laptop);
  expect(json(adopted)).toMatchObject({ adopted: ['store'], differences: [] });
});

test('a command that needs no server stores no clear text while the server runs', async () => {
  const team = [...config, '--cadre', 'clinic'];
  const worker = cli.start(['worker', '--role', 'agents', ...team], { CADRE_ENCRYPTION_KEYS: OLD_KEY });
  await worker.says(/worker ready/);
  const ended = await cli.run(['knowledge', '--per', 'user=ada', '--remember', 'Ill', '--json', ...team]);
  expect(json(ended)).toMatchObject({ error: { type: 'EncryptionKeyMissing' } });
});

describe('without the key of an encrypted team', () => {
  const NO_KEY = { error: { type: 'EncryptionKeyMissing' } };
  const team = ['--cadre', 'ward', '--json'];
  let store: Record<string, string>;

  beforeAll(async () => {
    store = { CADRE_ARTIFACTS: join(cli.folder.path, 'ward') };
    const variables = { ...store, CADRE_ENCRYPTION_KEYS: OLD_KEY };
    const worker = cli.start(['worker', '--role', 'agents', '--cadre', 'ward', ...config], variables);
    await worker.says(/worker ready/);
    worker.kill('SIGKILL');
  });

  test('cadre run stores no file', async () => {
    const file = cli.folder.write('patient.txt', 'Lovelace');
    expect(json(await cli.run(['run', 'scan', '--doc', file, ...team, ...config], store))).toMatchObject(
      NO_KEY,
    );
    expect(existsSync(join(cli.folder.path, 'ward', 'copies'))).toBe(false);
  });

  test('a worker that has only the name of the team does not start', async () => {
    expect(json(await cli.run(['worker', '--role', 'agents', ...team], store))).toMatchObject(NO_KEY);
  });

  test('cadre doctor fails', async () => {
    expect(json(await cli.run(['doctor', ...team, ...config], store))).toMatchObject({
      ok: false,
      findings: expect.arrayContaining([expect.objectContaining({ check: 'record', kind: 'failed' })]),
    });
  });
});
