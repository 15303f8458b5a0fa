// Runs each function in real Node.js processes. The handlers are small, so that a cold start is fast.
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { LambdaEmulator, type LambdaEmulatorOptions, type LambdaFunction } from '../../src/testing';
import { isAlive } from '../support/programs';
import { TemporaryFolder } from '../support/temporary-folder';

const HANDLERS = `
const { setTimeout: delay } = require('node:timers/promises');
let calls = 0;
exports.handler = async (event, context) => {
  console.log('called', event.name ?? 'without a name');
  return { event, calls: ++calls, pid: process.pid, context, remaining: context.getRemainingTimeInMillis() };
};
exports.environment = () => process.env;
exports.wait = async ({ ms }) => { await delay(ms); return ms; };
exports.hang = () => { console.log(process.pid); return delay(60_000); };
exports.refuse = () => { throw new RangeError('too much'); };
exports.die = () => process.exit(3);
exports.finish = () => new Promise((resolve) => {
  const alive = setInterval(() => undefined, 1000);
  process.once('SIGTERM', () => { clearInterval(alive); resolve('finished'); });
  console.log('waits');
});
`;

const folder = new TemporaryFolder();
const file = folder.write('handlers.js', HANDLERS);
const emulators: LambdaEmulator[] = [];

afterEach(async () => {
  for (const emulator of emulators.splice(0)) await emulator.stop();
});
afterAll(() => folder.remove());

/** Starts an emulator with one function, `f`. */
async function start(
  exportName = 'handler',
  more: Partial<LambdaFunction> = {},
  options: Partial<LambdaEmulatorOptions> = {},
): Promise<LambdaEmulator> {
  const functions = { f: { handler: `${file}#${exportName}`, ...more } };
  const emulator = await LambdaEmulator.start({ functions, ...options });
  emulators.push(emulator);
  return emulator;
}

interface Sent {
  readonly status: number;
  readonly type: string | null;
  readonly headers: Headers;
  readonly body: unknown;
}

/** Calls the API like the AWS SDKs. */
async function send(
  { url }: LambdaEmulator,
  path: string,
  { type, body }: { readonly type?: string; readonly body?: string } = {},
): Promise<Sent> {
  const headers = type === undefined ? {} : { 'X-Amz-Invocation-Type': type };
  const method = path.includes('/invocations') ? 'POST' : 'GET';
  const sent = body === undefined ? { method, headers } : { method, headers, body };
  const response = await fetch(`${url}/2015-03-31/functions/${path}`, sent);
  const text = await response.text();
  return {
    status: response.status,
    type: response.headers.get('X-Amzn-ErrorType'),
    headers: response.headers,
    body: text === '' ? undefined : JSON.parse(text),
  };
}

describe('the API', () => {
  test('GetFunction describes a function by name, ARN and version', async () => {
    const emulator = await start('handler', { memory: 512, timeout: 30 });
    await emulator.deploy('f:7', { handler: file });
    const latest = { FunctionName: 'f', Version: '$LATEST', MemorySize: 512, Timeout: 30, State: 'Active' };
    for (const path of ['f', encodeURIComponent(emulator.arn('f')), 'f?Qualifier=$LATEST']) {
      const { status, body } = await send(emulator, path);
      expect(status).toBe(200);
      expect(body).toMatchObject({ Configuration: latest });
    }
    for (const path of ['f?Qualifier=7', 'f:7', encodeURIComponent(emulator.arn('f:7'))]) {
      const { body } = await send(emulator, path);
      expect(body).toMatchObject({ Configuration: { Version: '7', FunctionArn: emulator.arn('f:7') } });
    }
  });

  test.each([
    ['an unknown function', 'g/invocations', {}, 404, 'ResourceNotFoundException'],
    ['an unknown version', 'f:8/invocations', {}, 404, 'ResourceNotFoundException'],
    ['two qualifiers', 'f:7/invocations?Qualifier=8', {}, 400, 'InvalidParameterValueException'],
    ['a body that is not JSON', 'f/invocations', { body: '{' }, 400, 'InvalidRequestContentException'],
    ['an unknown type', 'f/invocations', { type: 'Later' }, 400, 'InvalidParameterValueException'],
    [
      'an event over 1 MiB',
      'f/invocations',
      { type: 'Event', body: `"${'a'.repeat(1024 ** 2)}"` },
      413,
      'RequestTooLargeException',
    ],
    [
      'a payload over 6 MiB',
      'f/invocations',
      { body: `"${'a'.repeat(6 * 1024 ** 2)}"` },
      413,
      'RequestTooLargeException',
    ],
  ])('rejects %s', async (_what, path, request, status, type) => {
    const emulator = await start();
    expect(await send(emulator, path, request)).toMatchObject({ status, type });
    expect(emulator.invocations).toEqual([]);
  });

  test('an invocation of type RequestResponse returns the result, and one of type Event only confirms it', async () => {
    const emulator = await start();
    const result = await send(emulator, 'f/invocations', { body: '{"name":"one"}' });
    expect(result).toMatchObject({ status: 200, body: { event: { name: 'one' }, calls: 1 } });
    expect(await send(emulator, 'f/invocations', { type: 'Event' })).toMatchObject({ status: 202 });
    await emulator.settled();
    expect(emulator.logs.map(({ line }) => line)).toEqual(['called one', 'called without a name']);
  });

  test('an error of the function is returned as a result with a special header', async () => {
    const emulator = await start('refuse');
    const { status, headers, body } = await send(emulator, 'f/invocations');
    expect([status, headers.get('X-Amz-Function-Error')]).toEqual([200, 'Unhandled']);
    expect(body).toMatchObject({ errorType: 'RangeError', errorMessage: 'too much' });
    expect(emulator.invocations).toMatchObject([{ outcome: 'failed', error: 'RangeError: too much' }]);
  });
});

