// Agents use the tools of an MCP server, which is a separate program, while workers are killed, on a real
// server.
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { CadreClient } from '../../src/assembly/cadre-client';
import type { TaskHandle } from '../../src/assembly/task-handle';
import { type Script, ScriptedModel } from '../../src/testing/scripted-model';
import { step } from '../support/agents';
import { ROOT, until } from '../support/cli';
import { CliStage } from '../support/cli-stage';
import { type Death, carriedOut, dyingAtRecords, repeatedCalls } from '../support/dying-workers';
import { logOf } from '../support/team-processes';

const SERVER = join(ROOT, 'test', 'models', 'mcp', 'server.js');

let model: ScriptedModel;
let cli: CliStage;
let client: CadreClient;

beforeAll(async () => {
  model = await ScriptedModel.start(script, { strict: true });
  cli = await CliStage.start();
  cli.folder.write('cadre.config.js', teamOf(cli.folder.path));
  client = await cli.client();
  await cli.start(['worker', '--role', 'leader', '--role', 'workflows']).says(/worker ready/);
});
afterAll(async () => {
  await cli.close();
  await model.close();
});
beforeEach(() => {
  model.calls.length = 0;
  cli.folder.write('seen', '');
});

/** Reads two files, and answers with the text of the second. */
const script: Script = ({ turn, messages }) => {
  const [path] = ['a.txt', 'b.txt'].slice(turn - 1);
  if (path === undefined) return messages.at(-1)?.text ?? '';
  return { kind: 'answer', toolCalls: [{ name: 'files_read_file', input: { path } }] };
};

function teamOf(folder: string): string {
  return `${dyingAtRecords(folder)}
const { defineTeam, modelAgent } = require(${JSON.stringify(join(ROOT, 'dist', 'index.js'))});
// Load the package now. Loading it while an agent runs would delay heartbeats.
require(${JSON.stringify(join(ROOT, 'node_modules', 'ai'))});
module.exports = defineTeam({
  agents: [
    modelAgent({
      name: 'reader',
      description: 'reads files',
      model: 'compatible/scripted',
      instructions: 'Do as you are told.',
      mcp: {
        files: {
          command: process.execPath,
          args: [${JSON.stringify(SERVER)}, ${JSON.stringify(folder)}],
          tools: { read_file: { effect: 'read' } },
        },
      },
      // The tests count the calls, so only a kill may end an attempt.
      policy: { heartbeatTimeout: '5s', retry: { initialInterval: '10ms', backoffCoefficient: 1, maximumAttempts: 20 } },
    }),
  ],
});
`;
}

/**
 * Runs the step `id` with workers that die as in `dies`. Returns the task and the number of workers that
 * died.
 */
async function done(id: string, dies?: Death): Promise<{ task: TaskHandle; died: number }> {
  const task = await client.start({ goal: 'to read', plan: { steps: [step(id, 'reader')] } }, { id });
  const environment = { CADRE_MODEL_URL: model.url, ...(dies === undefined ? {} : { DIES: dies }) };
  return { task, died: await carriedOut(cli, task, environment) };
}

/**
 * Returns the log of the server without its end, because a killed worker does not close the server properly.
 */
const seen = (): string[] =>
  readFileSync(join(cli.folder.path, 'seen'), 'utf8')
    .split('\n')
    .filter((line) => line !== '' && line !== 'closed');

const runsStill = (): boolean =>
  spawnSync('ps', ['-ww', '-eo', 'args'], { encoding: 'utf8' }).stdout.includes(
    `${SERVER} ${cli.folder.path}`,
  );

const turns = (): number[] => model.calls.map(({ request }) => request.turn);

test('the tools of a server are offered and called, and the server ends with its worker', async () => {
  const { task } = await done('reads');
  expect(await task.result()).toEqual({ reads: expect.stringContaining('\nthe text of b.txt\n') as string });
  expect(seen()).toEqual(['started', 'read a.txt', 'read b.txt']);
  expect(turns()).toEqual([1, 2, 3]);
  expect(model.calls[0]?.request.tools.map(({ name }) => name)).toEqual(['files_read_file']);
  await until(() => !runsStill(), 5000);
  expect(await logOf(task)).toContainEqual(
    expect.objectContaining({
      type: 'decisionsRecorded',
      decisions: { value: [expect.objectContaining({ type: 'toolsOffered' })] },
    }),
  );
});

test('if workers are killed after each record, no call is repeated', async () => {
  const { task, died } = await done('after', 'after tool');
  expect(died).toBe(3);
  expect(await task.result()).toEqual({ after: expect.stringContaining('\nthe text of b.txt\n') as string });
  // One start to list the tools, and one for each call that was not recorded yet.
  expect(seen()).toEqual(['started', 'started', 'read a.txt', 'started', 'read b.txt']);
  expect(turns()).toEqual([1, 2, 3]);
  expect(await repeatedCalls(task)).toEqual([]);
  await until(() => !runsStill(), 5000);
});

test('if a worker is killed before a record, that tool is called once more, and the log shows it', async () => {
  const { task, died } = await done('before', 'before tool');
  expect(died).toBe(3);
  await task.result();
  expect(seen().filter((line) => line !== 'started')).toEqual([
    'read a.txt',
    'read a.txt',
    'read b.txt',
    'read b.txt',
  ]);
  expect(turns()).toEqual([1, 2, 3]);
  const names = ['files: tools/list', 'files_read_file', 'files_read_file'];
  expect(await repeatedCalls(task)).toEqual(
    names.map((name) => ({ kind: 'tool', name, tries: 2, unseen: 1 })),
  );
});
