/** The entry of the threads of `just-bash.ts`. */
import { Bash, InMemoryFs, MountableFs, ReadWriteFs } from 'just-bash';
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

export async function runShell({ files, home, command }: ShellRequest): Promise<ShellResult> {
  const mounts = Object.entries({ '/workspace': files, '/tmp': home }).map(([mountPoint, root]) => ({
    mountPoint,
    filesystem: new ReadWriteFs({ root, allowSymlinks: true, maxFileReadSize: ENTRY_MAXIMUM_BYTES }),
  }));
  const fs = new MountableFs({ base: new InMemoryFs(), mounts });
  const bash = new Bash({ fs, cwd: '/workspace', env: { HOME: '/tmp' } });
  try {
    const { exitCode, stdout, stderr } = await bash.exec(command, { rawScript: true });
    return { exitCode, output: stdout + stderr };
  } catch (error) {
    // The interpreter throws some errors of the file system, such as those of a redirection.
    return { exitCode: 1, output: `bash: ${error instanceof Error ? error.message : String(error)}\n` };
  }
}
