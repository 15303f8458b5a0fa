// A model agent with the default heartbeat timeout of 31 s. Each test has its own team, so that their waits overlap.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { CadreClient } from '../../src/assembly/cadre-client';
import type { TurnHandle } from '../../src/features/thread/client/turn-handle';
import { ScriptedModel } from '../../src/testing/scripted-model';
import { ROOT, until } from '../support/cli';
import { CliStage } from '../support/cli-stage';

const TEAM = `
const { defineTeam, modelAgent } = require(${JSON.stringify(join(ROOT, 'dist', 'index.js'))});
const desk = modelAgent({ name: 'desk', description: 'Helps', model: 'compatible/scripted', instructions: 'Help.' });
module.exports = defineTeam({ agents: [desk] });
`;

let model: ScriptedModel;
let cli: CliStage;
/** Times of the model's calls, by the user's message. The first call for each message hangs. */
const calls: Record<string, number[]> = {};

beforeAll(async () => {
  model = await ScriptedModel.start(({ messages }) => {
    const times = (calls[messages.at(-1)?.text ?? ''] ??= []);
    return times.push(Date.now()) === 1 ? { kind: 'hang' } : 'Done.';
  });
  cli = await CliStage.start();
  cli.folder.write('cadre.config.js', TEAM);
});
afterAll(async () => {
  await cli.close();
  await model.close();
});

async function startWorker(cadre: string, flags: string[] = [], environment: object = {}) {
  const worker = cli.start(['worker', '--cadre', cadre, ...flags], {
    CADRE_MODEL_URL: model.url,
    ...environment,
  });
  await worker.says(/worker ready/);
  return worker;
}

/** Sends the team's name as a message. */
async function send(cadre: string): Promise<TurnHandle<string>> {
  const { temporal, artifacts } = await cli.client();
  const thread = new CadreClient(temporal, { cadre, artifacts }).thread(cadre, { agent: 'desk' });
  return (await thread.send(cadre)) as TurnHandle<string>;
}

/** Kills the worker during the first call. Returns the seconds from that call to its repetition. */
async function measureRecovery(cadre: string, successor: object): Promise<number> {
  const worker = await startWorker(cadre);
  const turn = await send(cadre);
  await until(() => calls[cadre] !== undefined);
  expect(await turn.readWait()).toBeNull();
  worker.kill('SIGKILL');
  await worker.ended;
  expect(await turn.readWait()).toBe('worker');
  await startWorker(cadre, [], successor);
  expect(await turn.result()).toBe('Done.');
  const [first = NaN, second = NaN] = calls[cadre] ?? [];
  return (second - first) / 1000;
}

test.concurrent('a worker with another data folder continues a killed step after the timeout', async () => {
  const { path } = cli.folder;
  const elsewhere = { CADRE_DATA: join(path, 'other'), CADRE_ARTIFACTS: join(path, 'data', 'artifacts') };
  const seconds = await measureRecovery('elsewhere', elsewhere);
  expect(seconds).toBeGreaterThan(25);
  expect(seconds).toBeLessThan(45);
});

(process.platform === 'linux' ? describe : describe.skip)('on Linux,', () => {
  test.concurrent('a worker that restarts on the same machine does not wait for the timeout', async () => {
    expect(await measureRecovery('restarted', {})).toBeLessThan(25);
  });
});

test.concurrent('a worker whose process id is not visible counts as lost only after a missed heartbeat', async () => {
  await startWorker('container', ['--role', 'workflows', '--role', 'leader']);
  const ended = spawn(process.execPath, ['-e', '']);
  await once(ended, 'exit');
  const turn = await send('container');
  const { temporal } = await cli.client();
  // The test takes the step, as a worker in another container with the same host name would.
  const { activityType } = await temporal.withDeadline(Date.now() + 60_000, () =>
    temporal.workflowService.pollActivityTaskQueue({
      namespace: temporal.options.namespace,
      taskQueue: { name: 'container' },
      identity: `${ended.pid}@${hostname()}/build/team`,
    }),
  );
  expect(activityType?.name).toBe('desk');
  await delay(8000);
  expect(await turn.readWait()).toBeNull();
  await delay(14_000);
  expect(await turn.readWait()).toBe('worker');
});

test.concurrent('Stop ends a turn long before the next heartbeat', async () => {
  await startWorker('stopped');
  const turn = await send('stopped');
  await until(() => calls['stopped'] !== undefined);
  const began = performance.now();
  await turn.cancel();
  await expect(turn.result()).rejects.toThrow(/cancel/i);
  expect(performance.now() - began).toBeLessThan(10_000);
});
