// Checks that the folder which `cadre build lambda` makes runs without the original project and without
// node_modules.
import { execFile } from 'node:child_process';
import { cpSync, renameSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { CadreClient } from '../../../src/assembly/cadre-client';
import { connect } from '../../../src/client/connection/connection';
import { deployFunction } from '../../../src/features/lambda/client/functions';
import { openArtifacts } from '../../../src/storage/open-artifacts';
import { LambdaEmulator } from '../../../src/testing';
import type { FunctionFolder } from '../../../src/features/lambda/worker/build-function';
import { CLI, ROOT } from '../../support/cli';
import { startDevServer } from '../../support/dev-server';
import { isAllowedForFunction } from '../../support/function-role';
import { S3Server } from '../../support/s3-server';
import { TemporaryFolder } from '../../support/temporary-folder';

const AGENTS = `
import { defineAgent } from 'cadre';
import { z } from 'zod';

export const greeter = defineAgent({
  name: 'greeter',
  description: 'greets',
  input: z.object({ name: z.string() }),
  output: z.string(),
  policy: { breaker: { key: 'greetings' } },
  act: async ({ name }): Promise<string> => \`Hello, \${name}\`,
});

export const noter = defineAgent({
  name: 'noter',
  description: 'saves a fact about the user',
  input: z.string(),
  output: z.null(),
  act: (fact, { knowledge }) => (knowledge.per('user.id').set('facts').add(fact), null),
});
`;
const CONFIG = `
import { defineTeam } from 'cadre';
import { researchTeam } from 'cadre/research';

const { greeter, noter } = await import('./agents');
export default defineTeam({ cadre: 'shop', agents: [greeter, noter, ...researchTeam()], workflows: './workflows' });
`;
const WORKFLOWS = `export async function double(value: number): Promise<number> { return 2 * value; }`;
const LAMBDA = `
import { lambdaWorker } from 'cadre/lambda';
import config from './cadre.config';

export const handler = lambdaWorker(config, { idle: 1000 });
`;

test('a built function runs tasks, custom workflows and agents that need threads', async () => {
  const project = new TemporaryFolder();
  const files = {
    'agents.ts': AGENTS,
    'cadre.config.ts': CONFIG,
    'workflows.ts': WORKFLOWS,
    'lambda.ts': LAMBDA,
  };
  for (const [name, text] of Object.entries(files)) project.write(name, text);
  project.write('package.json', '{ "type": "module" }');
  project.install('zod');
  const arch = process.arch === 'arm64' ? 'arm64' : 'x64';
  const args = [CLI, 'build', 'lambda', 'lambda.ts', '--arch', arch, '--json'];
  const { stdout } = await promisify(execFile)(process.execPath, args, { cwd: project.path });
  const { folder, bytes, zippedBytes } = JSON.parse(stdout) as FunctionFolder;
  expect(zippedBytes).toBeLessThan(22e6);
  // The SDK's native library is left out, because its size changes with the SDK and not with the build.
  const platform = `${arch === 'arm64' ? 'aarch64' : 'x86_64'}-unknown-linux-gnu`;
  expect(bytes - statSync(join(folder, 'releases', platform, 'index.node')).size).toBeLessThan(38e6);
  const elsewhere = new TemporaryFolder();
  const task = join(elsewhere.path, 'task');
  renameSync(folder, task);
  project.remove();

  const s3 = await S3Server.start();
  s3.isAllowed = isAllowedForFunction;
  const emulator = await LambdaEmulator.start({ functions: {} });
  const server = await startDevServer({ controller: { awsEndpoint: emulator.url } });
  // The keys are in a profile, so that the function needs AWS's credential chain.
  const { AWS_ACCESS_KEY_ID: id, AWS_SECRET_ACCESS_KEY: key, ...bucket } = s3.environment();
  elsewhere.write('.aws/credentials', `[default]\naws_access_key_id=${id}\naws_secret_access_key=${key}\n`);
  const environment = { TEMPORAL_ADDRESS: server.address, HOME: elsewhere.path, ...bucket };
  const temporal = await connect({ address: server.address, namespace: server.namespace, configured: true });
  const client = new CadreClient(temporal, { cadre: 'shop', artifacts: openArtifacts(s3.environment()) });
  try {
    await emulator.deploy('shop:1', { handler: join(task, 'index.js'), environment });
    await deployFunction(temporal, 'shop', { arn: emulator.arn('shop:1') });
    const greeting = await client.start({
      goal: 'to greet',
      plan: { steps: [{ id: 'greet', agent: 'greeter', instruction: 'greet', input: { name: 'Ada' } }] },
    });
    expect(await greeting.result()).toEqual({ greet: 'Hello, Ada' });
    const user = client.knowledge.per('user.id', 'ada');
    for (const fact of '1234567') await user.change((knowledge) => knowledge.set('facts').add(fact));
    const steps = [{ id: 'note', agent: 'noter', instruction: 'note', input: '8' }];
    await (
      await client.start({ goal: 'to save', plan: { steps }, context: { user: { id: 'ada' } } })
    ).result();
    // The eighth save removes the records of the first seven.
    expect(s3.received.filter(({ method }) => method === 'DELETE')).not.toEqual([]);
    expect((await user.read()).crdts).toMatchObject([{ value: '12345678'.split('') }]);
    const options = { taskQueue: 'shop', workflowId: 'double', args: [21] };
    expect(await temporal.workflow.execute('double', options)).toBe(42);
    const docs = join(elsewhere.path, 'handbook');
    cpSync(join(ROOT, 'examples', 'handbook'), docs, { recursive: true });
    const research = await client.start({ goal: 'Who may approve a failover?', docs });
    expect(JSON.stringify(await research.result())).toContain('failover');
    await emulator.settled();
    expect(s3.received.filter(({ status }) => status === 403)).toEqual([]);
    expect(emulator.invocations.filter(({ outcome }) => outcome !== 'succeeded')).toEqual([]);
  } finally {
    await client.close();
    await server.stop();
    await emulator.stop();
    await s3.close();
    elsewhere.remove();
  }
}, 300_000);
