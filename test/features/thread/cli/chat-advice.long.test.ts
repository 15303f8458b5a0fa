// Checks that a person in `cadre chat` can find the cost of a turn, and gets advice that applies to a chat.
import { join } from 'node:path';
import { unlessNotFound } from '../../../../src/client/connection/grpc-status';
import { ScriptedModel } from '../../../../src/testing/scripted-model';
import { ROOT, jsonLines, until } from '../../../support/cli';
import { CliStage } from '../../../support/cli-stage';

const { startRequestCounter } = require('../../../../bench/interfaces/request-counter') as {
  startRequestCounter: (port: number) => Promise<{ port: number; count: number; stop: () => void }>;
};

let cli: CliStage;
let model: ScriptedModel;

beforeAll(async () => {
  model = await ScriptedModel.start(
    ({ messages }) =>
      messages.at(-1)?.text.includes('ship')
        ? { kind: 'answer', toolCalls: [{ name: 'shipping', input: { order: 1 } }] }
        : 'Hello.',
    { strict: true },
  );
  cli = await CliStage.start();
  cli.folder.write(
    'cadre.config.js',
    `const { ApplicationFailure, defineAgent, defineTeam, modelAgent } = require(${JSON.stringify(join(ROOT, 'dist', 'index.js'))});
const { z } = require(${JSON.stringify(join(ROOT, 'node_modules', 'zod'))});
const shipping = defineAgent({
  name: 'shipping', description: 'Ships', input: z.object({ order: z.number() }), output: z.string(),
  act() { throw ApplicationFailure.nonRetryable('No carrier'); },
});
module.exports = defineTeam({
  agents: [modelAgent({ name: 'clerk', description: 'Helps', model: 'compatible/scripted', instructions: 'Help.', agents: [shipping] })],
});`,
  );
  await cli.start(['worker'], { CADRE_MODEL_URL: model.url }).says(/worker ready/);
});

afterAll(async () => {
  await cli.close();
  await model.close();
});

function chat(input: string, args: string) {
  cli.folder.write('input.txt', input);
  return cli.shell(`$CADRE chat ${args} --no-worker < input.txt`);
}

test('`cadre cost` lists the turns of a thread', async () => {
  expect((await chat('Hi\nPlease ship\n', 'clerk --thread lamp')).stdout).toContain('`cadre cost lamp`');
  const { code, stdout } = await cli.run(['cost', 'lamp']);
  expect(stdout).toMatch(/^lamp {2}2 turns, 2 calls/);
  expect(stdout).toMatch(/turn-\w+ +completed +Hi +1 .*\n +turn-\w+ +failed +Please ship +1 /);
  expect(code).toBe(0);
  expect(jsonLines((await cli.run(['cost', 'lamp', '--json'])).stdout)).toMatchObject([
    { thread: 'lamp', total: { calls: 2 }, latest: [{ cost: { calls: 1 } }, { status: 'failed' }] },
  ]);
});

test('`cadre cost` sends no request per turn, and shows the cost of each turn as its task does', async () => {
  await chat('Hi\n', 'clerk --thread one');
  await chat('Hi\nPlease ship\nHi\n', 'clerk --thread three');
  const counter = await startRequestCounter(Number(cli.server.address.split(':')[1]));
  const readCost = async (thread: string) => {
    const before = counter.count;
    const { stdout } = await cli.run(['cost', thread, '--json', '--address', `127.0.0.1:${counter.port}`]);
    const [{ latest }] = jsonLines(stdout) as [{ latest: { turn: string; cost: unknown }[] }];
    return { latest, requests: counter.count - before };
  };
  const [one, three] = [await readCost('one'), await readCost('three')];
  counter.stop();
  expect(three.latest).toHaveLength(3);
  expect(three.requests).toBe(one.requests);
  const client = await cli.client();
  for (const { turn, cost } of three.latest) expect(cost).toEqual((await client.task(turn).cost()).total);
});

test('`cadre cost` shows the cost of a turn whose history was deleted', async () => {
  await chat('Hi\n', 'clerk --thread expired');
  const before = await cli.json(['cost', 'expired']);
  expect(before).toMatchObject({ latest: [{ cost: { calls: 1 } }] });
  const [{ turn }] = before['latest'] as [{ turn: string }];
  const { workflow, workflowService } = (await cli.client()).temporal;
  await workflowService.deleteWorkflowExecution({
    namespace: cli.server.namespace,
    workflowExecution: { workflowId: turn },
  });
  await until(async () => (await workflow.getHandle(turn).describe().catch(unlessNotFound)) === undefined);
  expect(await cli.json(['cost', 'expired'])).toEqual(before);
});

test('`cadre cost` fails for an id that is neither a task nor a thread', async () => {
  const { code, stdout } = await cli.run(['cost', 'nothing']);
  expect(stdout).toContain('There is no task "nothing"');
  expect(code).toBe(1);
});

test('`cadre show` advises a new message after a failed turn, because a fork adds no answer', async () => {
  const [turn = ''] = /turn-\w+/.exec((await chat('Please ship\n', 'clerk')).stdout) ?? [];
  expect((await cli.run(['show', turn])).stdout).toContain('→ Fix the cause, then send the message again.');
});

test('a reached budget names the flags that continue the chat', async () => {
  const { stdout } = await chat('Hi\nHi\n', 'clerk --thread short --budget calls=1');
  expect(stdout).toMatch(/→ .*--thread short and a higher `calls` in --budget.*\n\n/);
  expect((await chat('Hi\n', 'clerk --thread short --budget calls=2')).code).toBe(0);
  const [turn = ''] = /turn-\w+/.exec((await cli.run(['cost', 'short'])).stdout) ?? [];
  for (const id of ['short', turn]) expect((await cli.run(['budget', id])).stdout).toMatch(/calls +2 +2 /);
});

test('an agent that takes no text is explained', async () => {
  expect((await chat('Hi\n', 'shipping')).stdout).toMatch(/→ .*input schema accepts a string/);
});
