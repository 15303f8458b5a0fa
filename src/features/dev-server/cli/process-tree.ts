import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { setTimeout } from 'node:timers/promises';

/** Time in ms between SIGTERM and SIGKILL. */
const GRACE = 5000;
const POLL_INTERVAL = 50;
/** Shell script that kills a process group when its input closes, which also happens after a SIGKILL of this process. */
const GUARD = 'read -r line; kill -KILL "-$0"';

/** A detached child process and its descendants. They are killed if this process exits before {@link stop} ends. */
export class ProcessTree {
  private readonly groups: Set<number>;
  private readonly guard: ChildProcess;
  private readonly kill = (): void => this.signal('SIGKILL');

  constructor(root: number) {
    this.groups = new Set([root]);
    this.guard = spawn('/bin/sh', ['-c', GUARD, String(root)], {
      stdio: ['pipe', 'ignore', 'ignore'],
      detached: true,
    });
    // The app can also run without a guard.
    this.guard.on('error', () => undefined);
    process.once('exit', this.kill);
  }

  async stop(): Promise<void> {
    this.addDetachedGroups();
    this.signal('SIGTERM');
    const deadline = Date.now() + GRACE;
    while (this.groups.size > 0 && Date.now() < deadline) {
      await setTimeout(POLL_INTERVAL);
      this.signal(0);
    }
    this.kill();
    this.guard.kill('SIGKILL');
    process.off('exit', this.kill);
  }

  /** Task runners start their children in separate process groups. Without `ps`, this finds none. */
  private addDetachedGroups(): void {
    const { stdout, error } = spawnSync('ps', ['-A', '-o', 'pid,ppid,pgid'], { encoding: 'utf8' });
    if (error !== undefined) return;
    const rows = [...stdout.matchAll(/(\d+) +(\d+) +(\d+)/g)];
    const groupByPid = new Map(rows.map(([, pid, , group]) => [pid, Number(group)]));
    // The loop also visits the groups that it adds.
    for (const known of this.groups) {
      for (const [, , parent, group] of rows)
        if (groupByPid.get(parent) === known) this.groups.add(Number(group));
    }
  }

  /** Signals each group, and forgets those that have ended. */
  private signal(signal: NodeJS.Signals | 0): void {
    for (const group of this.groups) {
      try {
        process.kill(-group, signal);
      } catch {
        this.groups.delete(group);
      }
    }
  }
}
