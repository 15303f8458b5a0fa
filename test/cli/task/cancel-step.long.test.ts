// `cadre cancel --step`, with a real server and a worker that is killed.
import { join } from 'node:path';
import { stepIs } from '../../activities/run/stage';
import { ROOT } from '../../support/cli';
import { CliStage } from '../../support/cli-stage';

const SOURCE = `
const { defineAgent, defineTask, defineTeam } = require(${JSON.stringify(join(ROOT, 'dist', 'index.js'))});
const anything = { '~standard': { version: 1, vendor: 'test', validate: (value) => ({ value }) } };
const common = { description: 'For tests', input: anything, output: anything };
// It ignores its signal, so only the kill ends it.
const deaf = defineAgent({
  ...common,
  name: 'deaf',
  policy: { heartbeatTimeout: '5s' },
  act: (item) => (console.log('began ' + item), new Promise(() => undefined)),
  compensate: () => undefined,
});
const book = defineAgent({ ...common, name: 'book', act: (item) => item, compensate: () => undefined });
const trip = defineTask({
  name: 'trip',
  description: 'For tests',
  input: anything,
  async run(_input, { call, receive }) {
    const controller = new AbortController();
    const calls = [call(deaf, 'boat'), call(deaf, 'tent', { signal: controller.signal })];
    await receive('abort');
    controller.abort();
    const failures = receive('end').then(() => Promise.all(calls.map((one) => one.catch(({ message }) => message))));
    return [await call(book, 'room'), ...(await failures)];
  },
});
module.exports = defineTeam({ agents: [deaf, book], tasks: [trip] });
`;

let cli: CliStage;

beforeAll(async () => {
  cli = await CliStage.start();
  cli.folder.write('cadre.config.js', SOURCE);
});
afterAll(() => cli.close());

test('a stop and an abort survive a kill, and their calls are undone without a second attempt', async () => {
  const first = await cli.worker();
  const task = await (await cli.client()).start('trip', {}, { id: 'trip' });
  await Promise.all([first.says(/began boat/), first.says(/began tent/)]);
  expect(await cli.run(['cancel', '--step', 'deaf'])).toMatchObject({ code: 2 });
  expect((await cli.run(['cancel', 'trip', '--step', 'run', '--json'])).stdout).toContain('CancelRefused');
  expect(await cli.json(['cancel', 'trip', '--step', 'deaf'])).toEqual({
    task: 'trip',
    step: 'deaf',
    cancelRequested: true,
  });
  await task.send('abort');
  await stepIs(task, 'receive-2', 'suspended');
  first.kill('SIGKILL');
  await first.ended;

  const second = await cli.worker();
  await task.send('end');
  expect(await task.result()).toEqual([
    'room',
    'Step "deaf" (deaf) failed: A person stopped this call',
    'Step "deaf-2" (deaf) failed: The signal of this call was aborted',
  ]);
  const { compensations = [] } = (await task.describe()).state;
  expect(compensations.map(({ step, kind }) => `${step} ${kind}`).toSorted()).toEqual([
    'deaf undone',
    'deaf-2 undone',
  ]);
  expect(second.stdout).not.toContain('began');
  expect((await cli.run(['show', 'trip'])).stdout).toContain('stopped by a person');
  expect((await cli.run(['log', 'trip'])).stdout).toContain('A person stopped this call');
});
