/** The folders of a sandbox on the worker's machine. They are temporary, and only the worker's user can enter them. */
import { chmodSync, statSync, writeFileSync } from 'node:fs';
import { chmod, mkdir, mkdtemp, readdir, rm } from 'node:fs/promises';
import { hostname, tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { codeOf } from '../../../core/errors/error-code';
import { type IsIgnored, type ListedFile, listDisk, readDisk, writeDisk } from '../../../storage/folder/disk';
import type { FileChange } from '../../../storage/folder/entries';
import { digest } from '../../../util/digest';
import type { SandboxCommand, SandboxSession } from './sandbox';
import { Pauses } from '../../../util/pauses';

/** Places on the worker's machine. The command sees `files` as /workspace, and `home` as /tmp. */
export interface LocalFolders {
  readonly root: string;
  readonly files: string;
  readonly home: string;
}

type Run = (folders: LocalFolders, command: SandboxCommand) => Promise<number>;

let swept: Promise<void> | undefined;

export class LocalSession implements SandboxSession {
  private working: Promise<unknown> = Promise.resolve();

  private constructor(
    private readonly folders: LocalFolders,
    private readonly runCommand: Run,
    /** True if commands can start real programs, such as git. */
    readonly hasPrograms: boolean,
  ) {}

  static async open(run: Run, { hasPrograms = false } = {}): Promise<LocalSession> {
    const prefix = `cadre-sandbox-${digest(hostname(), 8)}-`;
    await (swept ??= removeAbandoned(prefix).catch(() => undefined));
    const root = await mkdtemp(join(tmpdir(), `${prefix}${process.pid}-`));
    const folders = { root, files: join(root, 'workspace'), home: join(root, 'home') };
    await Promise.all([mkdir(folders.files), mkdir(folders.home)]);
    return new LocalSession(folders, run, hasPrograms);
  }

  write(changes: readonly FileChange[]): Promise<void> {
    const { files } = this.folders;
    return (this.working = writeDisk(files, changes).catch(async (error: unknown) => {
      if (codeOf(error) !== 'EACCES') throw error;
      await unlock(files);
      await writeDisk(files, changes);
    }));
  }

  run(command: SandboxCommand): Promise<number> {
    const { files, home } = this.folders;
    return (this.working = this.waitForClock()
      .then(() => this.runCommand(this.folders, command))
      // A command can take away the rights that the next one needs to start.
      .finally(() => [files, home].forEach((folder) => chmodSync(folder, 0o755))));
  }

  list(isIgnored: IsIgnored): Promise<ListedFile[]> {
    return listDisk(this.folders.files, isIgnored);
  }

  async read(files: readonly ListedFile[]): Promise<Uint8Array[]> {
    const contents: Uint8Array[] = [];
    const pauses = new Pauses();
    for (const { path, kind } of files) {
      contents.push(readDisk(this.folders.files, path, kind));
      await pauses.pause();
    }
    return contents;
  }

  async close(): Promise<void> {
    await this.working.catch(() => undefined);
    await removeAll(this.folders.root);
  }

  /** The clock of a file system moves in steps. A change within the step of the last one would keep the file's stamp. */
  private async waitForClock(): Promise<void> {
    const probe = join(this.folders.root, 'clock');
    const touch = (): number => (writeFileSync(probe, '.'), statSync(probe).ctimeMs);
    for (const before = touch(); touch() === before;) await delay(1);
  }
}

/** Removes the folders that killed workers of this machine have left. */
async function removeAbandoned(prefix: string): Promise<void> {
  for (const found of await readdir(tmpdir(), { withFileTypes: true })) {
    const pid = found.name.startsWith(prefix) ? Number.parseInt(found.name.slice(prefix.length), 10) : 0;
    if (pid > 0 && found.isDirectory() && !isRunning(pid))
      await removeAll(join(tmpdir(), found.name)).catch(() => undefined);
  }
}

function isRunning(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch (error) {
    return codeOf(error) !== 'ESRCH';
  }
}

async function removeAll(root: string): Promise<void> {
  const remove = (): Promise<void> => rm(root, { recursive: true, force: true });
  await remove().catch(() =>
    Promise.all(['workspace', 'home'].map((name) => unlock(join(root, name)).catch(() => undefined))).then(
      remove,
    ),
  );
}

/** Programs such as Go make folders that cannot be changed. */
async function unlock(folder: string): Promise<void> {
  await chmod(folder, 0o755);
  for (const found of await readdir(folder, { withFileTypes: true }))
    if (found.isDirectory()) await unlock(join(folder, found.name)).catch(() => undefined);
}