describe('a function', () => {
  test("gets Lambda's context and environment variables, and none of this process's", async () => {
    process.env['ONLY_HERE'] = '1';
    const emulator = await start('handler', { memory: 256, timeout: 5 });
    await emulator.deploy('g:3', { handler: `${file}#environment`, environment: { MINE: 'x' } });
    const { context, remaining } = (await emulator.invoke('f')) as Record<string, never>;
    expect(context).toMatchObject({
      awsRequestId: emulator.invocations[0]?.id,
      functionName: 'f',
      functionVersion: '$LATEST',
      invokedFunctionArn: emulator.arn('f'),
      memoryLimitInMB: '256',
    });
    expect(remaining).toBeGreaterThan(4000);
    expect(remaining).toBeLessThanOrEqual(5000);
    const environment = await emulator.invoke('g:3');
    expect(environment).toMatchObject({
      AWS_LAMBDA_FUNCTION_NAME: 'g',
      AWS_LAMBDA_FUNCTION_VERSION: '3',
      AWS_LAMBDA_FUNCTION_MEMORY_SIZE: '1024',
      AWS_REGION: 'us-east-1',
      LAMBDA_TASK_ROOT: folder.path,
      MINE: 'x',
    });
    expect(environment).not.toHaveProperty('ONLY_HERE');
  });

  test('keeps its process, which is frozen between invocations', async () => {
    const emulator = await start();
    const first = (await emulator.invoke('f')) as { pid: number };
    const { stdout } = spawnSync('ps', ['-o', 'stat=', '-p', String(first.pid)], { encoding: 'utf8' });
    expect(stdout).toMatch(/^T/);
    expect(await emulator.invoke('f')).toMatchObject({ pid: first.pid, calls: 2 });
    expect(emulator.invocations).toMatchObject([{ start: 'cold' }, { start: 'warm' }]);
  });

  test('gets a new process when it is replaced', async () => {
    const emulator = await start();
    await emulator.invoke('f');
    await emulator.deploy('f', { handler: `${file}#wait` });
    expect(await emulator.invoke('f', { ms: 1 })).toBe(1);
    expect(emulator.invocations).toMatchObject([{ start: 'cold' }, { start: 'cold' }]);
  });

  test('is killed at its timeout', async () => {
    const emulator = await start('hang', { timeout: 0.3 });
    await expect(emulator.invoke('f')).rejects.toMatchObject({ name: 'Sandbox.Timedout' });
    expect(emulator.invocations).toMatchObject([{ outcome: 'timedOut' }]);
    expect(emulator.invocations[0]?.duration).toBeGreaterThan(290);
  });

  test('can be killed while it runs', async () => {
    const emulator = await start('hang');
    const invoked = emulator.invoke('f');
    const { id = '' } = emulator.invocations[0] ?? {};
    await emulator.kill(id);
    await expect(invoked).rejects.toMatchObject({ name: 'Runtime.ExitError' });
    await expect(emulator.kill(id)).rejects.toThrow('No invocation');
  });

  test('can end its own process', async () => {
    const emulator = await start('die');
    await expect(emulator.invoke('f')).rejects.toThrow('exit status 3');
  });

  test('without its export fails when it is called', async () => {
    const emulator = await start('missing');
    await expect(emulator.invoke('f')).rejects.toThrow('exports no function `missing`');
  });

  test('with a missing file is rejected', async () => {
    const functions = { f: { handler: 'missing.js' } };
    await expect(LambdaEmulator.start({ functions })).rejects.toThrow('the path of a file, got "missing.js"');
  });
});

