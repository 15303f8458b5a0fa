// A real server, and a worker process whose workflow code stands still for 6 s, as it does during a freeze.
import { Cli } from '../support/cli';
import { type DevServer, startDevServer } from '../support/dev-server';
import { TemporaryFolder } from '../support/temporary-folder';

// A signal from outside would hit workflow code only by chance. The stall happens once, in a promise callback.
const STALL = `
  import { workflowInfo } from '@temporalio/workflow';
  export const interceptors = () => ({
    inbound: [{
      async execute(input: any, next: any) {
        await null;
        const { workflowId, historyLength, unsafe } = workflowInfo();
        if (workflowId === 'stalled' && historyLength <= 3 && !unsafe.isReplaying) {
          console.log('the workflow code stands still');
          Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 6000);
          console.log('the workflow code has resumed');
        }
        return next(input);
      },
    }],
  });`;

const config = (more: string): string => `
  import { defineAgent, defineTask, defineTeam } from 'cadre';
  import { z } from 'zod';
  const echo = defineAgent({ name: 'echo', description: 'echoes', input: z.string(), output: z.string(), act: (text) => text });
  const say = defineTask({ name: 'say', description: 'says', input: z.object({}), run: (_input, { call }) => call(echo, 'hello') });
  export default defineTeam({ agents: [echo], tasks: [say], interceptors: { workflowModules: ['./stall'] }, ${more} });`;

const folder = TemporaryFolder.ofEachTest();
let server: DevServer;
let cli: Cli;

beforeEach(async () => {
  server = await startDevServer();
  folder.install('zod', '@temporalio');
  folder.write('stall.ts', STALL);
  cli = Cli.at(server, folder);
});
afterEach(async () => {
  await cli.stop();
  await server.stop();
});

const say = (id: string) => cli.run(['run', 'say', '--input', '{}', '--id', id]);
const SAID_HELLO = { code: 0, stdout: expect.stringContaining('hello') };

const WORKERS: [name: string, fields: string][] = [
  ['with', `workflows: './own'`],
  ['without', ''],
];

test.each(WORKERS)(
  'a worker %s its own workflows survives a stall of over 5 s in workflow code',
  async (_name, more) => {
    folder.write('own.ts', 'export async function own(): Promise<void> {}');
    folder.write('cadre.config.ts', config(more));
    const worker = await cli.worker();
    // An abort ends Node 20 only after other workflow code has run.
    expect(await say('first')).toMatchObject(SAID_HELLO);
    const stalled = say('stalled');
    await worker.says(/the workflow code has resumed/);
    expect(await stalled).toMatchObject(SAID_HELLO);
    expect(worker.child.exitCode).toBeNull();
  },
);
