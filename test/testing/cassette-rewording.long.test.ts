// A worker with other wording records each scenario, and today's worker replays it. Both run in their own processes.
import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import * as client from 'cadre/client';
import * as testing from 'cadre/testing';
import { recordScenario, replayScenario } from '../released/cassettes/play-scenario';
import { SCENARIOS } from './rewording/scenarios';

type Scenario = (typeof SCENARIOS)[number];

const WORKER = join(__dirname, 'rewording/worker.js');
let reworded: ChildProcess;
let today: ChildProcess;
beforeAll(() => {
  reworded = fork(WORKER, { execArgv: ['--require', join(__dirname, 'rewording/reword.js')] });
  today = fork(WORKER, { execArgv: [] });
});
afterAll(async () => {
  for (const worker of [reworded, today]) {
    const exit = once(worker, 'exit');
    worker.disconnect();
    await exit;
  }
});

function inWorker(worker: ChildProcess, scenario: Scenario): Scenario {
  const run = async (): Promise<void> => {
    worker.send({ title: scenario.title, environment: process.env });
    const [{ error }] = (await once(worker, 'message')) as [{ error?: string }];
    if (error !== undefined) throw new Error(error);
  };
  return { ...scenario, run };
}

test.each(SCENARIOS)("a cassette replays after Cadre's texts have changed: $title", async (scenario) => {
  const entries = { client, testing };
  const text = await recordScenario(entries, inWorker(reworded, scenario));
  expect(text).toContain('REWORDED');
  expect((await replayScenario(entries, inWorker(today, scenario), text)).misses).toEqual([]);
});
