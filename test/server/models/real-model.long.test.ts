// Agents call a real small model, on a real server. Its answers are unpredictable, but each run must end
// well.
import { join } from 'node:path';
import type { CadreClient } from '../../../src/assembly/cadre-client';
import type { TaskHandle } from '../../../src/assembly/task-handle';
import type { CadreError } from '../../../src/core/errors/failures';
import { valueAt } from '../../../src/core/values/json';
import { usageOf } from '../../../src/core/task/usage';
import { step } from '../../support/agents';
import { ROOT } from '../../support/cli';
import { CliStage } from '../../support/cli-stage';
import { HAS_REAL_MODEL, RealModel } from '../../support/real-model';

const MINUTE = 60_000;

let model: RealModel | undefined;
let cli: CliStage;
let client: CadreClient;

beforeAll(async () => {
  if (!HAS_REAL_MODEL) return;
  model = await RealModel.start({ seed: 7 });
  cli = await CliStage.start();
  cli.folder.write('cadre.config.js', TEAM);
  client = await cli.client();
  await cli.start(['worker'], environment()).says(/worker ready/);
}, 10 * MINUTE);

afterAll(async () => {
  await cli?.close();
  await model?.close();
});

const environment = (): Record<string, string> => ({ CADRE_MODEL_URL: model?.url ?? '' });

const TEAM = `
const { z } = require(${JSON.stringify(join(ROOT, 'node_modules', 'zod'))});
const { defineConfig, modelAgent } = require(${JSON.stringify(join(ROOT, 'dist', 'index.js'))});
const agent = (name, more) => modelAgent({
  name,
  description: 'asks a small model',
  model: 'compatible/smollm2',
  instructions: 'Answer in one short sentence.',
  maxOutputTokens: 200,
  policy: { heartbeatTimeout: '2s' },
  ...more,
});
module.exports = defineConfig({
  embedded: false,
  agents: [agent('talker'), agent('judge', { output: z.object({ capital: z.string(), certain: z.boolean() }) })],
});
`;

/** Possible outcomes of a run with such a model. */
const ENDS: readonly unknown[] = ['completed', 'ModelOutputInvalid'];
async function endOf(task: TaskHandle): Promise<unknown> {
  const end = await task.result().then(
    () => 'completed',
    (error: CadreError) => valueAt(error.details, ['failed', 'failure', 'type']) ?? error.type,
  );
  const [usage] = usageOf((await task.describe()).state);
  expect(usage).toMatchObject({ model: 'compatible/smollm2', inputTokens: expect.any(Number) });
  expect(usage?.outputTokens).toBeGreaterThan(0);
  return end;
}

const ask = (agent: string, ...ids: string[]): Promise<TaskHandle> =>
  client.start({
    goal: 'What is the capital of France?',
    plan: { steps: ids.map((id) => step(id, agent)) },
  });

(HAS_REAL_MODEL ? describe : describe.skip)('with a real small model', () => {
  test(
    'text and structured answers end well',
    async () => {
      expect(ENDS).toContain(await endOf(await ask('talker', 'text')));
      expect(ENDS).toContain(await endOf(await ask('judge', 'schema')));
    },
    5 * MINUTE,
  );

  test(
    'six concurrent agents end well, and their answers are streamed',
    async () => {
      const task = await ask('talker', 'a', 'b', 'c', 'd', 'e', 'f');
      const streamed: string[] = [];
      const stream = (async () => {
        for await (const { text } of task.stream()) streamed.push(text);
      })();
      expect(ENDS).toContain(await endOf(task));
      await stream;
      expect(streamed.join('')).not.toBe('');
    },
    10 * MINUTE,
  );

  test(
    'a worker that is killed during an answer leaves the step to the next one',
    async () => {
      const start = ['worker', '--cadre', 'killed'];
      const worker = cli.start(start, environment());
      await worker.says(/worker ready/);
      const killed = await cli.client('killed');
      const task = await killed.start({
        goal: 'Tell a long story.',
        plan: { steps: [step('story', 'talker')] },
      });
      for await (const { text } of task.stream()) if (text !== '') break;
      worker.kill('SIGKILL');
      await worker.ended;
      await cli.start(start, environment()).says(/worker ready/);
      expect(ENDS).toContain(await endOf(task));
    },
    5 * MINUTE,
  );
});
