// Applies the files of a thread repeatedly, on a real server.
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { CadreClient } from '../../../../src/assembly/cadre-client';
import { ScriptedModel } from '../../../../src/testing/scripted-model';
import { ROOT } from '../../../support/cli';
import { CliStage } from '../../../support/cli-stage';
import { bash, playing, write } from '../../../support/folders';
import { snapshot } from '../trees';

const SOURCE = `import { defineTeam, modelAgent } from ${JSON.stringify(join(ROOT, 'dist', 'index.js'))};
import { z } from ${JSON.stringify(join(ROOT, 'node_modules', 'zod'))};

const deploy = { description: 'Deploys', input: z.object({}), approval: true, run: async () => 'deployed' };
const pair = modelAgent({ name: 'pair', description: 'Codes', model: 'openai/gpt-6-luna', instructions: 'Code.', workspace: true, maxSteps: 3, tools: { deploy } });
export default defineTeam({ agents: [pair] });
`;

let cli: CliStage;
let model: ScriptedModel;
let client: CadreClient;

beforeAll(async () => {
  model = await ScriptedModel.start(
    playing({
      add: [[write('a', '1'), write('debug/log', 'x')]],
      change: [[write('a', '2'), bash('rm -r debug')]],
      mark: [write('a', '<<<<<<< workspace\n1\n=======\n2\n>>>>>>> coder\n')],
      loop: ['1', '2', '3', '4', '5'].map((text) => write('b', text)),
      wait: [[write('a', 'draft'), write('b', 'draft'), { name: 'deploy', input: {} }]],
    }),
  );
  cli = await CliStage.start();
  cli.folder.write('cadre.config.ts', SOURCE);
  await cli.start(['worker'], { OPENAI_BASE_URL: model.url, OPENAI_API_KEY: 'key' }).says(/worker ready/);
  client = await cli.client();
}, 120_000);
afterAll(async () => {
  await cli.close();
  await model.close();
});

function open(id: string) {
  const [thread, folder] = [client.thread(id, { agent: 'pair' }), join(cli.folder.path, id)];
  mkdirSync(folder);
  const say = async (text: string) => {
    const turn = await thread.send(text);
    await turn.result();
    return turn;
  };
  const apply = async (source: Pick<typeof thread, 'files'> = thread) => {
    await (await source.files()).apply(folder);
    return snapshot(folder);
  };
  return { thread, folder, say, apply };
}

const ADDED = { a: 'file 1', debug: 'folder', 'debug/log': 'file x' };

test("applies after each turn and after an undo, and keeps the user's changes", async () => {
  const { thread, folder, say, apply } = open('each');
  await expect(thread.files()).rejects.toMatchObject({ type: 'FolderNotFound' });
  expect(await apply(await say('add'))).toEqual(ADDED);
  const second = await say('change');
  expect(await apply(second)).toEqual({ a: 'file 2' });
  await (await second.undo()).result();
  expect(await apply()).toEqual(ADDED);
  await say('mark');
  expect(await cli.json(['files', '--thread', 'each', '--apply', folder])).toMatchObject({
    thread: 'each',
    warnings: [expect.stringContaining('a has conflict markers')],
  });
  writeFileSync(join(folder, 'debug/log'), 'mine');
  await expect(apply(await say('change'))).rejects.toMatchObject({ details: { paths: ['debug/log'] } });
});

test('has the version before a failed turn', async () => {
  const { say, apply } = open('failed');
  for (const before of [{}, ADDED]) {
    if (before === ADDED) await say('add');
    await expect(say('loop')).rejects.toMatchObject({ type: 'StepFailed' });
    expect(await apply()).toEqual(before);
  }
});

test('has the work of a waiting turn, and drops it when that turn is cancelled', async () => {
  const { thread, say, apply } = open('waiting');
  for (const before of [{}, ADDED]) {
    if (before === ADDED) await say('add');
    const turn = await thread.send('wait');
    for await (const { type } of turn.events({ follow: true })) if (type === 'questionAsked') break;
    expect(await apply()).toEqual({ ...before, a: 'file draft', b: 'file draft' });
    await turn.cancel();
    await turn.result().catch(() => undefined);
    expect(await apply()).toEqual(before);
  }
});
