// Runs real small programs, without a server.
import { existsSync, readFileSync, realpathSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { z } from 'zod';
import { type CommandAgentDefinition, commandAgent } from '../../src/activities/command/command-agent';
import { FileArtifactStore } from '../../src/storage/artifact-store';
import { type CallOptions, callAgent } from '../../src/testing/call-agent';
import { fakeAgentContext } from '../support/agent-context';
import { STUBBORN, isAlive } from '../support/programs';
import { TemporaryFolder } from '../support/temporary-folder';

const folder = TemporaryFolder.ofEachTest();

type Change = Partial<CommandAgentDefinition<unknown, unknown>>;

/** Returns an agent that runs `program` in Node.js, in a temporary folder. */
const agentOf = (program: string, change: Change = {}) =>
  commandAgent<unknown, unknown>({
    name: 'tool',
    description: 'runs a program',
    command: process.execPath,
    args: ['-e', program],
    root: folder.path,
    ...change,
  });

const outputOf = async (
  program: string,
  change: Change = {},
  input: unknown = null,
  options: CallOptions = {},
): Promise<unknown> => (await callAgent(agentOf(program, change), input, options)).output;

const ECHO = 'process.stdin.pipe(process.stdout)';
const json = z.unknown();

/** Waits until the file exists, and returns its text. */
async function written(name: string, root = folder.path): Promise<string> {
  const path = join(root, name);
  for (;;) {
    if (existsSync(path) && readFileSync(path, 'utf8') !== '') return readFileSync(path, 'utf8');
    await delay(10);
  }
}

describe('input and output', () => {
  test('the input is JSON on stdin, and the output is text without trailing white space', async () => {
    expect(await outputOf(`${ECHO}; process.stdin.on('end', () => console.log('\\n'))`, {}, { a: 1 })).toBe(
      '{"a":1}',
    );
  });

  test('with a schema, the output is parsed as JSON and by the schema', async () => {
    const output = z.object({ a: z.string().transform((text) => text.length) });
    expect(await outputOf(ECHO, { output }, { a: 'four' })).toEqual({ a: 4 });
  });

  test('a program may write nothing, and ignore a large input', async () => {
    expect(await outputOf('', {}, 'x'.repeat(5_000_000))).toBe('');
  });

  test('arguments and stdin can depend on the input and the context, and no shell is used', async () => {
    const agent = commandAgent({
      name: 'tool',
      description: 'runs a program',
      command: process.execPath,
      args: ({ what }, { instruction, inputFrom }) => [
        '-e',
        'console.log(JSON.stringify(process.argv.slice(1))); process.stdin.pipe(process.stdout)',
        '--',
        what,
        instruction,
        ...inputFrom,
      ],
      stdin: ({ what }, { goal }) => `${what} for ${goal}`,
      root: folder.path,
      input: z.object({ what: z.string() }),
    });
    const { output } = await callAgent(agent, { what: '$(id); "' }, { inputFrom: ['before'] });
    expect(output).toBe('["$(id); \\"","an instruction","before"]\n$(id); " for a goal');
  });

  test.each([
    ['is not JSON', 'console.log("no {")', /is not JSON: "no \{"/],
    ['does not match its schema', 'console.log("{}")', /does not match its schema: a/],
  ])('an output that %s ends the step', async (_, program, message) => {
    await expect(outputOf(program, { output: z.object({ a: z.string() }) })).rejects.toMatchObject({
      type: 'AgentOutputInvalid',
      nonRetryable: true,
      message: expect.stringMatching(message) as string,
    });
  });

  test('an output of exactly the limit is accepted, and one byte more ends the program and the step', async () => {
    const program = (bytes: number): string =>
      `process.stdout.write('x'.repeat(${bytes})); setInterval(() => {}, 1000)`;
    const exact = `process.stdout.write('x'.repeat(100))`;
    expect(await outputOf(exact, { maxOutputBytes: 100 })).toHaveLength(100);
    await expect(outputOf(program(101), { maxOutputBytes: 100 })).rejects.toMatchObject({
      type: 'AgentOutputInvalid',
      nonRetryable: true,
      message: expect.stringContaining('at most 100 bytes') as string,
    });
  });

  test('a program that never stops writing is ended, and its output is not kept in memory', async () => {
    const endless = `const more = () => process.stdout.write('x'.repeat(65536), more); more()`;
    const before = process.memoryUsage().rss;
    await expect(outputOf(endless)).rejects.toMatchObject({ type: 'AgentOutputInvalid' });
    expect(process.memoryUsage().rss - before).toBeLessThan(100 * 1024 * 1024);
  });
});

describe('the environment of a program', () => {
  const SHOW = 'console.log(JSON.stringify(process.env))';
  const environment = async (change: Change = {}): Promise<Record<string, string>> =>
    (await outputOf(SHOW, { output: json, ...change }, null, {
      inputFrom: ['one', 'two'],
      attempt: 2,
    })) as Record<string, string>;

  test('has no API key of the worker unless it is named', async () => {
    process.env['SECRET_KEY'] = 'sk-0123456789';
    process.env['OTHER_KEY'] = 'sk-9876543210';
    try {
      const found = await environment({ env: { SECRET_KEY: true, MODE: 'quick', UNSET_KEY: true } });
      expect(found).toMatchObject({ SECRET_KEY: 'sk-0123456789', MODE: 'quick' });
      const allowed = ['PATH', 'HOME', 'LANG', 'TZ', 'TMPDIR', 'SECRET_KEY', 'MODE'];
      const others = Object.keys(found).filter((name) => !allowed.includes(name));
      expect(others.every((name) => name.startsWith('CADRE_') || name.startsWith('__'))).toBe(true);
    } finally {
      delete process.env['SECRET_KEY'];
      delete process.env['OTHER_KEY'];
    }
  });

  test('has the key, task, step, attempt and term, and the sources of the input', async () => {
    expect(await environment()).toMatchObject({
      CADRE_IDEMPOTENCY_KEY: 'test/run/step/act',
      CADRE_TASK: expect.any(String) as string,
      CADRE_STEP: 'step',
      CADRE_ATTEMPT: '2',
      CADRE_TERM: '1',
      CADRE_INPUT_FROM: 'one,two',
    });
  });

  test('has no relative folders in PATH', async () => {
    const before = process.env['PATH'];
    process.env['PATH'] = `.::bin:${before}`;
    try {
      expect((await environment())['PATH']).toBe(before);
    } finally {
      process.env['PATH'] = before;
    }
  });

  test('starts in the root, or in a folder of it', async () => {
    folder.write('inner/file', '');
    const where = 'console.log(process.cwd())';
    const root = realpathSync(folder.path);
    expect(await outputOf(where)).toBe(root);
    expect(await outputOf(where, { cwd: 'inner' })).toBe(join(root, 'inner'));
    expect(await outputOf(where, { cwd: (input) => String(input) }, 'inner')).toBe(join(root, 'inner'));
    // The folder is created.
    expect(await outputOf(where, { cwd: 'new/folder' })).toBe(join(root, 'new', 'folder'));
  });

  test.each([
    ['leads up', '..', /inside/],
    ['is elsewhere', '/', /inside/],
    ['is a link that leads out', 'out', /inside/],
    ['goes through a link that leads out', 'out/usr', /inside/],
    ['is missing behind a link that leads out', 'out/nowhere/here', /inside/],
    ['is in a file', 'file/inner', /cannot be created/],
    ['is a file', 'file', /to be a folder/],
  ])('a folder that %s is rejected, and nothing runs', async (_, cwd, message) => {
    symlinkSync('/', join(folder.path, 'out'));
    folder.write('file', '');
    const ran = join(folder.path, 'ran');
    const program = `require('fs').writeFileSync(${JSON.stringify(ran)}, '')`;
    await expect(outputOf(program, { cwd })).rejects.toMatchObject({
      type: 'CommandFailed',
      nonRetryable: true,
      message: expect.stringMatching(message) as string,
    });
    expect(existsSync(ran)).toBe(false);
  });

  test('a link that stays inside the root can be followed', async () => {
    folder.write('inner/file', '');
    symlinkSync('inner', join(folder.path, 'link'));
    expect(await outputOf('console.log(process.cwd())', { cwd: 'link' })).toBe(
      join(realpathSync(folder.path), 'inner'),
    );
  });

  test('a missing root is rejected', async () => {
    await expect(outputOf('', { root: join(folder.path, 'none') })).rejects.toMatchObject({
      type: 'CommandFailed',
      nonRetryable: true,
    });
  });
});

describe('a program that fails', () => {
  const FAILS = `console.error('first\\n\\x1b[31mno such order'); process.exitCode = 3`;

  test('is retried, and the failure has the exit code and the end of stderr', async () => {
    await expect(outputOf(FAILS)).rejects.toMatchObject({
      type: 'CommandFailed',
      nonRetryable: false,
      message: `"${process.execPath}" ended with exit code 3: first no such order`,
      details: [{ exitCode: 3 }],
    });
  });

  test('is not retried after a final exit code', async () => {
    await expect(outputOf(FAILS, { exitCodes: { final: [2, 3] } })).rejects.toMatchObject({
      type: 'CommandFailed',
      nonRetryable: true,
    });
  });

  test("because of another process's signal is retried", async () => {
    await expect(outputOf(`process.kill(process.pid, 'SIGKILL')`)).rejects.toMatchObject({
      type: 'CommandFailed',
      nonRetryable: false,
      message: expect.stringContaining('was ended by SIGKILL') as string,
    });
  });

  test.each(['no-such-program', '/no/such/program'])(
    'because it does not exist, %s, is not retried',
    async (command) => {
      await expect(outputOf('', { command })).rejects.toMatchObject({
        type: 'CommandFailed',
        nonRetryable: true,
        message: `"${command}" could not be started: there is no such program`,
      });
    },
  );

  test('because it is not executable is not retried', async () => {
    const command = folder.write('text', 'no program');
    await expect(outputOf('', { command })).rejects.toMatchObject({
      type: 'CommandFailed',
      nonRetryable: true,
    });
  });

  test('shows no secret variable in the failure or the log, however it is written', async () => {
    const lines: string[] = [];
    const log = { ...fakeAgentContext().log, info: (line: string) => void lines.push(line) };
    const program = `
      const [one, two] = [process.env.KEY.slice(0, 9), process.env.KEY.slice(9)];
      process.stderr.write('key: ' + one);
      setTimeout(() => { process.stderr.write(two + '!\\nbye'); process.exitCode = 1; }, 100);`;
    const acting = agentOf(program, { env: { KEY: 'sk-0123456789abcdef' } }).act(
      null,
      fakeAgentContext({ log }),
    );
    await expect(acting).rejects.toMatchObject({
      message: expect.stringMatching(/code 1: key: \[KEY\]! bye$/) as string,
    });
    expect(lines).toEqual(['key: [KEY]!', 'bye']);
  });

  test('with a long stderr keeps the end of it, and the log has its first 1,000 lines', async () => {
    const lines: string[] = [];
    const warnings: string[] = [];
    const log = {
      ...fakeAgentContext().log,
      info: (line: string) => void lines.push(line),
      warn: (line: string) => void warnings.push(line),
    };
    const program = `for (let i = 1; i <= 3000; i += 1) console.error('line ' + i); process.exitCode = 1`;
    const failing = agentOf(program).act(null, fakeAgentContext({ log })) as Promise<unknown>;
    const { message } = (await failing.catch((error: unknown) => error)) as Error;
    expect(message).toMatch(/ line 3000$/);
    expect(message.length).toBeLessThan(1200);
    expect(lines).toHaveLength(1000);
    expect(lines[999]).toBe('line 1000');
    expect(warnings).toEqual([expect.stringContaining('more than 1000 lines')]);
  });
});

/** Returns the process ids that a program wrote to the file `pids`. */
const pids = async (root?: string): Promise<number[]> => (await written('pids', root)).split(' ').map(Number);

// These tests run concurrently, each in its own folder, because most of their time is the 2 s between SIGTERM
// and SIGKILL.
describe('the end of a program', () => {
  const apart = (work: (root: string) => Promise<void>) => async (): Promise<void> => {
    const own = new TemporaryFolder();
    try {
      await work(own.path);
    } finally {
      own.remove();
    }
  };

  test.concurrent(
    'comes with SIGTERM when the step is cancelled, and with SIGKILL 2 s later, also for child processes',
    apart(async (root) => {
      const cancelling = new AbortController();
      const running = outputOf(STUBBORN, { root }, null, { signal: cancelling.signal });
      const failure = running.catch((error: unknown) => error);
      const processes = await pids(root);
      expect(processes.map(isAlive)).toEqual([true, true]);
      const from = performance.now();
      cancelling.abort();
      expect(await failure).toMatchObject({ name: 'CancelledFailure' });
      expect(performance.now() - from).toBeGreaterThan(1900);
      // Without a signal, the programs would run for a minute.
      expect(performance.now() - from).toBeLessThan(20_000);
      expect(processes.map(isAlive)).toEqual([false, false]);
    }),
  );

  test.concurrent(
    'includes all child processes, even if they hold the output open',
    apart(async (root) => {
      const program = `
      const child = require('child_process').spawn('sleep', ['60'], { stdio: 'inherit' });
      require('fs').writeFileSync('pids', String(child.pid));
      console.log('done'); child.unref();`;
      expect(await outputOf(program, { root })).toBe('done');
      expect((await pids(root)).map(isAlive)).toEqual([false]);
    }),
  );
});

describe('a program', () => {
  test('that ends at SIGTERM can clean up first', async () => {
    const cancelling = new AbortController();
    const program = `
      const { writeFileSync } = require('fs');
      process.on('SIGTERM', () => { writeFileSync('tidied', 'yes'); process.exit(0); });
      setInterval(() => {}, 1000); writeFileSync('ready', 'yes');`;
    const running = outputOf(program, {}, null, { signal: cancelling.signal });
    const failure = running.catch((error: unknown) => error);
    await written('ready');
    const sent = jest.spyOn(process, 'kill');
    cancelling.abort();
    expect(await failure).toMatchObject({ name: 'CancelledFailure' });
    // The last check found no process of the group.
    expect(sent.mock.results.at(-1)).toMatchObject({ type: 'throw', value: { code: 'ESRCH' } });
    expect(sent.mock.calls.map(([, signal]) => signal)).not.toContain('SIGKILL');
    sent.mockRestore();
    expect(await written('tidied')).toBe('yes');
  });

  test('does not start if its step was already cancelled', async () => {
    const context = fakeAgentContext({ signal: AbortSignal.abort(new Error('cancelled')) });
    const program = `require('fs').writeFileSync('ran', '')`;
    await expect(agentOf(program).act(null, context)).rejects.toThrow('cancelled');
    expect(existsSync(join(folder.path, 'ran'))).toBe(false);
  });
});

describe('over several attempts', () => {
  const COUNTS = `require('fs').appendFileSync('runs', 'x'); console.log(require('fs').readFileSync('runs', 'utf8'))`;
  const runs = (): string => readFileSync(join(folder.path, 'runs'), 'utf8');

  test('the output of a successful run is recorded, and a retry does not run the program again', async () => {
    const artifacts = new FileArtifactStore(join(folder.path, 'store'));
    expect(await outputOf(COUNTS, {}, null, { artifacts })).toBe('x');
    expect(await outputOf(COUNTS, {}, null, { artifacts, attempt: 2 })).toBe('x');
    expect(runs()).toBe('x');
    // Another input starts another run.
    expect(await outputOf(COUNTS, {}, 'other', { artifacts, attempt: 3 })).toBe('xx');
  });

  test('a run that failed or had an unusable output is repeated', async () => {
    const artifacts = new FileArtifactStore(join(folder.path, 'store'));
    const output = z.literal(3);
    const program = `const fs = require('fs'); fs.appendFileSync('runs', 'x');
      const runs = fs.readFileSync('runs', 'utf8').length;
      if (runs === 1) process.exitCode = 1; else console.log(runs)`;
    const attempt = (number: number): Promise<unknown> =>
      outputOf(program, { output }, null, { artifacts, attempt: number });
    await expect(attempt(1)).rejects.toMatchObject({ type: 'CommandFailed' });
    await expect(attempt(2)).rejects.toMatchObject({ type: 'AgentOutputInvalid' });
    expect(await attempt(3)).toBe(3);
  });
});

describe('an invalid definition', () => {
  test.each<[string, Record<string, unknown>]>([
    ['command', { command: '' }],
    ['command', { command: './script' }],
    ['command', { command: 'bin/script' }],
    ['args', { args: 'text' }],
    ['args', { args: [1] }],
    ['args', { args: ['a\0b'] }],
    ['root', { root: undefined }],
    ['env', { env: { 'A=B': 'x' } }],
    ['env', { env: { CADRE_TASK: 'x' } }],
    ['env.A', { env: { A: 1 } }],
    ['exitCodes.final', { exitCodes: { final: [0] } }],
    ['exitCodes.final', { exitCodes: { final: [256] } }],
    ['maxOutputBytes', { maxOutputBytes: 0 }],
    ['maxOutputBytes', { maxOutputBytes: 64 * 1024 * 1024 + 1 }],
  ])('has the field `%s`: %j', (field, change) => {
    expect(() => agentOf('', change as Change)).toThrow(`Expected \`${field}\` of agent "tool"`);
  });

  test('does not show the value of a rejected variable in `env`', () => {
    expect(() => agentOf('', { env: { KEY: 'sk-0123\0' } })).toThrow(/`env.KEY`.*got "string"$/);
  });
});
