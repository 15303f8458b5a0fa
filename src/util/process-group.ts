/** Ends a program together with its child processes, also if this process is killed. */
import { type ChildProcess, spawn } from 'node:child_process';
import { pollUntil } from './waiting';

/** Time from SIGTERM to SIGKILL in ms. */
const GRACE = 2000;
/** Maximum wait after SIGKILL in ms. An ended process still exists until its parent has read its exit code. */
const KILL_WAIT = 200;
/** Interval in ms at which a group is checked for remaining processes. */
const POLL_INTERVAL = 20;
/** Shell script that ends the group `$0` when its input closes. The system closes it however this process ends. */
const WATCHDOG = `read -r line; kill -TERM "-$0" || exit; sleep ${GRACE / 1000}; kill -KILL "-$0"`;

/**
 * The process group of a program that was spawned with `detached: true`. A child process can leave it, as daemons do.
 * Call {@link end} even if the program has exited.
 */
export class ProcessGroup {
  private readonly watchdog: ChildProcess;
  private ending: Promise<void> | undefined;

  constructor(private readonly leader: number) {
    this.watchdog = spawn('/bin/sh', ['-c', WATCHDOG, String(leader)], {
      env: { PATH: process.env['PATH'] },
      stdio: ['pipe', 'ignore', 'ignore'],
      // A signal to the group of this process must not reach the watchdog.
      detached: true,
    });
    // An image without a shell can still run programs. They end with its container.
    this.watchdog.on('error', () => undefined);
  }

  /** Sends SIGTERM to all processes, and SIGKILL 2 s later. Resolves when none is left, or after 2.2 s. */
  end(): Promise<void> {
    this.ending ??= this.endAll().finally(() => this.watchdog.kill('SIGKILL'));
    return this.ending;
  }

  private async endAll(): Promise<void> {
    if (!this.send('SIGTERM') || (await this.isGone(GRACE))) return;
    this.send('SIGKILL');
    await this.isGone(KILL_WAIT);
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
