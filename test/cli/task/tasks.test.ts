// Runs tasks of the configuration from the command line, against a real server.
import { json, sane } from '../../support/cli';
import { CliStage } from '../../support/cli-stage';

let cli: CliStage;

beforeAll(async () => {
  cli = await CliStage.start();
  cli.folder.install('zod');
  cli.folder.write(
    'cadre.config.ts',
    `import { defineAgent, defineConfig, defineTask, step } from 'cadre';
    import { z } from 'zod';
    const echo = defineAgent({ name: 'echo', description: 'Echoes', input: z.unknown(), output: z.unknown(), act: (input) => input });
    const note = defineTask({
      name: 'note',
      description: 'Writes a note',
      input: z.object({ topic: z.string(), words: z.number().default(300), tags: z.array(z.string()).optional(), draft: z.boolean().optional() }),
      plan: (input) => step(echo, input),
    });
    export default defineConfig({ cadre: 'notes', agents: [echo], tasks: [note], embedded: false });`,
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

test('a goal goes to the only agent, and a team of several agents needs a plan, which is reported before anything starts', async () => {
  const agent = (name: string) =>
    `defineAgent({ name: '${name}', description: 'x', input: z.object({ text: z.string() }), output: z.string(), act: ({ text }) => text.toUpperCase() })`;
  const config = (name: string, rest: string) =>
    cli.folder.write(
      name,
      `const { defineAgent } = require('cadre'); const { z } = require('zod'); module.exports = { cadre: 'notes', ${rest} };`,
    );
  const one = config('one.js', `agents: [${agent('shout')}]`);
  const ended = await cli.run(['run', 'hello', '--config', one, '--json', '--cadre', 'one']);
  expect(json(ended)).toMatchObject({ outputs: { shout: 'HELLO' } });
  for (const embedded of [true, false]) {
    const two = config(
      `two-${embedded}.js`,
      `agents: [${agent('shout')}, ${agent('writer')}], embedded: ${embedded}`,
    );
    const refused = await cli.run(['run', 'hello', '--config', two]);
    expect(refused.code).toBe(2);
    expect(refused.stdout).toMatch(
      /^✗ There is no plan and no planner .*\(agents: shout, writer\)\n {2}→ .*cadre tasks.*--plan.*planner.*CADRE_MODEL/,
    );
  }
});

test.each([
  [['note'], /does not match its schema: topic: .*; got \{\}: cadre run note --topic <string>/],
  [['note', '--topic', 'x', '--words', 'few'], /words: .*; got \{"topic":"x","words":"few"\}: cadre run/],
  [['note', '--version', '1.2.3'], /does not take --version: cadre run note --topic <string>/],
  [['note', '--topc', 'x'], /does not take --topc: cadre run note --topic <string>/],
  [['note', '--input', '{'], /--input is not JSON/],
  [['nota', '--topic', 'x'], /unknown option '--topic': "nota" is not the name of a task \(tasks: note\)/],
])('cadre run %j is rejected before anything starts', async (args, message) => {
  const ended = await cli.run(['run', ...args]);
  expect(ended.code).toBe(2);
  expect(ended.stdout).toMatch(message);
  expect(ended.stdout).not.toContain('Temporal');
});
