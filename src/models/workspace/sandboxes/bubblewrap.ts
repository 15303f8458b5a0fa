/**
 * Runs real programs in the namespaces of Linux, with the program `bwrap`.
 *
 * 1. The first process in the sandbox is our shell. Linux ends all others with it, and only then does `bwrap` exit. So
 *    no process can change a file while the worker reads it.
 * 2. That shell dies with `bwrap`, and `bwrap` dies with the worker.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, lstatSync, readdirSync, readlinkSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { basename, delimiter, isAbsolute, join, resolve } from 'node:path';
import type { Readable } from 'node:stream';
import { CadreError, fieldError } from '../../../core/errors/failures';
import { type LocalFolders, LocalSession } from './local-session';
import type { Sandbox, SandboxCommand } from './sandbox';
import { markBuiltIn } from '../../../activities/definition/built-in-mark';

export interface BubblewrapOptions {
  /**
   * Absolute paths of installations outside the system's folders, such as that of Node from nvm. Commands can read all their files, and
   * find the programs in their folder `bin`. Paths in or above /tmp, /workspace and /dev/shm are refused, because commands
   * write there. Debian's Java and Maven need no entry, but do not get /etc/maven/settings.xml. Default: none.
   */
  readonly programs?: readonly string[];
  /** Memory that each process can allocate, in MiB. Node needs more than the 512 that it reserves. Default 2,048. */
  readonly memoryMiB?: number;
  /** Number of processes and threads. Linux does not apply it if the worker runs as root. Default 512. */
  readonly processes?: number;
}

/** Not all of /usr, because images of containers keep the application in /usr/src. */
const SYSTEM_FOLDERS = [
  ...['bin', 'sbin', 'lib', 'lib32', 'lib64'].flatMap((name) => [`/${name}`, `/usr/${name}`]),
  ...['libexec', 'include', 'share', 'local'].map((name) => `/usr/${name}`),
];
const SYSTEM_FILES = ['/etc/alternatives', '/etc/ld.so.cache'];
/** Debian links parts of Java and Maven to /etc. Maven's settings.xml and Java's `management` can hold passwords. */
const JAVA_FILES = ['/etc/maven/m2.conf', '/etc/maven/logging', '/etc/ssl/certs/java'];
/** A command could put a link in the place of a mount point here, and bubblewrap before 0.12 would follow it. */
const WRITABLE_FOLDERS = ['/tmp', '/workspace', '/dev/shm'];
const NETWORK_FILES = ['/etc/resolv.conf', '/etc/hosts', '/etc/nsswitch.conf', '/etc/ssl/certs'];
const MADE_FILES = { '/etc/passwd': 'agent:x:1000:1000::/tmp:/bin/bash\n', '/etc/group': 'agent:x:1000:\n' };
const HOSTS = '127.0.0.1 localhost sandbox\n';
const FILE_MAXIMUM_BYTES = 1024 ** 3;

/**
 * Returns a sandbox that runs real programs, such as `node` and `python3`. It needs Linux with `bwrap`, `prlimit` and
 * user namespaces. Commands get no variable of the worker, and no file of the machine except its programs. Throws
 * ConfigInvalid.
 *
 * @example
 * const coder = modelAgent({ name, description, instructions, workspace: { sandbox: bubblewrap() } });
 */
export function bubblewrap(options: BubblewrapOptions = {}): Sandbox {
  const { programs = [], memoryMiB = 2048, processes = 512, ...unknown } = options;
  const invalid = (field: string, expected: string, got: unknown): CadreError =>
    fieldError('ConfigInvalid', `${field} of bubblewrap()`, expected, got);
  for (const name of Object.keys(unknown))
    throw invalid('the options', 'programs, memoryMiB and processes', name);
  if (!Array.isArray(programs) || !programs.every((path) => typeof path === 'string' && isAbsolute(path)))
    throw invalid('`programs`', 'a list of absolute paths', programs);
  for (const path of programs)
    if (WRITABLE_FOLDERS.some((folder) => isWithin(path, folder) || isWithin(folder, path)))
      throw invalid(
        '`programs`',
        `paths that neither contain nor are in ${WRITABLE_FOLDERS.join(', ')}, because commands write there (move the installation, for example to /opt)`,
        path,
      );
  for (const [field, value] of Object.entries({ memoryMiB, processes }))
    if (!Number.isInteger(value) || value < 16)
      throw invalid(`\`${field}\``, 'a whole number from 16', value);
  // `--as` would stop Node, which reserves far more addresses than it uses.
  const limits = `--data=${memoryMiB * 1024 ** 2} --nproc=${processes} --fsize=${FILE_MAXIMUM_BYTES} --core=0`;
  const sandbox: Sandbox = async ({ signal }) => {
    const program = findProgram();
    const session = await LocalSession.open(
      (folders, command) => run({ program, programs, limits }, folders, command),
      { hasPrograms: true },
    );
    let output = '';
    const onOutput = (text: string): void => void (output += text);
    if ((await session.run({ command: 'true', network: false, signal, onOutput })) === 0) return session;
    await session.close();
    signal.throwIfAborted();
    throw cannotRun(`${output.trim()}. It needs user namespaces, which most containers and functions lack`);
  };
  return markBuiltIn(sandbox, 'bubblewrap', options);
}

