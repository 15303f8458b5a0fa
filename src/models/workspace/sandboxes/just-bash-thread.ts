/** The entry of the threads of `just-bash.ts`. */
import { type CommandName, getCommandNames } from 'just-bash';
import { limitOutput } from '../command-output';
import { COUNTING_COMMANDS } from './just-bash-counts';
import { patchGlobals } from './just-bash-globals';
import { SandboxFs } from './just-bash-fs';
import { ShellProcess } from './just-bash-process';

export interface ShellRequest {
  readonly files: string;
  readonly home: string;
  readonly command: string;
  /** One shared byte, which is 1 if the command must stop. A busy thread would not receive a message. */
  readonly stop: Uint8Array;
}

export interface ShellResult {
  readonly exitCode: number;
  readonly output: string;
  /** A file to which the command has written damaged text. */
  readonly damaged: string | undefined;
}

/** `sqlite3` needs the package's build for ES modules. */
const COMMANDS = getCommandNames().filter((name) => name !== 'sqlite3') as CommandName[];
const customCommands = [...patchGlobals(), ...COUNTING_COMMANDS];

export async function runShell({ files, home, command, stop }: ShellRequest): Promise<ShellResult> {
  const fs = new SandboxFs(files, home);
  // Only our `writeFile` keeps bytes that are not UTF-8. `sed -i` and `sort -o` skip it if the library recognises the file system.
  const disguised = new Proxy(fs, {});
  const options = {
    fs: disguised,
    commands: COMMANDS,
    customCommands,
    cwd: '/workspace',
    env: { HOME: '/tmp' },
  };
  const { exitCode, stdout, stderr } = await new ShellProcess(options, () => stop[0] === 1).run(command);
  // The round trip replaces lone surrogates, which providers refuse.
  const output = Buffer.from(limitOutput(stdout) + limitOutput(stderr)).toString();
  return { exitCode, output, damaged: fs.damaged };
}
