// Runs `cadre answer` against a real server, after an incompatible change of a workflow.
import { join } from 'node:path';
import { type CliProcess, ROOT, until } from '../../support/cli';
import { CliStage } from '../../support/cli-stage';

const SOURCE = `
const { defineAgent, defineTeam } = require(${JSON.stringify(join(ROOT, 'dist', 'index.js'))});
const anything = { '~standard': { version: 1, vendor: 'test', validate: (value) => ({ value }) } };
const pay = defineAgent({ name: 'pay', description: 'Pays', input: anything, output: anything, act: () => 'paid' });
module.exports = defineTeam({ cadre: 'changed', workflows: './flows.js', agents: [pay] });
`;

let cli: CliStage;
beforeAll(async () => {
  cli = await CliStage.start();
});
afterAll(() => cli.close());

test('an answer to a task that cannot replay fails with the reason', async () => {
  const flags = ['--config', cli.folder.write('changed.js', SOURCE)];
  const deploy = async (first: string): Promise<CliProcess> => {
    cli.folder.write(
      'flows.js',
      `const { Saga } = require(${JSON.stringify(join(ROOT, 'dist', 'workflows'))});
      exports.flow = async () => { ${first}; return new Saga().step('pay', { agent: 'pay', input: 1, approval: { answerWithin: 3600000 } }); };`,
    );
    const worker = cli.start(['worker', ...flags]);
    await until(() => worker.stdout.includes('worker ready'), 90_000);
    return worker;
  };
  const old = await deploy('await new Promise((done) => setTimeout(done, 1))');
  const client = await cli.client('changed');
  await client.temporal.workflow.start('flow', { workflowId: 'changed', taskQueue: 'changed' });
  await until(() =>
    client
      .task('changed')
      .question('pay')
      .then(Boolean, () => false),
  );
  old.kill('SIGINT');
  await old.ended;
  await deploy('');
  for (const outcome of ['may still take effect', 'nothing was sent']) {
    const message: unknown = expect.stringMatching(`${outcome}.*Nondeterminism`);
    expect(await cli.json(['answer', 'changed', 'pay', 'yes', ...flags])).toMatchObject({
      error: { type: 'WorkflowStuck', message },
    });
  }
}, 240_000);
