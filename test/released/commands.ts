/** The CLI of `package.json`, each command with all that it wrote. */
import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { join, resolve } from 'node:path';

const ROOT = resolve(__dirname, '..', '..');
const { bin } = jest.requireActual<{ bin: { cadre: string } }>('../../package.json');
export const CLI = join(ROOT, bin.cadre);

export interface Ended {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

/** Runs commands in one process, one at a time. */
export class Commands {
  private readonly child: ChildProcess;

  /** `common`: options that are given to each command. */
  constructor(
    readonly folder: string,
    environment: NodeJS.ProcessEnv,
    private readonly common: readonly string[],
  ) {
    this.child = fork(join(__dirname, 'cli-host.js'), [CLI], { cwd: folder, env: environment, execArgv: [] });
  }

  /** How a command ended: by itself, or `interrupted` by Ctrl-C after its first words. `bare`: without the common options. */
  async run(args: readonly string[], { interrupted = false, bare = false } = {}): Promise<Ended> {
    const line = bare ? args : [...args, ...this.common];
    const answered = once(this.child, 'message');
    this.child.send({ args: line, interrupted });
    const [ended] = (await answered) as [Ended];
    return ended;
  }

  /** The values that a command writes with `--json`, which ends with `code`. */
  async values(args: readonly string[], { code = 0, interrupted = false } = {}): Promise<unknown[]> {
    const ended = await this.run([...args, '--json'], { interrupted });
    if (ended.code !== code) throw new Error(`${args.join(' ')} ended with ${ended.code}: ${ended.stderr}`);
    const lines = ended.stdout.split('\n').filter((line) => line !== '');
    return lines.map((line) => JSON.parse(line) as unknown);
  }

  async close(): Promise<void> {
    const ended = once(this.child, 'exit');
    this.child.disconnect();
    await ended;
  }
}
