import { join } from 'node:path';
import { CadreClient } from '../../../src/assembly/cadre-client';
import { connect } from '../../../src/client/connection/connection';
import { deployFunction } from '../../../src/features/lambda/client/functions';
import { openArtifacts } from '../../../src/storage/open-artifacts';
import { LambdaEmulator } from '../../../src/testing';
import { Cli, until } from '../../support/cli';
import { startDevServer } from '../../support/dev-server';
import { OtlpReceiver } from '../../support/otlp-receiver';
import { S3Server } from '../../support/s3-server';
import { TemporaryFolder } from '../../support/temporary-folder';
import { inCallerSpan, writeTeam } from './team';

const LAMBDA = `
import { lambdaWorker } from 'cadre/lambda';
import config from './cadre.config';

export const handler = lambdaWorker(config, { idle: 1000 });
`;

test('a built function exports its spans before it returns, and one trace spans its invocations', async () => {
  const project = new TemporaryFolder();
  writeTeam(project);
  project.write('lambda.ts', LAMBDA);
  const arch = process.arch === 'arm64' ? 'arm64' : 'x64';
  const built = await new Cli(project, { OPENAI_API_KEY: 'key' }).json([
    'build',
    'lambda',
    'lambda.ts',
    '--arch',
    arch,
  ]);
  const [s3, receiver, emulator] = await Promise.all([
    S3Server.start(),
    OtlpReceiver.start(),
    LambdaEmulator.start({ functions: {} }),
  ]);
  const server = await startDevServer({ controller: { awsEndpoint: emulator.url } });
  const environment = {
    ...s3.environment(),
    TEMPORAL_ADDRESS: server.address,
    OTEL_EXPORTER_OTLP_ENDPOINT: receiver.url,
    // Only a flush can export spans.
    OTEL_BSP_SCHEDULE_DELAY: '3600000',
  };
  const temporal = await connect({ address: server.address, namespace: server.namespace, configured: true });
  const client = new CadreClient(temporal, { artifacts: openArtifacts(s3.environment()) });
  try {
    await emulator.deploy('shop:1', { handler: join(String(built['folder']), 'index.js'), environment });
    await deployFunction(temporal, 'cadre', { arn: emulator.arn('shop:1') });
    const traceId = await inCallerSpan(() => client.start('confirm', {}, { id: 'asking' }));
    await until(async () => (await client.inbox()).length > 0);
    await emulator.settled();
    expect(receiver.paths(traceId)).toEqual(['? > invoke_agent asks']);
    const task = client.task('asking');
    const step = (await client.inbox())[0]?.step ?? '';
    await task.answer(step, 'yes', { hash: (await task.question(step)).hash });
    await task.result();
    await emulator.settled();
    const agent = '? > invoke_workflow confirm > invoke_agent asks';
    expect(receiver.paths(traceId)).toEqual(['? > invoke_workflow confirm', agent, agent]);
  } finally {
    await client.close();
    await server.stop();
    await Promise.all([emulator.stop(), s3.close(), receiver.close()]);
    project.remove();
  }
}, 400_000);
