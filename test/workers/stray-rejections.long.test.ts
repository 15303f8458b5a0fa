// A rejection in an activity is logged and harms no work. The workers are processes, because Jest hides their listeners.
import { ScriptedModel } from '../../src/testing/scripted-model';
import { Cli } from '../support/cli';
import { type DevServer, startDevServer } from '../support/dev-server';
import { TemporaryFolder } from '../support/temporary-folder';

const TEAM = `
const { setTimeout: delay } = require('node:timers/promises');
const { defineAgent, defineTask, defineTeam, modelAgent } = require('cadre');
const { z } = require('zod');
const typed = { description: 'works', input: z.any(), output: z.any() };
let runs = 0;
const forget = async () => {
  runs += 1;
  void Promise.reject(new Error('The chat service is down'));
  await new Promise(setImmediate);
  return runs;
};
const forgetful = defineAgent({ ...typed, name: 'forgetful', act: forget });
const clerk = modelAgent({
  name: 'clerk', description: 'files', model: 'compatible/scripted', instructions: 'File it.',
  tools: { file: { description: 'files', input: z.object({}), trusted: true, run: forget } },
});
// Like a connection that was opened at the start, this timer belongs to no activity.
const requests = [];
setInterval(() => requests.splice(0).forEach((reject) => reject(new Error('The chat service is down'))), 20).unref();
const pooled = defineAgent({
  ...typed, name: 'pooled',
  async act() {
    void new Promise((_resolve, reject) => requests.push(reject));
    while (requests.length > 0) await delay(20);
    return 0;
  },
});
const failing = defineAgent({
  ...typed, name: 'failing', policy: { retry: { maximumAttempts: 1 } },
  act: () => { throw new Error('No stock'); },
});
const plain = defineAgent({ ...typed, name: 'plain', act: () => 'fine' });
const lead = defineAgent({
  ...typed, name: 'lead', agents: [plain, failing],
  async act(_input, { call }) {
    const first = (async () => { await call(plain, 1); await delay(1); })();
    const second = (async () => call(failing, 2))();
    await first;
    return second.catch(({ type }) => type);
  },
});
const task = (name, run) => defineTask({ name, description: 'works', input: z.object({}), run });
const single = task('agent', (_input, { call }) => call(forgetful, 1));
process.on('SIGUSR2', () => void Promise.reject(new Error('Outside of an activity')));
module.exports = defineTeam({
  cadre: process.env.TEAM,
  agents: [forgetful, pooled, clerk, failing, plain, lead],
  tasks: [
    single,
    task('pool', (_input, { call }) => call(pooled, 1)),
    task('tool', async (_input, { call }) => Number(await call(clerk, 'File it'))),
    task('parallel', (_input, { call }) => call(lead, 1)),
    task('row', async (_input, { map }) => (await map(single, [{}])).completed),
  ],
});
`;

let server: DevServer;
let model: ScriptedModel;
let cli: Cli;
let teams = 0;
const folder = TemporaryFolder.ofEachTest();

beforeAll(async () => {
  server = await startDevServer();
  model = await ScriptedModel.start(({ turn, messages }) =>
    turn === 1 ? { kind: 'answer', toolCalls: [{ name: 'file', input: {} }] } : String(messages.at(-1)?.text),
  );
});
afterAll(() => Promise.all([server.stop(), model.close()]));
beforeEach(() => {
  folder.install('zod');
  folder.write('cadre.config.js', TEAM);
  const team = { TEMPORAL_ADDRESS: server.address, CADRE_MODEL_URL: model.url, TEAM: `stray-${teams++}` };
  cli = new Cli(folder, team);
});
afterEach(() => cli.stop());

const run = (task: string) => cli.json(['run', task, '--id', `${task}-1`, '--no-worker']);

test('a worker survives the rejections of its activities, and ends at any other', async () => {
  const worker = await cli.worker();
  for (const [task, outputs] of Object.entries({ agent: 1, tool: 2, pool: 0, row: 1 })) {
    expect(await run(task)).toMatchObject({ outputs });
    const id = task === 'row' ? '[^"]+row-1' : `${task}-1`;
    await worker.says(new RegExp(`A promise was rejected.*"task":"${id}".*The chat service is down`));
  }
  expect(await run('parallel')).toMatchObject({ outputs: 'StepFailed' });
  expect(worker.stderr).not.toContain('PromiseRejectionHandledWarning');
  worker.kill('SIGUSR2');
  expect(await worker.ended).toMatchObject({ code: 1, stderr: expect.stringContaining('Outside of an') });
}, 180_000);
