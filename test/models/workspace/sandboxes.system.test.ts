import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync, readdirSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { type Sandbox, type WorkspaceOptions, bubblewrap, storeFolder } from '../../../src';
import { ROOT, until } from '../../support/cli';
import { bash, bubblewrapTest, write } from '../../support/folders';
import { TemporaryFolder } from '../../support/temporary-folder';
import { startHostedSandbox } from './http-sandbox';
import { artifacts, coder, useStage } from './stage';

const { work } = useStage();
const disk = TemporaryFolder.ofEachTest();
const has = (text: string) => expect.stringContaining(text);
const real = bubblewrap({ programs: [dirname(dirname(process.execPath))], memoryMiB: 1024, processes: 99 });
let host: Awaited<ReturnType<typeof startHostedSandbox>>;
const hosted: Sandbox = (options) => host.sandbox(options);
beforeEach(async () => {
  host = await startHostedSandbox();
});
afterEach(() => host.close());

const ownFolders = (pid = process.pid): string[] =>
  readdirSync(tmpdir()).filter((name) => new RegExp(`^cadre-sandbox-\\w+-${pid}-`).test(name));
const upload = (files: Record<string, string>) => {
  for (const [path, text] of Object.entries(files)) disk.write(`repo/${path}`, text);
  return storeFolder(artifacts, join(disk.path, 'repo'));
};

describe.each<[string, WorkspaceOptions, typeof test]>([
  ['just-bash', {}, test],
  ['a hosted sandbox', { sandbox: hosted }, test],
  ['bubblewrap', { sandbox: real }, bubblewrapTest],
])('%s', (_name, options, it) => {
  it('records each kind of change, and leaves no folder behind', async () => {
    const { tree, seen } = await work(
      coder('a', options),
      { 'd/x': '1', f: '1', same: 'a', 'l@': 'f', 'in/a': 'a' },
      {
        a: [
          bash(
            'cat l; rm -r d f; echo 2 > d; mkdir -p f/e; echo ü > "ü 😀"; chmod +x d; printf b > same; ln -s same new',
          ),
          bash('printf c > same; mv in out; cat <<EOF > here\n  indented\nEOF\necho bad >&2; exit 3'),
        ],
      },
    );
    expect(tree).toEqual({
      'd*': '2\n',
      'f/e/': '',
      'ü 😀': 'ü\n',
      same: 'c',
      'l@': 'f',
      'new@': 'same',
      'out/a': 'a',
      here: '  indented\n',
    });
    expect(seen).toEqual([has('Exit code 0\n1'), has('Exit code 3\nbad')]);
    expect(ownFolders()).toEqual([]);
  });

  it('stops a command at the time limit, and shortens its output', async () => {
    const { seen } = await work(
      coder('a', { ...options, timeLimit: '300ms' }),
      {},
      { a: [bash('sleep 1000')] },
    );
    expect(seen).toEqual([has('Stopped at the time limit of 0.3 s')]);
    const long = await work(coder('a', options), {}, { a: [bash('seq 1 20000')] });
    expect(long.seen[0]).toMatch(/\n1\n2\n[^]*the middle of 108894 characters is left out[^]*19999\n20000/);
  });

  it("reaches neither the worker's files nor its variables", async () => {
    const secret = disk.write('secret', 'planted');
    process.env['PLANTED'] = 'planted';
    const command = `env; cat ${secret} out up /proc/*/environ; echo x > out; echo x > ${secret}2`;
    const { seen } = await work(
      coder('a', options),
      { 'out@': secret, 'up@': `../../../..${secret}` },
      { a: command.split('; ').map(bash) },
    );
    delete process.env['PLANTED'];
    expect(seen[0]).toContain('HOME=/tmp');
    expect(seen.join()).not.toContain('planted');
    expect([readdirSync(disk.path), readFileSync(secret, 'utf8')]).toEqual([['secret'], 'planted']);
  });

  it('runs `setup` on the upload, and not on the edits of a caller', async () => {
    const repo = await upload({ '.gitignore': 'built/', source: 'original', lock: 'old' });
    const setup = 'mkdir -p built deps/a; cp source built/out; echo new > lock; echo x > deps/a/stray';
    const lead = coder('lead', {}, { agents: [coder('a', { ...options, setup })] });
    const { tree } = await work(lead, repo, {
      lead: [[write('source', 'edited'), { name: 'a', input: {} }]],
      a: [bash('cat built/out source > result')],
    });
    expect(tree).toEqual({ '.gitignore': 'built/', source: 'edited', lock: 'old', result: 'originaledited' });
  });
});

