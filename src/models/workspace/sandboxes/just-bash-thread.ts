/** The entry of the threads of `just-bash.ts`. */
import { posix } from 'node:path';
import { Bash, type CommandName, InMemoryFs, MountableFs, ReadWriteFs, getCommandNames } from 'just-bash';
import { ENTRY_MAXIMUM_BYTES } from '../../../storage/folder/entries';

export interface ShellRequest {
  readonly files: string;
  readonly home: string;
  readonly command: string;
}

export interface ShellResult {
  readonly exitCode: number;
  readonly output: string;
}

/** `sqlite3` needs the package's build for ES modules. */
const COMMANDS = getCommandNames().filter((name) => name !== 'sqlite3') as CommandName[];

class SandboxFs extends MountableFs {
  /** The library would store the place of the sandbox on this machine in a link with an absolute target. */
  override async symlink(target: string, link: string): Promise<void> {
    if (!posix.isAbsolute(target)) return super.symlink(target, link);
    const [top, linkTop] = [target, link].map((path) => posix.normalize(path).split('/')[1]);
    if (top !== linkTop) throw new Error(`EPERM: a link in /${linkTop} cannot lead to ${target}`);
    return super.symlink(posix.relative(posix.dirname(link), target) || '.', link);
  }
}

export async function runShell({ files, home, command }: ShellRequest): Promise<ShellResult> {
  const mounts = Object.entries({ '/workspace': files, '/tmp': home }).map(([mountPoint, root]) => ({
    mountPoint,
    filesystem: new ReadWriteFs({ root, allowSymlinks: true, maxFileReadSize: ENTRY_MAXIMUM_BYTES }),
  }));
  const fs = new SandboxFs({ base: new InMemoryFs(), mounts });
  const bash = new Bash({ fs, commands: COMMANDS, cwd: '/workspace', env: { HOME: '/tmp' } });
  try {
    const { exitCode, stdout, stderr } = await bash.exec(command, { rawScript: true });
    return { exitCode, output: stdout + stderr };
  } catch (error) {
    // The interpreter throws some errors of the file system, such as those of a redirection.
    return { exitCode: 1, output: `bash: ${error instanceof Error ? error.message : String(error)}\n` };
  }
}
