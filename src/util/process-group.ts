/** Starts a program in its own process group, which ends with this process at the latest, even after a SIGKILL. */
import { type ChildProcess, type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { once } from 'node:events';
import { pollUntil } from './waiting';

/** Time from SIGTERM to SIGKILL in ms. */
const GRACE = 2000;
/** Maximum wait after SIGKILL in ms. An ended process still exists until its parent has read its exit code. */
const KILL_WAIT = 200;
/** Interval in ms at which a group is checked for remaining processes. */
const POLL_INTERVAL = 20;
/** Shell script that reads a group's id, and ends that group when its input closes, as it does if this process dies. */
const WATCHDOG = `read -r id || exit; read -r _; kill -TERM "-$id" || exit; sleep ${GRACE / 1000}; kill -KILL "-$id"`;

export interface GroupLeader {
  readonly child: ChildProcessWithoutNullStreams;
  /** Call its `end` even if the program has exited. */
  readonly group: ProcessGroup;
}

/** Starts a program without a shell. Rejects with the system's error if it cannot be started. */
export async function spawnInGroup(
  command: string,
  args: readonly string[],
  options: { readonly cwd: string | undefined; readonly env: NodeJS.ProcessEnv },
): Promise<GroupLeader> {
  // A start takes long on a busy machine. If the watchdog came second, a kill in between would leave the program.
  const watchdog = startWatchdog();
  try {
    const child = spawn(command, args, { ...options, detached: true });
    if (child.pid === undefined) throw (await once(child, 'error'))[0];
    watchdog.stdin?.write(`${child.pid}\n`);
    return { child, group: new ProcessGroup(child.pid, watchdog) };
  } catch (error) {
    watchdog.stdin?.destroy();
    throw error;
  }
}

function startWatchdog(): ChildProcess {
  const watchdog = spawn('/bin/sh', ['-c', WATCHDOG], {
    env: { PATH: process.env['PATH'] },
    stdio: ['pipe', 'ignore', 'ignore'],
    // A signal to the group of this process must not reach the watchdog.
    detached: true,
  });
  // An image without a shell can still run programs. They end with its container.
  watchdog.on('error', () => undefined);
  watchdog.stdin?.on('error', () => undefined);
  return watchdog;
}

/** A program and its child processes. A child can leave the group, as daemons do. */
export class ProcessGroup {
  private ending: Promise<void> | undefined;

  constructor(
    private readonly leader: number,
    private readonly watchdog: ChildProcess,
  ) {}

  /** Sends SIGTERM to all processes, and SIGKILL 2 s later. Resolves when none is left, or after 2.2 s. */
  end(): Promise<void> {
    this.ending ??= this.endAll().finally(() => this.stopWatchdog());
    return this.ending;
  }

  private async endAll(): Promise<void> {
    if (!this.send('SIGTERM') || (await this.isGone(GRACE))) return;
    this.send('SIGKILL');
    await this.isGone(KILL_WAIT);
  }

  private stopWatchdog(): void {
    // For a process that could not start, `kill` may signal the group of this process.
    if (this.watchdog.pid !== undefined) this.watchdog.kill('SIGKILL');
  }

  /** Waits until no process of the group is left. Returns false if that takes longer than `wait` ms. */
  private isGone(wait: number): Promise<boolean> {
    return pollUntil(() => !this.send(0), { interval: POLL_INTERVAL, timeLimit: wait });
  }

  /** Returns false if the group no longer exists. */
  private send(signal: NodeJS.Signals | 0): boolean {
    try {
      return process.kill(-this.leader, signal);
    } catch {
      return false;
    }
  }
}
