/** The temporary folders of the team's processes, and the sandboxes in them. */
import { existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Cli, until } from '../../support/cli';
import type { TemporaryFolder } from '../../support/temporary-folder';
import { PATIENCE } from './service';

const TEMPORARY = 'temporary';

export function makeTemporaryFolder({ path }: TemporaryFolder): string {
  mkdirSync(join(path, TEMPORARY), { recursive: true });
  return mkdtempSync(join(path, TEMPORARY, 'process-'));
}

/** Gives each process its own temporary folder, as if it ran on another machine. */
export class IsolatingCli extends Cli {
  protected override environmentOf(more: Readonly<Record<string, string>>): Record<string, string> {
    return { ...super.environmentOf(more), TMPDIR: makeTemporaryFolder(this.folder) };
  }
}

/** The sandboxes of one cell. A command cannot reach the service, so it leaves marks in its /tmp. */
export class Sandboxes {
  /** A command that marks its sandbox for {@link Sandboxes.removed}. */
  readonly mark: string;
  /** A command that does not end until {@link Sandboxes.paused} lets it continue. */
  readonly pause: string;
  private readonly name: string;
  private readonly seen = new Set<string>();

  /** `isInProcess`: true if the agents run in the test's process. */
  constructor(
    private readonly folder: TemporaryFolder,
    cell: string,
    private readonly isInProcess: boolean,
  ) {
    this.name = `${cell}-${process.pid}`;
    this.mark = `touch /tmp/${this.name}`;
    this.pause = `${this.mark}.paused; while [ -e /tmp/${this.name}.paused ]; do sleep 0.2; done`;
  }

  /** Waits until a command pauses in a new sandbox. Returns a function that lets it continue. */
  async paused(): Promise<() => void> {
    const findNew = (): string | undefined =>
      this.find(`${this.name}.paused`).find((path) => !this.seen.has(path));
    await until(() => findNew() !== undefined, 3 * PATIENCE);
    const path = findNew() as string;
    this.seen.add(path);
    return () => rmSync(path);
  }

  /** Waits until no marked sandbox is left. */
  removed(): Promise<void> {
    return until(() => this.find(this.name).length === 0, PATIENCE);
  }

  private find(mark: string): string[] {
    return (this.isInProcess ? [tmpdir()] : listFolder(join(this.folder.path, TEMPORARY)))
      .flatMap((folder) => listFolder(folder, 'cadre-sandbox-'))
      .map((sandbox) => join(sandbox, 'home', mark))
      .filter((path) => existsSync(path));
  }
}

function listFolder(folder: string, prefix = ''): string[] {
  return readdirSync(folder).flatMap((name) => (name.startsWith(prefix) ? [join(folder, name)] : []));
}
