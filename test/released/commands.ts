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

/** Runs commands in one process, one at a time, and keeps which were run. */
export class Commands {
  /** All command lines. */
  readonly used: (readonly string[])[] = [];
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
    this.used.push(line);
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

  /** Returns the commands and options of a release's `commands.json` that `--help` no longer lists. */
  async missingOptions(commands: Readonly<Record<string, readonly string[]>>): Promise<string[]> {
    const missing: string[] = [];
    for (const [command, flags] of Object.entries(commands)) {
      const { stdout } = await this.run([...command.split(' ').filter(Boolean), '--help'], { bare: true });
      if (!stdout.includes(`Usage: cadre ${command}`)) missing.push(command);
      const listed = new Set(stdout.match(/(?<=^ {2}(?:-\w, )?)--[\w-]+/gm));
      missing.push(...flags.filter((flag) => !listed.has(flag)).map((flag) => `${command} ${flag}`));
    }
    return missing;
  }

  async close(): Promise<void> {
    const ended = once(this.child, 'exit');
    this.child.disconnect();
    await ended;
  }
}
