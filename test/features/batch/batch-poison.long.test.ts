// A row kills its worker, with real processes.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from '../../support/cli';
import { CliStage } from '../../support/cli-stage';

const SOURCE = `
const { appendFileSync } = require('node:fs');
const { setTimeout } = require('node:timers/promises');
const { defineAgent, defineTask, defineTeam, step } = require(${JSON.stringify(join(ROOT, 'dist', 'index.js'))});
const input = { '~standard': { version: 1, vendor: 'test', validate: (value) => ({ value }) } };
const opener = defineAgent({
  name: 'opener', description: 'opens', input, output: input, policy: { retry: { maximumAttempts: 2 } },
  async act(row, { attempt }) {
    if (row !== 2) return setTimeout(300, row);
    appendFileSync(__dirname + '/crashes.txt', attempt + ' ');
    process.kill(process.pid, 'SIGKILL');
  },
});
const open = defineTask({ name: 'open', description: 'opens', input, plan: (row) => step(opener, row) });
module.exports = defineTeam({ leadership: 'server', agents: [opener], tasks: [open] });
`;

let cli: CliStage;
beforeAll(async () => {
  cli = await CliStage.start();
  cli.folder.write('cadre.config.js', SOURCE);
});
afterAll(() => cli.close());

test('a row that kills its worker fails by name, and the rows next to it complete', async () => {
  const batch = await (await cli.client()).batch({ task: 'open', rows: [1, 2, 3, 4], atOnce: 4 });
  await cli.start(['worker']).ended;
  await cli.start(['worker']).ended;
  cli.start(['worker']);
  const results: unknown[] = [];
  for await (const result of batch)
    results.push(result.kind === 'failed' ? result.failure.type : result.output);
  expect(results).toEqual([1, 'WorkerLost', 3, 4]);
  expect(readFileSync(join(cli.folder.path, 'crashes.txt'), 'utf8')).toBe('1 2 ');
});
