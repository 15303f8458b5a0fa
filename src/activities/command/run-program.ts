/**
 * Runs a local program without a shell, and ends all processes that it has started. `command-agent.ts`
 * interprets the output.
 *
 * 1. Each program gets its own process group. When the program has ended, the rest of the group is ended,
 *    too.
 * 2. To end a group, it gets SIGTERM, and SIGKILL 2 s later. This happens after an abort, after too much
 *    output, after the end of the program, and when the worker dies.
 * 3. Output above the limit is not kept in memory.
 */
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { type GroupLeader, spawnInGroup } from '../../util/process-group';
import { within } from '../../util/waiting';

export interface Program {
  /** Name that is looked up in the PATH of `environment`, or an absolute path. */
  readonly command: string;
  readonly args: readonly string[];
  readonly folder: string;
  /** All environment variables of the program. */
  readonly environment: Readonly<Record<string, string>>;
  readonly stdin: string;
  /** Maximum size of stdout in bytes. A program that writes more is ended. */
  readonly maxOutputBytes: number;
  readonly onStderr: (text: string) => void;
  /** Ends the program when it aborts. */
  readonly signal: AbortSignal;
}

/** Ways in which a run can end. */
export type ProgramEnd =
  | NotStarted
  | { readonly kind: 'tooLong' }
  | { readonly kind: 'exited'; readonly code: number; readonly stdout: string }
  | { readonly kind: 'killed'; readonly by: NodeJS.Signals };

interface NotStarted {
  readonly kind: 'notStarted';
  readonly error: NodeJS.ErrnoException;
}

/** Time in ms for which the output may stay open after the program's end. */
const OUTPUT_WAIT = 2000;

/**
 * Runs `program` until it ends. If its signal aborts, ends the program and then throws the reason of the
 * abort.
 */
export async function runProgram(program: Program): Promise<ProgramEnd> {
  const { signal } = program;
  signal.throwIfAborted();
  const start = await started(program);
  if (start.kind === 'notStarted') return start;
  const { child, group } = start;
  const stop = (): void => void group.end();
  signal.addEventListener('abort', stop, { once: true });
  const output = new Output(program.maxOutputBytes, stop);
  child.stdout.on('data', (chunk: Buffer) => output.take(chunk));
  if (signal.aborted) stop();
  try {
    const end = await endOf(child);
    // An abort from now on does not affect the result, because the program has ended.
    const { aborted } = signal;
    await group.end();
    if (aborted) signal.throwIfAborted();
    if (output.isTooLong) return { kind: 'tooLong' };
    return typeof end === 'number'
      ? { kind: 'exited', code: end, stdout: output.text }
      : { kind: 'killed', by: end };
  } finally {
    signal.removeEventListener('abort', stop);
    await group.end();
    // A process that left the group may keep these streams open.
    child.stdout.destroy();
    child.stderr.destroy();
  }
}

type Start = ({ readonly kind: 'started' } & GroupLeader) | NotStarted;

async function started(program: Program): Promise<Start> {
  const { command, args, folder, environment, stdin, onStderr } = program;
  let leader: GroupLeader;
  try {
    leader = await spawnInGroup(command, args, { cwd: folder, env: { ...environment } });
  } catch (error) {
    return { kind: 'notStarted', error: error as NodeJS.ErrnoException };
  }
  const { child } = leader;
  // A program may end without reading its input.
  for (const stream of child.stdio) stream?.on('error', () => undefined);
  child.stdin.end(stdin);
  child.stderr.setEncoding('utf8').on('data', onStderr);
  return { kind: 'started', ...leader };
}

/** Returns the exit code or signal when all output has arrived, at most 2 s after the program's end. */
async function endOf(child: ChildProcess): Promise<number | NodeJS.Signals> {
  const closed = once(child, 'close');
  const [code, by] = (await once(child, 'exit')) as [number | null, NodeJS.Signals | null];
  await within(closed, OUTPUT_WAIT);
  return by ?? code ?? 0;
}

/** Output of a program, up to a limit. */
class Output {
  private readonly chunks: Buffer[] = [];
  private bytes = 0;

  constructor(
    private readonly maximum: number,
    private readonly onTooLong: () => void,
  ) {}

  get isTooLong(): boolean {
    return this.bytes > this.maximum;
  }

  get text(): string {
    return Buffer.concat(this.chunks).toString('utf8');
  }

  take(chunk: Buffer): void {
    if (this.isTooLong) return;
    this.bytes += chunk.length;
    if (!this.isTooLong) return void this.chunks.push(chunk);
    this.chunks.length = 0;
    this.onTooLong();
  }
}