function isWithin(path: string, folder: string): boolean {
  return join(path, '/').startsWith(join(folder, '/'));
}

function listJavaFiles(): string[] {
  const own = readdirSync('/etc', { withFileTypes: true })
    .filter((found) => found.isDirectory() && /^java-\d+-openjdk$/.test(found.name))
    .flatMap(({ name }) => readdirSync(`/etc/${name}`).map((file) => `/etc/${name}/${file}`));
  return [...JAVA_FILES, ...own.filter((path) => basename(path) !== 'management')];
}

function findProgram(): string {
  const folders = (process.env['PATH'] ?? '').split(delimiter).filter(isAbsolute);
  const found = folders.map((folder) => join(folder, 'bwrap')).find(existsSync);
  if (found === undefined)
    throw cannotRun('`bwrap` is not on PATH. Install the package bubblewrap, on Linux');
  return found;
}

function cannotRun(reason: string): CadreError {
  return new CadreError('ConfigInvalid', `The sandbox bubblewrap cannot run on this worker: ${reason}`);
}

/**
 * Node's pipes are sockets, which /dev/stdout cannot open. So `cat` passes the output on, and outlives all others. A
 * background job can start a process after the listing of /proc, so the shell lists it again until none is left.
 */
function makeFirstProcess(limits: string): string {
  return `exec 5> >(exec cat); cat=$!
    prlimit ${limits} bash /command >&5 2>&5 5>&-; code=$?
    found=yes
    while [ $found = yes ]; do
      found=no
      for one in /proc/[0-9]*; do
        case \${one#/proc/} in 1 | $cat) ;; *) found=yes; kill -9 \${one#/proc/} 2>&- ;; esac
      done
    done
    exec 5>&-; wait $cat; exit $code`;
}

async function run(
  { program, programs, limits }: { program: string; programs: readonly string[]; limits: string },
  { root, files, home }: LocalFolders,
  { command, network, signal, onOutput }: SandboxCommand,
): Promise<number> {
  // The command is a file, because an argument is limited to 128 KiB.
  const made = Object.entries({
    ...MADE_FILES,
    ...(!network && { '/etc/hosts': HOSTS }),
    '/command': command,
  });
  await Promise.all(made.map(([path, text]) => writeFile(join(root, basename(path)), text)));
  const args = [
    ['--unshare-all', '--unshare-user', ...(network ? ['--share-net'] : []), '--hostname', 'sandbox'],
    ['--uid', '1000', '--gid', '1000', '--cap-drop', 'ALL'],
    ['--die-with-parent', '--new-session', '--as-pid-1', '--info-fd', '3'],
    SYSTEM_FOLDERS.filter(existsSync).flatMap((path) =>
      lstatSync(path).isSymbolicLink() ? ['--symlink', readlinkSync(path), path] : ['--ro-bind', path, path],
    ),
    [...SYSTEM_FILES, ...listJavaFiles(), ...(network ? NETWORK_FILES : [])].flatMap((path) => [
      '--ro-bind-try',
      path,
      path,
    ]),
    made.flatMap(([path]) => ['--ro-bind', join(root, basename(path)), path]),
    ['--proc', '/proc', '--dev', '/dev', '--bind', files, '/workspace', '--bind', home, '/tmp'],
    programs.flatMap((path) => (resolve(path) === '/usr' ? [] : ['--ro-bind', path, resolve(path)])),
    // The root and /dev are in memory, so writing there would get around the limit.
    ['--bind', home, '/dev/shm', '--remount-ro', '/dev', '--remount-ro', '/'],
    ['--chdir', '/workspace', 'bash', '--norc', '-c', makeFirstProcess(limits)],
  ].flat();
  const PATH = [...programs.map((path) => join(path, 'bin')), '/usr/local/bin', '/usr/bin', '/bin'].join(':');
  const child = spawn(program, args, {
    env: { PATH, HOME: '/tmp', LANG: 'C.UTF-8' },
    stdio: ['ignore', 'pipe', 'pipe', 'pipe'],
    // Ctrl+C in the worker's terminal would otherwise end the command, and the model would take that for its result.
    detached: true,
  });
  for (const stream of [child.stdout, child.stderr]) stream?.setEncoding('utf8').on('data', onOutput);
  let info = '';
  const kill = (): void => {
    const pid = /"child-pid": *(\d+)\D/.exec(info)?.[1];
    try {
      if (signal.aborted && pid !== undefined && child.exitCode === null)
        process.kill(Number(pid), 'SIGKILL');
    } catch {
      // It has just ended.
    }
  };
  (child.stdio[3] as Readable).setEncoding('utf8').on('data', (text: string) => ((info += text), kill()));
  signal.addEventListener('abort', kill);
  try {
    const [code, by] = (await once(child, 'close')) as [number | null, string | null];
    if (code === null) throw new Error(`bwrap was ended by ${by}`);
    return code;
  } finally {
    signal.removeEventListener('abort', kill);
  }
}
