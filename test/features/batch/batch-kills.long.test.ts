// Workers, and the server, are killed while a batch runs, with real processes. A ledger outside of Temporal has every effect.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { RowResult } from '../../../src/features/batch/client';
import { ROOT, jsonLines, until } from '../../support/cli';
import { CliStage } from '../../support/cli-stage';
import { rounds } from '../../support/size';

const ROWS = rounds(600, 20_000);
const KILLS = rounds(3, 50);
const SERVER_KILLS = rounds(1, 5);
const AT_ONCE = 50;

let cli: CliStage;

beforeAll(async () => {
  cli = await CliStage.start({ onDisk: true });
  cli.folder.write('cadre.config.js', source(cli.folder.path));
  cli.folder.write('runs.jsonl', '');
  cli.folder.write('effects.jsonl', '');
});

afterAll(() => cli.close());

/** Four steps per row, two of them in parallel. The second has an effect once. */
const source = (folder: string): string => `
const { appendFileSync, readFileSync } = require('node:fs');
const { setTimeout } = require('node:timers/promises');
const { defineAgent, defineTask, defineTeam, step } = require(${JSON.stringify(join(ROOT, 'dist', 'index.js'))});
const anything = { '~standard': { version: 1, vendor: 'test', validate: (value) => ({ value }) } };
const write = (file, line) => appendFileSync(${JSON.stringify(folder)} + '/' + file, JSON.stringify(line) + '\\n');
const agent = (name, act) => defineAgent({
  name, description: name, input: anything, output: anything,
  act: async (input, context) => {
    const output = await act(input, context);
    write('runs.jsonl', { key: context.idempotencyKey });
    return output;
  },
});
const first = agent('first', async (n) => (await setTimeout(10), n + 1));
const second = agent('second', (n, { once, idempotencyKey: key }) =>
  once('pay', () => write('effects.jsonl', { key }), {
    reconcile: () => ({ done: readFileSync(${JSON.stringify(join(folder, 'effects.jsonl'))}, 'utf8').includes(key) }),
  }).then(() => n * 2));
const third = agent('third', (n) => n + 3);
const sum = defineTask({
  name: 'sum', description: 'adds', input: anything,
  plan: ({ n }) => {
    const parallel = step(first, n, { id: 'parallel' });
    return step(third, step(second, step(first, n).output).output, { needs: [parallel] });
  },
});
module.exports = defineTeam({ agents: [first, second, third], tasks: [sum] });
`;

const lines = (name: string): { key: string }[] =>
  jsonLines(readFileSync(join(cli.folder.path, name), 'utf8')) as unknown as { key: string }[];

/** Counts only complete lines, because a worker may be writing the last one. */
const countRuns = (): number =>
  readFileSync(join(cli.folder.path, 'runs.jsonl'), 'utf8').split('\n').length - 1;

test(
  'a batch loses no row, repeats no recorded step and doubles no effect, whatever is killed',
  async () => {
    const client = await cli.client();
    const state = { over: false };
    const killing = (async () => {
      for (let kill = 1; !state.over; kill += 1) {
        const worker = cli.start(['worker', '--grace', '0']);
        const before = countRuns();
        const share = (4 * ROWS) / (KILLS + 2);
        if (kill > KILLS) return;
        await until(() => state.over || countRuns() > before + share / 2);
        // Every second worker receives SIGTERM, and has no time to finish its steps.
        worker.kill(kill % 2 === 0 ? 'SIGTERM' : 'SIGKILL');
        await worker.ended;
        if (kill % (KILLS / SERVER_KILLS) < 1) {
          cli.server.kill();
          await cli.startServerAgain();
        }
      }
    })();
    const rows = Array.from({ length: ROWS }, (_, n) => ({ id: `row ${n}`, n }));
    const batch = await client.batch({ task: 'sum', rows, atOnce: AT_ONCE });
    const results: RowResult[] = [];
    for await (const result of batch) results.push(result);
    state.over = true;
    await killing;

    expect(results).toEqual(
      rows.map(({ id, n }) => ({ row: n + 1, id, usage: [], kind: 'completed', output: (n + 1) * 2 + 3 })),
    );
    const effects = lines('effects.jsonl').map(({ key }) => key);
    const runs = lines('runs.jsonl').map(({ key }) => key);
    expect(effects).toHaveLength(ROWS);
    expect(new Set(effects).size).toBe(ROWS);
    expect(new Set(runs).size).toBe(4 * ROWS);
    // Only a step whose result was not recorded yet runs again: at most two per row that was running at a kill.
    expect(runs.length - 4 * ROWS).toBeLessThanOrEqual(2 * KILLS * AT_ONCE);
  },
  rounds(240_000, 3_600_000),
);
