// Tests the status of a team if the server answers late, partly or not at all.
import { CadreClient } from '../../src/assembly/cadre-client';
import { connect } from '../../src/client/connection/connection';
import type { CadreStatus } from '../../src/client/status/cadre-status';
import { until } from '../support/cli';
import { type DevServer, startDevServer } from '../support/dev-server';
import { TcpProxy } from '../support/tcp-proxy';

const PARTS = ['leader', 'workers', 'breakers', 'agents', 'open', 'attention'] as const;
/** Time limit in ms that is long enough for a busy machine. */
const AMPLE = 30_000;

let server: DevServer;
let proxy: TcpProxy;
let client: CadreClient;

beforeAll(async () => {
  server = await startDevServer();
  proxy = await TcpProxy.listen(server.address);
  const { namespace } = server;
  client = new CadreClient(await connect({ address: proxy.address, namespace, configured: true }));
});

afterEach(() => jest.restoreAllMocks());

afterAll(async () => {
  await client.close();
  await proxy.close();
  await server.stop();
});

/** Returns the parts of the status that could not be read. */
const unreadIn = (status: CadreStatus): string[] => PARTS.filter((part) => status[part].kind === 'unread');

test('all parts are read if the server answers', async () => {
  const status = await client.status({ timeLimit: AMPLE });
  expect(unreadIn(status)).toEqual([]);
});

test('unreadable parts have a reason, and the rest is read', async () => {
  const { workflowService } = client.temporal;
  jest.spyOn(workflowService, 'describeTaskQueue').mockRejectedValue(new Error('out of order'));
  const status = await client.status({ timeLimit: AMPLE });
  // Candidates for leader are also read from a queue.
  expect(unreadIn(status)).toEqual(['leader', 'workers']);
  expect(status.workers).toEqual({ kind: 'unread', why: expect.stringMatching(/out of order/) });
});

test('parts that take too long are given up, and the rest is read', async () => {
  const { workflowService } = client.temporal;
  jest
    .spyOn(workflowService, 'describeTaskQueue')
    .mockImplementation(() => new Promise(() => undefined) as never);
  const status = await client.status();
  // Candidates for leader are also read from a queue. On a busy machine, other parts may be late once.
  await until(async () => unreadIn(await client.status()).join() === 'leader,workers');
  expect(status.workers).toEqual({
    kind: 'unread',
    why: 'no answer within 1 s',
    type: 'ServerUnreachable',
  });
});

test('a call that the server ends at its deadline counts as too late', async () => {
  const { workflowService } = client.temporal;
  const late = Object.assign(new Error('4 DEADLINE_EXCEEDED: Deadline exceeded after 0.9s'), { code: 4 });
  jest.spyOn(workflowService, 'describeTaskQueue').mockRejectedValue(late);
  const status = await client.status();
  expect(status.workers).toMatchObject({ kind: 'unread', why: 'no answer within 1 s' });
});

test('each part has its own time limit', async () => {
  const { workflowService } = client.temporal;
  jest
    .spyOn(workflowService, 'describeTaskQueue')
    .mockImplementation(() => new Promise(() => undefined) as never);
  const began = performance.now();
  const status = await client.status({ timeLimit: 1500 });
  // Node.js timers can fire a millisecond early.
  expect(performance.now() - began).toBeGreaterThan(1490);
  expect(status.workers).toMatchObject({ kind: 'unread', why: 'no answer within 1.5 s' });
});

test('nothing is read while the server is disconnected, and everything when it is back', async () => {
  proxy.set('blackhole');
  const status = await client.status();
  expect(unreadIn(status)).toEqual([...PARTS]);
  proxy.set('pass');
  expect(unreadIn(await client.status({ timeLimit: AMPLE }))).toEqual([]);
});

test('a watch yields the first status and each change, and ends on request', async () => {
  const controller = new AbortController();
  const seen: boolean[] = [];
  for await (const status of client.watchStatus({ signal: controller.signal, interval: 20 })) {
    const isLost = unreadIn(status).length > 0;
    // On a busy machine, the first status may lack some parts.
    if (seen.length === 0 && isLost) continue;
    if (seen.at(-1) !== isLost) seen.push(isLost);
    if (seen.length === 1) proxy.set('blackhole');
    if (seen.length === 2) proxy.set('pass');
    if (seen.length === 3) controller.abort();
  }
  expect(seen).toEqual([false, true, false]);
});