describe.each<[string, WorkspaceOptions, typeof test]>([
  ['just-bash', {}, test],
  ['bubblewrap', { sandbox: real }, bubblewrapTest],
])('a command in %s', (_name, options, it) => {
  it('keeps its output and its changes until the time limit', async () => {
    const command = 'echo 1 > f; echo before; for i in a b; do echo $i; rm f$(sleep 1000); done; echo after';
    const { seen, tree } = await work(
      coder('a', { ...options, timeLimit: '4s' }),
      {},
      { a: [bash(command)] },
    );
    expect(seen).toEqual([expect.stringMatching(/time limit of 4 s\nbefore\na\n(?![^]*(after|bash:))/)]);
    expect(tree).toEqual({ f: '1\n' });
  });

  it('waits for a background job only if it asks to', async () => {
    const commands = {
      '(sleep 1000; touch late) & echo started': 'started',
      'while true; do :; done & echo started': 'started',
      'sleep 1000 & kill -9 $!; wait 2>/dev/null; echo killed': 'killed',
      'a=(1 2); f() { until [ -e /tmp/go ]; do sleep 0.01; done; echo $1 ${a[1]}; return 3; }; f x & touch /tmp/go; wait $!; echo $?':
        'x 2\n3',
      'for i in {1..9}; do (sleep 0.01; echo $i > /tmp/$i) & done; wait; cat /tmp/[12]': '1\n2',
      'read name; cat; echo no input': 'no input',
    };
    const { seen, tree } = await work(coder('a', options), {}, { a: [Object.keys(commands).map(bash)] });
    expect(seen).toEqual(
      Object.values(commands).map((output) =>
        expect.stringMatching(`Exit code 0\n(.*Killed.*\n)?${output}\n`),
      ),
    );
    expect(tree).toEqual({});
  });
});

test('jq in the default sandbox reads a file with a byte order mark', async () => {
  const { seen } = await work(coder('a'), { f: '\ufeff{"a":1}' }, { a: [bash('jq .a f; jq .a < f')] });
  expect(seen).toEqual([has('Exit code 0\n1\n1\n')]);
});

test('an interrupted command runs again on the version before it, and the model reads of the new sandbox', async () => {
  host.state.failsAfter = 'echo 2 >> log';
  const agent = coder('a', { sandbox: hosted, setup: 'true' });
  const { tree, seen } = await work(
    agent,
    {},
    { a: [bash('echo 1 >> log'), bash('echo 2 >> log')] },
    { full: true },
  );
  expect(tree).toEqual({ log: '1\n2\n' });
  expect(host.state.commands).toEqual(['true', 'echo 1 >> log', 'echo 2 >> log', 'true', 'echo 2 >> log']);
  expect(seen).toEqual([
    expect.not.stringContaining('new sandbox'),
    expect.stringMatching(/new sandbox[^]*setup command has built/),
  ]);
  expect(host.sessions.size).toBe(0);
});

test("a link of the default sandbox does not name the worker's folder", async () => {
  const { tree } = await work(
    coder('a'),
    { 'd/x': '' },
    { a: [bash('ln -s /workspace/d/x d/in; ln -s /tmp out')] },
  );
  expect(tree).toEqual({ 'd/x': '', 'd/in@': 'x' });
});

test('a failing `setup` fails the step with its output', async () => {
  await expect(
    work(coder('a', { setup: 'echo no registry; exit 2' }), {}, { a: [bash('true')] }),
  ).rejects.toThrow('`workspace.setup` ended with exit code 2: no registry');
});

test('without bwrap, the step fails and no command runs', async () => {
  const { PATH } = process.env;
  process.env['PATH'] = disk.path;
  const marker = join(disk.path, 'ran');
  const ended = await work(coder('a', { sandbox: real }), {}, { a: [bash(`echo > ${marker}`)] }).catch(
    (error: unknown) => error,
  );
  process.env['PATH'] = PATH;
  expect(ended).toMatchObject({ message: has('`bwrap` is not on PATH') });
  expect(existsSync(marker)).toBe(false);
});

