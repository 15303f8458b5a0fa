import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { dirname, join } from 'node:path';
import type { CommonFlags } from '../../../cli-kit/options/connection-options';
import type { OperatorWaitWarning } from '../../../models/tools/operator-waits';
import type { ThreadSettings } from '../../../workers/bundle/workflow-worker-threads';
import type { PageProxy } from './page-proxy';
import { readVersion } from './watched-files';
import type { ProcessRole, WorkerCommand, WorkerReport } from './worker-messages';

/** Time in ms before the next spare process starts, so that it does not slow down the first answer. */
const SPARE_DELAY = 1000;

export type ProcessEnd = Pick<ChildProcess, 'pid' | 'exitCode' | 'signalCode'>;

interface Listeners {
  /** Receives the files of the modules that the current worker uses. */
  onModules(files: readonly string[]): void;
  /** Receives the tools of the current worker that can wait for an operator. */
  onTrust(warnings: readonly OperatorWaitWarning[]): void;
  /** Called if the current worker is killed, or ends after it was ready. The workbench waits for the next `start`. */
  onCrash(end: ProcessEnd): void;
  /** Called if the current process cannot start, or if it ends and has served only the workbench. */
  onFailure(): void;
}

/** The current process of the worker, earlier ones that are finishing their work, and a spare for the next restart. */
export class WorkerProcesses {
  private readonly running = new Set<ChildProcess>();
  private current: ChildProcess | undefined;
  private role: ProcessRole = 'worker';
  /** The last process that became ready. It keeps serving the workbench if a later one fails to start. */
  private serving: { readonly child: ChildProcess; readonly port: number } | undefined;
  private spare: { readonly child: ChildProcess; readonly fingerprint: string } | undefined;
  private thread: ThreadSettings | undefined;
  private spareTimer: NodeJS.Timeout | undefined;

  constructor(
    private readonly flags: CommonFlags,
    private readonly page: PageProxy,
    private readonly listeners: Listeners,
  ) {}

  start(role: ProcessRole = 'worker'): void {
    clearTimeout(this.spareTimer);
    this.role = role;
    this.current = this.takeSpare() ?? this.spawn();
    send(this.current, { type: 'start', role, flags: this.flags, page: this.page.access });
  }

  /** Makes new work and requests of the workbench wait for the next {@link start}. */
  drain(): void {
    this.page.pause();
    if (this.current === undefined) return;
    if (this.current === this.serving?.child) send(this.current, { type: 'drain' });
    else release(this.current);
    this.current = undefined;
  }

  /** Resolves when all processes have ended. */
  async stop(): Promise<void> {
    clearTimeout(this.spareTimer);
    this.current = undefined;
    this.spare?.child.kill('SIGKILL');
    this.running.forEach(release);
    await Promise.all([...this.running].map((child) => once(child, 'exit')));
  }

  kill(): void {
    for (const child of this.running) child.kill('SIGKILL');
  }

  private spawn(): ChildProcess {
    // The worker has its own process group, so Ctrl-C only reaches it through this process.
    const child = spawn(process.execPath, [join(__dirname, 'dev-worker.js')], {
      stdio: ['ignore', 'inherit', 'inherit', 'ipc'],
      detached: true,
    });
    this.running.add(child);
    child.on('message', (report: WorkerReport) => {
      if (child !== this.current) return;
      if (report.type === 'modules') this.listeners.onModules(report.files);
      if (report.type === 'trust') this.listeners.onTrust(report.warnings);
      if (report.type === 'ready') this.promote(child, report);
    });
    child.once('exit', () => this.handleExit(child));
    return child;
  }

  private handleExit(child: ChildProcess): void {
    this.running.delete(child);
    const wasReady = child === this.serving?.child;
    if (wasReady) this.serving = undefined;
    if (child !== this.current) return;
    if (this.role === 'worker' && (wasReady || child.signalCode !== null)) {
      this.page.pause();
      this.listeners.onCrash(child);
    } else {
      this.page.resume(this.serving?.port);
      this.scheduleSpare();
      this.listeners.onFailure();
    }
  }

  private promote(child: ChildProcess, report: Extract<WorkerReport, { type: 'ready' }>): void {
    this.thread = report.thread;
    const previous = this.serving;
    this.serving = { child, port: report.pagePort };
    this.page.resume(report.pagePort);
    if (previous !== undefined) void this.page.drain(previous.port).then(() => release(previous.child));
    this.scheduleSpare();
  }

  private scheduleSpare(): void {
    clearTimeout(this.spareTimer);
    if (this.spare !== undefined) return;
    this.spareTimer = setTimeout(() => {
      this.spare = { child: this.spawn(), fingerprint: this.readFingerprint() };
      send(this.spare.child, { type: 'preload', flags: this.flags, thread: this.thread });
    }, SPARE_DELAY);
  }

  /** A spare is outdated if the variables or the installed packages have changed since it started. */
  private readFingerprint(): string {
    return JSON.stringify([
      process.env,
      readVersion(join(dirname(this.flags.config ?? '.'), 'package.json')),
    ]);
  }

  private takeSpare(): ChildProcess | undefined {
    const { spare } = this;
    this.spare = undefined;
    if (spare?.child.connected && spare.fingerprint === this.readFingerprint()) return spare.child;
    spare?.child.kill('SIGKILL');
    return undefined;
  }
}

function send(child: ChildProcess, command: WorkerCommand): void {
  // The handler of `exit` reports a process that has ended.
  child.send(command, () => undefined);
}

/** Tells a process to take no new work, and to end when its agents have finished. */
function release(child: ChildProcess): void {
  if (child.connected) child.disconnect();
}
