import { type SpawnOptions, spawn } from 'node:child_process';
import { CliProcess, until } from '../cli';

const START_TIMEOUT = 180_000;

/** A server of the stack. It keeps its output. */
export class ServerProcess extends CliProcess {
  constructor(program: string, args: readonly string[], options: SpawnOptions = {}) {
    super(spawn(program, args, { ...options, stdio: ['ignore', 'pipe', 'pipe'] }));
  }

  /** Repeats `attempt` until it resolves. Throws with the server's output if it ends or takes too long. */
  async waitUntil(attempt: () => Promise<unknown>): Promise<void> {
    let last: unknown;
    const succeeds = async (): Promise<boolean> => {
      if (this.child.exitCode !== null) throw new Error(`It ended with code ${this.child.exitCode}.`);
      return attempt().then(
        () => true,
        (error: unknown) => ((last = error), false),
      );
    };
    await until(succeeds, START_TIMEOUT).catch(async (cause: unknown) => {
      await this.stop();
      const output = `${this.stdout}${this.stderr}`.slice(-3000);
      throw new Error(`${this.child.spawnfile} is not ready: ${String(last)}\n${output}`, { cause });
    });
  }

  async stop(signal: NodeJS.Signals = 'SIGKILL'): Promise<void> {
    this.kill(signal);
    await this.ended;
  }
}
