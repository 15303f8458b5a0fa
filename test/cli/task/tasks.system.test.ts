// Runs tasks of the configuration from the command line, against a real server.
import { json, sane } from '../../support/cli';
import { CliStage } from '../../support/cli-stage';

let cli: CliStage;

beforeAll(async () => {
  cli = await CliStage.start();
  cli.folder.install('zod');
  cli.folder.write(
    'cadre.config.ts',
    `import { defineAgent, defineTask, defineTeam, step } from 'cadre';
    import { z } from 'zod';
    const echo = defineAgent({ name: 'echo', description: 'Echoes', input: z.unknown(), output: z.unknown(), act: (input) => input });
    const note = defineTask({
      name: 'note',
      description: 'Writes a note',
      input: z.object({ topic: z.string(), words: z.number().default(300), tags: z.array(z.string()).optional(), draft: z.boolean().optional() }),
      plan: (input) => step(echo, input),
    });
    export default defineTeam({ cadre: 'notes', agents: [echo], tasks: [note] });`,
  );
});

afterAll(() => cli.close());

test('cadre tasks shows how to run each task, and in JSON the schemas of the inputs', async () => {
  const ended = await cli.run(['tasks']);
  sane(ended);
  expect(ended.stdout).toBe(
    'cadre run note --topic <string> [--words <number>] [--tags <array>] [--draft]\n  Writes a note\n',
  );
  expect(json(await cli.run(['tasks', '--json']))).toMatchObject({
    tasks: [{ name: 'note', description: 'Writes a note', input: { required: ['topic'] } }],
  });
});

test('cadre run takes the fields of a task as options, and prints what the task returns', async () => {
  const fields = ['--topic', 'the tides', '--tags', 'sea', '--words=5', '--tags', 'moon', '--draft'];
  const ended = await cli.run(['run', 'note', '--json', ...fields]);
  expect(json(ended)).toMatchObject({
    status: 'completed',
    outputs: { topic: 'the tides', words: 5, tags: ['sea', 'moon'], draft: true },
  });
  expect(ended.stderr).toContain('goal    note: topic the tides');
});

test('a team without a planner refuses a goal before anything starts, also as a plain object', async () => {
  const config = cli.folder.write(
    'plain.js',
    `const { defineAgent } = require('cadre'); const { z } = require('zod');
    module.exports = { agents: [defineAgent({ name: 'shout', description: 'x', input: z.string(), output: z.string(), act: (text) => text })] };`,
  );
  const refused = await cli.run(['run', 'say hello', '--config', config]);
  expect(refused.code).toBe(2);
  expect(refused.stdout).toMatch(/^✗ No task is named "say hello" \(tasks: none\)/);
});

test.each([
  [['note'], /does not match its schema: topic: .*; got \{\}: cadre run note --topic <string>/],
  [['note', '--topic', 'x', '--words', 'few'], /words: .*; got \{"topic":"x","words":"few"\}: cadre run/],
  [['note', '--version', '1.2.3'], /does not take --version: cadre run note --topic <string>/],
  [['note', '--topc', 'x'], /does not take --topc: cadre run note --topic <string>/],
  [['note', '--input', '{'], /--input is not JSON/],
  [['nota', '--topic', 'x'], /No task is named "nota" \(tasks: note\)/],
])('cadre run %j is rejected before anything starts', async (args, message) => {
  const ended = await cli.run(['run', ...args]);
  expect(ended.code).toBe(2);
  expect(ended.stdout).toMatch(message);
  expect(ended.stdout).not.toContain('Temporal');
});
