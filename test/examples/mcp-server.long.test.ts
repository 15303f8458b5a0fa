// Calls examples/mcp-server with the official MCP client, a real Temporal server and a worker process.
import { spawn } from 'node:child_process';
import { join } from 'node:path';
import { Client, type ElicitResult } from '@modelcontextprotocol/client';
import { StdioClientTransport } from '@modelcontextprotocol/client/stdio';
import { CliProcess, ROOT, until } from '../support/cli';
import { CliStage } from '../support/cli-stage';

const EXAMPLE = join(ROOT, 'examples', 'mcp-server');
const LAMPS = { item: 'lamp', count: 2 };
const QUESTION = 'Order 2 × lamp for $240?';

interface Status {
  readonly id: string;
  readonly status: string;
}

let cli: CliStage;
let worker: CliProcess;
let client: Client;
let transport: StdioClientTransport;
/** Replaces the user, and gets the text of the question. */
const user = jest.fn<ElicitResult, [string]>();

const environment = (): Record<string, string> => ({
  ...cli.environment,
  HOME: cli.folder.path,
  CADRE_DATA: join(cli.folder.path, 'data'),
});

async function startWorker(): Promise<void> {
  worker = await cli.worker('--config', join(EXAMPLE, 'cadre.config.ts'));
}

/** Starts the MCP server. `mode` selects the protocol: `legacy` is that of 2025, and `auto` the newest. */
async function connect(mode: 'legacy' | 'auto', ...config: string[]): Promise<void> {
  const options = { capabilities: { elicitation: { form: {} } }, versionNegotiation: { mode } };
  client = new Client({ name: 'test', version: '1' }, options);
  client.setRequestHandler('elicitation/create', ({ params }) => user(params.message));
  const args = [join(EXAMPLE, 'server.js'), ...config];
  transport = new StdioClientTransport({ command: process.execPath, args, env: environment() });
  await client.connect(transport);
}

/** Kills the MCP server and the worker, and starts only the MCP server again. */
async function crash(): Promise<void> {
  if (transport.pid === null) throw new Error('The MCP server does not run');
  process.kill(transport.pid, 'SIGKILL');
  worker.kill('SIGKILL');
  await Promise.all([worker.ended, client.close()]);
  await connect('auto');
}

const callTool = (name: string, input: Record<string, unknown>) =>
  client.callTool({ name, arguments: input });
const call = async (name: string, input: Record<string, unknown>): Promise<Status> =>
  (await callTool(name, input)).structuredContent as Status;

async function poll(started: Status): Promise<Status> {
  let task = started;
  while (task.status === 'working') task = await call('get_task', { id: task.id });
  return task;
}

const refusal = (text: string) => ({ isError: true, content: [{ text: expect.stringContaining(text) }] });
const accept = (answer: string): ElicitResult => ({ action: 'accept', content: { answer } });

beforeAll(async () => {
  cli = await CliStage.start();
  await Promise.all([startWorker(), connect('legacy')]);
});
beforeEach(() => user.mockReset());
afterAll(async () => {
  await client?.close();
  await cli?.close();
});

test('each task is a tool with its description and input schema', async () => {
  const { tools } = await client.listTools();
  expect(tools.map(({ name }) => name)).toEqual([
    'quote',
    'restock',
    'get_task',
    'answer_task',
    'cancel_task',
  ]);
  expect(tools[0]).toMatchObject({
    description: 'Returns the price of an order in dollars',
    inputSchema: { required: ['item', 'count'], properties: { count: { maximum: 100 } } },
  });
});

test('invalid input starts no task, and valid input returns the result', async () => {
  expect(await callTool('quote', { item: 'lamp', count: 0 })).toMatchObject(refusal('count'));
  const task = await poll(await call('quote', LAMPS));
  expect(task).toMatchObject({ status: 'completed', result: 240 });
  const cadre = await cli.client('stock');
  const listed = new Set<string>();
  await until(async () => {
    for await (const { id } of cadre.list()) listed.add(id);
    return listed.has(task.id);
  });
  expect([...listed]).toEqual([task.id]);
});

