// Worker processes with default settings map rows with effects and model calls. The outside world decides.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { type CliProcess, ROOT, until } from '../../support/cli';
import { CliStage } from '../../support/cli-stage';
import { rounds } from '../../support/size';
import { modelOfFile } from '../../models/scripted';
import { setTimeout as delay } from 'node:timers/promises';

/** More than the 500 rows of one range. */
const ROWS = Number(process.env['CADRE_TEST_ROWS'] ?? rounds(510, 5000));
const PATIENCE = 3_600_000;

const model = modelOfFile();
let stage: CliStage;
beforeAll(async () => void (stage = await CliStage.start()));
afterAll(() => stage.close());

const ledger = (): string => join(stage.folder.path, 'ledger');
const lines = (): string[] => readFileSync(ledger(), 'utf8').split('\n').slice(0, -1);

async function startWorker(): Promise<CliProcess> {
  const path = (...parts: string[]): string => JSON.stringify(join(ROOT, ...parts));
  const source = `
const { appendFileSync } = require('node:fs');
const { z } = require(${path('node_modules', 'zod')});
const { defineAgent, defineTask, defineTeam, modelAgent } = require(${path('dist', 'index.js')});
const note = (line) => appendFileSync(${JSON.stringify(ledger())}, line + '\\n');
const common = { description: 'Works', input: z.number() };
const writer = modelAgent({ ...common, name: 'writer', instructions: 'Write.', model: 'openai/gpt-6-luna' });
const book = defineAgent({
  ...common,
  name: 'book',
  output: z.null(),
  act: (seat) => (note('+' + seat), null),
  compensate: ({ input }) => note('-' + input),
});
const row = defineTask({
  ...common,
  name: 'row',
  run: async (seat, { call }) => (await call(writer, seat), call(book, seat)),
});
const all = defineTask({
  ...common,
  name: 'all',
  async run(length, { map }) {
    const { completed } = await map(row, Array.from({ length }, (_, seat) => seat));
    throw new Error('Failed after ' + completed + ' rows');
  },
});
module.exports = defineTeam({ agents: [writer, book], tasks: [row, all] });`;
  const { OPENAI_BASE_URL = '', OPENAI_API_KEY = '' } = process.env;
  const config = stage.folder.write('cadre.config.js', source);
  const worker = stage.start(['worker', '--config', config], { OPENAI_BASE_URL, OPENAI_API_KEY });
  await until(() => /worker ready/.test(worker.stdout + worker.stderr), PATIENCE);
  return worker;
}

test(
  `a task that fails after ${ROWS} rows leaves nothing, also if a worker dies in the undo, and its cost is the bill`,
  async () => {
    stage.folder.write('ledger', '');
    model.becomes(() => ({ kind: 'answer', text: 'Done', usage: { inputTokens: 20, outputTokens: 10 } }));
    const [client, worker] = await Promise.all([stage.client(), startWorker()]);
    const task = await client.start('all', ROWS, { budget: { calls: ROWS } });
    while (lines().length < 1.2 * ROWS) await delay(200);
    worker.kill('SIGKILL');
    expect(lines().length).toBeLessThan(2 * ROWS);
    await startWorker();
    await expect(task.result()).rejects.toThrow(`Failed after ${ROWS} rows`);

    const last = new Map(lines().map((line) => [line.slice(1), line[0]]));
    expect([last.size, [...last].filter(([, sign]) => sign !== '-')]).toEqual([ROWS, []]);
    const bill = { calls: ROWS, tokens: 30 * ROWS };
    expect(model.calls).toHaveLength(ROWS);
    expect((await task.cost()).total).toMatchObject(bill);
    expect((await client.cost()).total).toMatchObject(bill);
  },
  PATIENCE,
);
