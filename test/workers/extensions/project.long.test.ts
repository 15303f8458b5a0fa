// A project whose configuration changes the workflow bundle, run by the command line and as a built function.
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { connect } from '../../../src/client/connection/connection';
import { deployFunction } from '../../../src/features/lambda/client/functions';
import { LambdaEmulator } from '../../../src/testing';
import { Cli } from '../../support/cli';
import { type DevServer, startDevServer } from '../../support/dev-server';
import { S3Server } from '../../support/s3-server';
import { TemporaryFolder } from '../../support/temporary-folder';
import { key } from './stage';

jest.setTimeout(400_000);

const FILES = {
  'converter.ts': `
    import { defaultPayloadConverter as json } from '@temporalio/common';
    const bytes = (text: string) => Uint8Array.from(text, (one) => one.charCodeAt(0));
    export const payloadConverter = {
      toPayload: (value: unknown) => ({ metadata: { encoding: bytes('own') }, data: json.toPayload({ value }).data }),
      fromPayload({ metadata, data }: any) {
        if (String.fromCharCode(...metadata.encoding) !== 'own') throw new Error('not written by this converter');
        return json.fromPayload<any>({ metadata: { encoding: bytes('json/plain') }, data }).value;
      },
    };`,
  'mark.ts': `
    export const interceptors = () => ({
      outbound: [{ scheduleActivity: (input: any, next: any) => next({ ...input, headers: { ...input.headers, mark: {} } }) }],
    });`,
  'cadre.config.ts': `
    import { writeFileSync } from 'node:fs';
    import { defineAgent, defineTask, defineTeam } from 'cadre';
    import { z } from 'zod';
    const echo = defineAgent({ name: 'echo', description: 'echoes', input: z.string(), output: z.string(), act: (text) => text });
    const say = defineTask({ name: 'say', description: 'says', input: z.object({ text: z.string() }), run: ({ text }, { call }) => call(echo, text) });
    const note = (name: string) => (options: any) => (writeFileSync(process.env.HOME + '/' + name, ''), options);
    export default defineTeam({
      agents: [echo],
      tasks: [say],
      dataConverter: { payloadConverterPath: './converter' },
      interceptors: {
        workflowModules: ['./mark'],
        activity: [() => ({ inbound: { execute: (input, next) => next(input.headers.mark ? note('marked')(input) : input) } })],
      },
      plugins: [{ name: 'notes', configureConnection: note('connection'), configureNativeConnection: note('native'), configureBundler: note('bundler') }],
      encryptionKeys: async () => '${key('one', 1)}',
    });`,
  'lambda.ts': `
    import { lambdaWorker } from 'cadre/lambda';
    import config from './cadre.config';
    export const handler = lambdaWorker(config);`,
};

const folder = TemporaryFolder.ofEachTest();
let server: DevServer;
let emulator: LambdaEmulator;
let cli: Cli;

beforeEach(async () => {
  emulator = await LambdaEmulator.start({ functions: {} });
  server = await startDevServer({ controller: { awsEndpoint: emulator.url } });
  folder.install('zod', '@temporalio');
  for (const [name, text] of Object.entries(FILES)) folder.write(name, text);
  cli = Cli.at(server, folder);
});
afterEach(async () => {
  await cli.stop();
  await server.stop();
  await emulator.stop();
});

const missingNotes = (...names: string[]): string[] =>
  names.filter((name) => !existsSync(join(folder.path, name)));

test('the command line uses the converter, interceptors, plugins and keys of the configuration', async () => {
  expect(await cli.json(['run', 'say', '--text', 'whisper', '--id', 'first'])).toMatchObject({
    outputs: 'whisper',
  });
  expect(missingNotes('marked', 'connection', 'native', 'bundler')).toEqual([]);
  await cli.shell('$CADRE export first > first.json');
  expect((await cli.run(['log', 'first.json'])).stdout).toContain('called echo');
  expect(await cli.json(['verify', 'first.json'])).toMatchObject({ intact: true, undecoded: 0 });

  const codec = cli.start(['codec', '--port', '0']);
  const url = await codec.says(/http:\/\/127\.0\.0\.1:\d+/);
  const { events } = JSON.parse((await cli.shell('cat first.json')).stdout);
  const response = await fetch(`${url}/decode`, {
    method: 'POST',
    headers: { 'content-type': 'application/json', origin: 'http://localhost:8233' },
    body: JSON.stringify(events[0].workflowExecutionStartedEventAttributes.input),
  });
  const { payloads } = (await response.json()) as { payloads: [{ data: string }] };
  expect(Buffer.from(payloads[0].data, 'base64').toString()).toContain('whisper');

  folder.removeFile('cadre.config.ts');
  expect(await cli.json(['cost', 'first'])).toMatchObject({ error: { type: 'EncryptionKeyMissing' } });
});

test('a built function uses them too', async () => {
  expect(await cli.run(['build', 'lambda', 'lambda.ts', '--out', 'function'])).toMatchObject({ code: 0 });
  const s3 = await S3Server.start();
  const bucket = s3.environment();
  const environment = { ...bucket, TEMPORAL_ADDRESS: server.address, HOME: folder.path };
  const handler = join(folder.path, 'function', 'index.js');
  try {
    await emulator.deploy('cadre:1', { handler, timeout: 60, environment });
    const temporal = await connect({
      address: server.address,
      namespace: server.namespace,
      configured: true,
    });
    await deployFunction(temporal, 'cadre', { arn: emulator.arn('cadre:1') });
    await temporal.connection.close();
    const run = await cli.run(['run', 'say', '--text', 'whisper', '--no-worker', '--json'], bucket);
    expect(JSON.parse(run.stdout)).toMatchObject({ outputs: 'whisper' });
    expect(missingNotes('marked', 'native')).toEqual([]);
  } finally {
    await s3.close();
  }
});