test('an unknown id and the id of a task that MCP did not start are refused', async () => {
  expect(await callTool('get_task', { id: 'mcp-unknown' })).toMatchObject(refusal('mcp-unknown'));
  expect(await callTool('cancel_task', { id: 'stock.election' })).toMatchObject(refusal('must start with'));
});

test('a question stays open until the user gives a valid answer', async () => {
  const { id, ...asked } = await poll(await call('restock', LAMPS));
  expect(asked).toMatchObject({ status: 'input_required', question: QUESTION });
  user.mockReturnValueOnce({ action: 'cancel' });
  expect(await call('answer_task', { id })).toMatchObject({ status: 'input_required' });
  user.mockReturnValueOnce(accept('maybe'));
  expect(await callTool('answer_task', { id })).toMatchObject({ isError: true });
  user.mockReturnValueOnce(accept('no'));
  expect(await poll(await call('answer_task', { id }))).toMatchObject({ result: { delivered: 0 } });
  expect(user.mock.calls).toEqual([[QUESTION], [QUESTION], [QUESTION]]);
});

test('a client cancels a task', async () => {
  const { id } = await poll(await call('restock', LAMPS));
  expect(await callTool('cancel_task', { id })).toMatchObject({ isError: false });
  // The question may still be open when the request returns.
  await until(async () => (await call('get_task', { id })).status === 'cancelled');
});

test('client.js orders two lamps', async () => {
  const program = new CliProcess(
    spawn(process.execPath, [join(EXAMPLE, 'client.js')], { env: environment() }),
  );
  await program.says(/\(yes \/ no\)/);
  program.child.stdin?.end('yes\n');
  expect(await program.ended).toMatchObject({ code: 0, stdout: expect.stringContaining('{ delivered: 2 }') });
});

test('a task survives kills of the MCP server and the worker, before and after its answer', async () => {
  const { id } = await poll(await call('restock', LAMPS));
  await crash();
  expect(await call('get_task', { id })).toMatchObject({ status: 'input_required', question: QUESTION });
  await startWorker();
  user.mockReturnValueOnce(accept('yes'));
  const answered = await call('answer_task', { id });
  await crash();
  await startWorker();
  expect(await poll(answered)).toEqual({ id, status: 'completed', result: { delivered: 2 } });
  expect(user.mock.calls).toEqual([[QUESTION]]);
}, 240_000);

describe('with another team', () => {
  beforeAll(async () => {
    const config = join(__dirname, 'mcp-server-team.js');
    await client.close();
    await Promise.all([cli.worker('--config', config), connect('auto', config)]);
  });

  test('an input that is not an object is the field `input`', async () => {
    const { tools } = await client.listTools();
    expect(tools[0]?.inputSchema).toMatchObject({ properties: { input: { type: 'string' } } });
    expect(await callTool('count', { input: 3 })).toMatchObject(refusal('expected string'));
    expect(await poll(await call('count', { input: 'two words' }))).toMatchObject({ result: 2 });
  });

  test.each(['confirm', 'approve'])('the user sees the data that they %s', async (name) => {
    const { id } = await poll(await call(name, { amount: 900 }));
    user.mockReturnValueOnce(accept('yes'));
    expect(await poll(await call('answer_task', { id }))).toMatchObject({ status: 'completed' });
    expect(user.mock.calls).toEqual([[expect.stringContaining('{"amount":900}')]]);
  });

  test('a task that needs an operator is not reported as working', async () => {
    const { id } = await call('stick', { amount: 1 });
    const task = (await cli.client('refunds')).task(id);
    await until(async () => (await task.describe()).state.phase.kind === 'needsAttention');
    expect(await call('get_task', { id })).toEqual({
      id,
      status: 'needs_attention',
      error: expect.stringContaining('The bank is closed'),
    });
  });
});
