// Replaces real workers of 0.7.0, which has no generation, one of them for a pool, while tasks run.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { describeQueue } from '../../../src/client/deployment/queue';
import { readTeamRecord } from '../../../src/client/team-record/team-record';
import { GENERATION } from '../../../src/core/team/generation';
import { type CliProcess, ROOT, jsonLines, until } from '../../support/cli';
import { CliStage } from '../../support/cli-stage';
import { RELEASE_BUILD_TIME, buildRelease } from '../../support/released-checkout';

/** Each task alternates between the main queue and a pool. It continues until the new release has run ten steps. */
const CONFIG = `
const { appendFileSync } = require('node:fs');
const { setTimeout: pause } = require('node:timers/promises');
const { defineAgent, defineTask, defineTeam } = require(process.env.CHECKOUT + '/dist/index.js');
const { z } = require(process.env.CHECKOUT + '/node_modules/zod');
const release = process.env.RELEASE;
const act = async (number, { task }) => {
  await pause(200);
  appendFileSync('steps.jsonl', JSON.stringify({ task, number, release, at: Date.now() }) + '\\n');
  return release;
};
const shape = { description: 'Works', input: z.number(), output: z.string(), act };
const agents = [defineAgent({ name: 'clerk', ...shape }), defineAgent({ name: 'painter', pool: 'gpu', ...shape })];
const run = async (_, { call }) => {
  for (let number = 0, left = 10; left > 0; number += 1)
    if ((await call(agents[number % 2], number)) === 'new') left -= 1;
  return 'done';
};
module.exports = defineTeam({ agents, tasks: [defineTask({ name: 'work', description: 'Works', input: z.object({}), run })] });
`;

interface Step {
  readonly task: string;
  readonly number: number;
  readonly release: 'old' | 'new';
  readonly at: number;
}

let cli: CliStage;
let released: string;

beforeAll(async () => {
  released = await buildRelease('b54783c7');
  cli = await CliStage.start();
}, RELEASE_BUILD_TIME);
afterAll(() => cli.close());

/** The old workers have another host name, so only Temporal can tell that they have stopped. */
async function startOldWorker(...args: string[]): Promise<CliProcess> {
  const rename = cli.folder.write('rename.js', "require('node:os').hostname = () => 'old-machine';");
  const main = join(released, 'dist', 'cli', 'main.js');
  const command = ['--require', rename, main, 'worker', '--local-ledger', ...args];
  const worker = cli.spawn(process.execPath, command, { CHECKOUT: released, RELEASE: 'old' });
  await worker.says(/worker ready/);
  return worker;
}

async function stop(worker: CliProcess): Promise<void> {
  worker.kill('SIGTERM');
  await worker.ended;
}

test('a new worker continues the tasks of 0.7.0 within 90 s, and never works next to it', async () => {
  cli.folder.write('cadre.config.js', CONFIG);
  const log = cli.folder.write('steps.jsonl', '');
  const readSteps = (): Step[] => jsonLines<Step>(readFileSync(log, 'utf8'));
  const oldMain = await startOldWorker('--pool', 'main');
  const oldPool = await startOldWorker('--role', 'agents', '--pool', 'gpu');
  const client = await cli.client();
  const tasks = await Promise.all(['a', 'b'].map((id) => client.start('work', {}, { id })));
  await until(() => readSteps().length >= 6);

  const variables = { CHECKOUT: ROOT, RELEASE: 'new' };
  const worker = cli.start(['worker', '--json', '--local-ledger', '--metrics', '127.0.0.1:0'], variables);
  await worker.says(/"ready":true.*\n/);
  await worker.says(new RegExp(`takes no work until .*${oldPool.pid}@old-machine`));
  const { metricsPort } = jsonLines<{ metricsPort: number }>(worker.stdout)[0] ?? {};
  expect((await fetch(`http://127.0.0.1:${metricsPort}/readyz`)).status).toBe(200);

  await stop(oldMain);
  // The old worker of the pool alone must keep the new one waiting.
  await delay(80_000);
  const { pollers } = await describeQueue(client.temporal, 'cadre', 'workflow');
  expect(pollers.filter(({ identity }) => identity.startsWith(`${worker.pid}@`))).toEqual([]);
  await stop(oldPool);
  const stoppedAt = Date.now();

  expect(await Promise.all(tasks.map((task) => task.result()))).toEqual(['done', 'done']);
  const firstNew = readSteps().find(({ release }) => release === 'new')?.at ?? NaN;
  process.stderr.write(`Work continued ${firstNew - stoppedAt} ms after the last old worker's end.\n`);
  expect(firstNew).toBeGreaterThan(stoppedAt);
  expect(firstNew - stoppedAt).toBeLessThan(90_000);
  for (const { id } of tasks) {
    const steps = readSteps().filter(({ task }) => task === id);
    expect(steps.map(({ number }) => number)).toEqual([...steps.keys()]);
    expect(steps.map(({ release }) => release).join(' ')).toMatch(/^(old )+(new ?){10}$/);
  }
  expect(await readTeamRecord(client.temporal, 'cadre')).toMatchObject({ generation: GENERATION });
}, 360_000);