test('invocations above the concurrency are rejected, and events wait', async () => {
  const emulator = await start('wait', { concurrency: 1 });
  const [first, second, event] = await Promise.all([
    send(emulator, 'f/invocations', { body: '{"ms":100}' }),
    delay(20).then(() => send(emulator, 'f/invocations', { body: '{"ms":1}' })),
    delay(20).then(() => send(emulator, 'f/invocations', { type: 'Event', body: '{"ms":1}' })),
  ]);
  expect(first.status).toBe(200);
  expect(second).toMatchObject({ status: 429, type: 'TooManyRequestsException' });
  expect(event.status).toBe(202);
  await emulator.settled();
  const [one, other] = emulator.invocations;
  expect(other?.began).toBeGreaterThanOrEqual(one?.ended ?? Infinity);
});

test('a failed event is retried twice, with the same ID', async () => {
  const emulator = await start('refuse', {}, { retryPauses: [1, 1] });
  await send(emulator, 'f/invocations', { type: 'Event' });
  await emulator.settled();
  expect(emulator.invocations.map(({ attempt }) => attempt)).toEqual([1, 2, 3]);
  expect(new Set(emulator.invocations.map(({ id }) => id)).size).toBe(1);
});

test('functions get the variables of this process if asked, and GetFunction does not return them', async () => {
  process.env['SECRET_OF_TEST'] = 'secret';
  try {
    const own = { OWN: 'own' };
    const emulator = await start('environment', { environment: own }, { inheritEnvironment: true });
    expect(await emulator.invoke('f')).toMatchObject({ ...own, SECRET_OF_TEST: 'secret' });
    const { body } = await send(emulator, 'f');
    expect(body).toMatchObject({ Configuration: { Environment: { Variables: own } } });
    expect(JSON.stringify(body)).not.toContain('secret');
  } finally {
    delete process.env['SECRET_OF_TEST'];
  }
});

test('stopping with a grace period lets a function finish at SIGTERM, and kills the others', async () => {
  const ended: (string | undefined)[] = [];
  const functions = { f: { handler: `${file}#finish` }, hangs: { handler: `${file}#hang` } };
  const running = new Set<string>();
  const emulator = await LambdaEmulator.start({
    functions,
    onLog: (line) => running.add(line.function),
    onEnd: ({ outcome }) => ended.push(outcome),
  });
  const results = Promise.allSettled([emulator.invoke('f'), emulator.invoke('hangs')]);
  while (running.size < 2) await delay(10);
  await emulator.stop({ grace: 5000 });
  expect(await results).toMatchObject([{ value: 'finished' }, { status: 'rejected' }]);
  expect(new Set(ended)).toEqual(new Set(['failed', 'succeeded']));
});

test('GB-seconds are the time to load and run, in whole milliseconds, times the memory', async () => {
  const emulator = await start('wait', { memory: 2048 });
  await emulator.invoke('f', { ms: 50 });
  await emulator.invoke('f', { ms: 50 });
  const [cold, warm] = emulator.invocations;
  expect(cold?.initDuration).toBeGreaterThan(0);
  expect(warm?.initDuration).toBeUndefined();
  expect(cold?.gbSeconds).toBeCloseTo(
    (Math.ceil((cold?.initDuration ?? 0) + (cold?.duration ?? 0)) / 1000) * 2,
  );
  expect(warm?.gbSeconds).toBeCloseTo((Math.ceil(warm?.duration ?? 0) / 1000) * 2);
  expect(emulator.gbSeconds).toBeCloseTo((cold?.gbSeconds ?? 0) + (warm?.gbSeconds ?? 0));
});

test('no process runs longer than its parent, frozen or not', async () => {
  const emulator = join(__dirname, '../../dist/testing/lambda/lambda-emulator');
  const functions = { f: { handler: file }, hangs: { handler: `${file}#hang` } };
  const program = `
    const { LambdaEmulator } = require(${JSON.stringify(emulator)});
    const onLog = ({ line }) => { if (Number(line) > 0) console.log(line); };
    LambdaEmulator.start({ functions: ${JSON.stringify(functions)}, onLog }).then(async (emulator) => {
      console.log((await emulator.invoke('f')).pid);
      await emulator.invoke('hangs');
    });`;
  const starter = spawn(process.execPath, ['-e', program], { stdio: ['ignore', 'pipe', 'inherit'] });
  let written = '';
  while (written.split('\n').length < 3) written += String((await once(starter.stdout, 'data'))[0]);
  const processes = written.trim().split('\n').map(Number);
  expect(processes.map(isAlive)).toEqual([true, true]);
  starter.kill('SIGKILL');
  while (processes.some(isAlive)) await delay(10);
});