describe('bubblewrap', () => {
  const run = async (commands: string[], options: WorkspaceOptions = {}) =>
    work(coder('a', { sandbox: real, ...options }), {}, { a: commands.map(bash) });

  bubblewrapTest('runs real programs within limits, and ends their processes', async () => {
    // Node may be installed in a private folder. The sandbox then has only the path to it.
    const [, top = '', next] = process.execPath.split('/');
    const secret = ['home', 'root', 'var', 'opt'];
    const { seen, tree } = await run([
      `node -e "fs.writeFileSync('x', 'node')"`,
      'node -e "Buffer.alloc(1200 * 2 ** 20, 1)"',
      'ulimit -u; touch /usr/x /x /dev/x; ls /',
      'yes',
      '(sleep 1000 &) ; setsid sleep 1000 >/dev/null 2>&1 & mkfifo pipe',
      'truncate -s 65M large; echo 1 > small',
      'ls; cat /proc/*/comm',
      'echo $(whoami) $(getent hosts localhost) > /dev/stderr; ls /usr/src',
      `echo "found: $(find ${secret.map((name) => `/${name}`).join(' ')} -maxdepth 1 2>/dev/null | xargs)."`,
    ]);
    expect(tree).toEqual({ x: 'node' });
    expect(seen[1]).toMatch(/allocation failed|Failed to allocate memory/);
    expect(seen[2]).toMatch(/\n99\n(touch: .*Read-only file system\n){3}/);
    expect(seen[8]).toContain(secret.includes(top) ? `found: /${top} /${top}/${next}.` : 'found: .');
    expect(seen[3]).toContain('Stopped at the limit of its output');
    expect(seen[5]).toContain('All changes of this command were dropped. The file large has');
    expect(seen[7]).toMatch(/agent \S+ localhost[^]*No such file/);
    expect(seen[6]).not.toMatch(/small|sleep/);
  });

  bubblewrapTest('ends a background job that is starting processes when its command ends', async () => {
    const start = 'for i in {1..25}; do sleep 1000 & done';
    const commands = Array<string>(8).fill(`${start}; (${start}) & (${start}) & echo started`);
    const { seen } = await run(commands.map((command, index) => `${command} ${index}`));
    expect(seen).toEqual(commands.map(() => has('Exit code 0')));
  });

  test.each(['/tmp', '/tmp/node', '/opt/../tmp/a/', '/workspace/a', '/dev/shm/a', '/'])(
    'refuses %s in `programs`',
    (path) => {
      expect(() => bubblewrap({ programs: [path] })).toThrow('commands write there');
    },
  );

  bubblewrapTest('git shows the changes since the upload, and its state stays in the sandbox', async () => {
    await upload({ '.git/planted': '', '.gitignore': '*.log\n/app/built\n/new', 'app/f': 'old\n' });
    const repo = await storeFolder(artifacts, join(disk.path, 'repo/app'));
    const commands = [
      'touch new a.log; git status --porcelain; git diff',
      'git add -A && git commit -qm own',
      'git log --format=%s; ls .git',
    ];
    const agent = coder('a', { sandbox: real, setup: 'touch built stray' });
    const { seen, tree } = await work(agent, repo, { a: [write('f', 'edited\n'), ...commands.map(bash)] });
    expect(seen[1]).toMatch(/Exit code 0\n M f\n\?\? new\ndiff [^]*-old\n\+edited/);
    expect(seen[3]).toContain('own\nUploaded files\n');
    expect(seen[3]).not.toContain('planted');
    expect(tree).toEqual({ f: 'edited\n', new: '' });
  });

  const it = existsSync('/etc/java-17-openjdk') && existsSync('/usr/bin/javac') ? bubblewrapTest : test.skip;
  it("runs the system's Java", async () => {
    const source =
      'class A { public static void main(String[] a) { System.out.println(java.util.UUID.randomUUID().version()); } }';
    expect((await run([`echo '${source}' > A.java; java A.java`])).seen).toEqual([has('Exit code 0\n4')]);
  });

  bubblewrapTest('has a network only if the option allows it, and bash is then a write tool', async () => {
    const paths: unknown[] = [];
    const server = createServer(({ url }, response) => (paths.push(url), response.end()));
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const get = (path: string) =>
      `node -e "fetch('http://127.0.0.1:${(server.address() as AddressInfo).port}/${path}').catch(() => {})"`;
    await run([get('no')], { setup: get('no-setup') });
    await run([get('no')], { setup: get('setup'), network: 'setup' });
    await expect(run([get('first'), get('asked')], { network: true })).rejects.toMatchObject({
      type: 'QuestionAsked',
    });
    await run(['true', get('allowed')], { network: true, rights: { allowWritesAfterUntrusted: true } });
    server.close();
    expect(paths).toEqual(['/setup', '/first', '/allowed']);
  });

  bubblewrapTest('a command dies with its worker, and the next worker removes its folder', async () => {
    const start = (command: string) =>
      spawn(process.execPath, [
        '-e',
        `
        const { signal } = new AbortController();
        require(${JSON.stringify(join(ROOT, 'dist'))}).bubblewrap()({ signal }).then(async (session) => {
          await session.run({ command: '${command}', signal, onOutput: console.log });
          await session.close();
        });`,
      ]);
    const mark = `1000.${process.pid}`;
    const isAlive = () => readdirSync('/proc').some((pid) => readProcess(pid) === `sleep\0${mark}\0`);
    const worker = start(`sleep ${mark} & wait`);
    await until(isAlive);
    worker.kill('SIGKILL');
    await until(() => !isAlive());
    await once(start('true'), 'exit');
    expect(ownFolders(worker.pid)).toEqual([]);
  });
});

function readProcess(pid: string): string {
  try {
    return readFileSync(`/proc/${pid}/cmdline`, 'utf8');
  } catch {
    return '';
  }
}
