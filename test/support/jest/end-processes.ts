/**
 * If Jest is interrupted, it skips `afterAll`, so this file ends all processes that the tests have started. It is
 * loaded outside the sandbox of the tests, because their `process` receives no signals.
 */
import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync, readdirSync } from 'node:fs';

/** A Jest worker receives `disconnect` when Jest itself has ended, for whatever reason. */
const ENDINGS = ['SIGINT', 'SIGTERM', 'SIGHUP', 'disconnect'] as const;

/** Listens for interruptions. Returns a function that stops listening. */
export function endProcessesOnInterrupt(): () => void {
  for (const ending of ENDINGS) process.on(ending, end);
  return () => {
    for (const ending of ENDINGS) process.off(ending, end);
  };
}

/** Ends this process and its descendants, including those in other process groups. */
function end(signal: NodeJS.Signals = 'SIGTERM'): void {
  for (const pid of descendants(process.pid)) {
    try {
      process.kill(pid, 'SIGKILL');
    } catch {
      // The process has already ended.
    }
  }
  for (const ending of ENDINGS) process.removeAllListeners(ending);
  process.kill(process.pid, signal);
}

/** Returns each process with its parent. Small Linux images have no `ps`, and macOS has no /proc. */
function processes(): readonly (readonly number[])[] {
  if (!existsSync('/proc/self/stat')) {
    const { stdout } = spawnSync('ps', ['-A', '-o', 'pid=,ppid='], { encoding: 'utf8' });
    return stdout.split('\n').map((line) => line.trim().split(/\s+/).map(Number));
  }
  return readdirSync('/proc')
    .filter((name) => /^\d+$/.test(name))
    .map((pid) => [Number(pid), parentOf(pid)]);
}

function parentOf(pid: string): number {
  try {
    const stat = readFileSync(`/proc/${pid}/stat`, 'utf8');
    // The program's name is in parentheses, and may itself contain parentheses and spaces.
    return Number(stat.slice(stat.lastIndexOf(')') + 2).split(' ')[1]);
  } catch {
    // The process has ended in the meantime.
    return 0;
  }
}

function descendants(ancestor: number): readonly number[] {
  const table = processes();
  const found = [ancestor];
  // The loop also visits the processes that it adds.
  for (const parent of found) for (const [pid, ppid] of table) if (pid && ppid === parent) found.push(pid);
  return found.slice(1);
}
