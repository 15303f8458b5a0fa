import type { IsIgnored, ListedFile } from '../../../storage/folder/disk';
import type { FileChange } from '../../../storage/folder/entries';

/**
 * Opens a session with an empty folder. `signal` aborts when the attempt ends. Cadre opens at most one session per
 * attempt at a time, before the first command, and may drop it at any time.
 */
export type Sandbox = (options: { readonly signal: AbortSignal }) => Promise<SandboxSession>;

/**
 * A disposable machine with one folder. Cadre calls one method at a time, except that `close` may come at any time. If
 * a method throws, the attempt ends, and the next one opens a new session. Paths are relative to the folder.
 *
 * Check these settings of a hosted service:
 * - Let a session expire, but last longer than an attempt. Vercel's default of 5 minutes is too short.
 * - Turn off snapshots, because `cadre delete` cannot erase them. Vercel saves and bills one, unless you set
 *   `persistent: false`.
 */
export interface SandboxSession {
  /** Applies the changes in order. A change replaces whatever is at its path, and must not follow links. */
  write(changes: readonly FileChange[]): Promise<void>;
  /** Runs a shell command in the folder. Resolves to its exit code, when none of its processes is left. */
  run(command: SandboxCommand): Promise<number>;
  /** Lists all files, links and folders, without following links. It may leave out the paths that are ignored. */
  list(isIgnored: IsIgnored): Promise<readonly ListedFile[]>;
  /** Returns the content of each file, or the target of each link, in the same order. */
  read(files: readonly ListedFile[]): Promise<readonly Uint8Array[]>;
  /** Destroys the session. It is not called if the worker dies, so a hosted session must also expire. */
  close(): Promise<void>;
}

export interface SandboxCommand {
  readonly command: string;
  /** If false, the command must not reach any network. */
  readonly network: boolean;
  /** Aborts at a limit, or when the attempt ends. `run` must then kill the command, and resolve. */
  readonly signal: AbortSignal;
  /** Receives standard output and standard error. */
  readonly onOutput: (text: string) => void;
}
