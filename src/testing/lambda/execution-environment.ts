/**
 * Runs a Lambda function in its own process, which handles one invocation at a time.
 *
 * 1. Between invocations, SIGSTOP freezes the process and its child processes.
 * 2. If the emulator exits or is killed, a guard process kills this process. The guard is never frozen.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { dirname, join } from 'node:path';
import { createInterface } from 'node:readline';
import type { Readable } from 'node:stream';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { killGroup } from '../../workers/local-server/run-command';
import { type FunctionDefinition, REGION } from './function';
import type { FunctionErrorBody, InvokeMessage, RuntimeMessage } from './runtime-messages';
import { omitUndefined } from '../../core/values/omit-undefined';
import { DIST } from '../../util/package-folders';

const RUNTIME = join(DIST, 'testing', 'lambda', 'runtime.js');
/** Shell command that waits until its standard input closes, and then kills the process group `$0`. */
const GUARD = 'trap "" TERM INT HUP; read -r line; kill -s KILL -- "-$0" 2>/dev/null';

type Ready = Extract<RuntimeMessage, { readonly outcome: 'ready' }>;

/** Result of an invocation, or of a failed start. */
export type Answer =
  | Exclude<RuntimeMessage, Ready>
  | { readonly outcome: 'failed' | 'timedOut' | 'killed'; readonly error: FunctionErrorBody };

export class ExecutionEnvironment {
  private readonly child: ChildProcess;
  private readonly guard: ChildProcess;
  private readonly ended: Promise<Answer>;
  private loaded = false;
  private killedFor: 'timedOut' | 'killed' | undefined;

  /** Starts the process. `onLine` gets each line of its output, with the id of the invocation. */
  constructor(
    readonly definition: FunctionDefinition,
    inherited: Readonly<Record<string, string | undefined>>,
    private invocation: string,
    onLine: (line: string, invocation: string) => void,
  ) {
    const { file, exportName } = definition;
    this.child = spawn(process.execPath, [RUNTIME, file, exportName], {
      cwd: dirname(file),
      env: { ...inherited, ...environmentOf(definition, inherited['AWS_REGION']) },
      stdio: ['ignore', 'pipe', 'pipe', 'ipc'],
      detached: true,
    });
    this.guard = spawn('/bin/sh', ['-c', GUARD, String(this.child.pid)], {
      stdio: ['pipe', 'ignore', 'ignore'],
      detached: true,
    });
    this.guard.once('error', () => undefined).unref();
    for (const stream of [this.child.stdout, this.child.stderr])
      createInterface({ input: stream as Readable }).on('line', (line) => onLine(line, this.invocation));
    this.ended = new Promise((resolve) => {
      const end = (how: string): void => {
        this.guard.stdin?.end();
        resolve(this.answerOfExit(how));
      };
      this.child.once('error', (error) => end(error.message));
      this.child.once('exit', (code, signal) =>
        end(signal === null ? `exit status ${code}` : `signal: ${signal}`),
      );
    });
  }

  get isAlive(): boolean {
    return this.child.pid !== undefined && this.child.exitCode === null && this.child.signalCode === null;
  }

  /** True if the process can handle an invocation. */
  get isUsable(): boolean {
    return this.loaded && this.isAlive;
  }

  /** Waits until the handler is loaded. Returns the error, or undefined on success. */
  async load(): Promise<Answer | undefined> {
    const answer = await Promise.race([this.nextMessage(), this.ended]);
    this.loaded = answer.outcome === 'ready';
    return answer.outcome === 'ready' ? undefined : answer;
  }

  /** Runs the handler once. Afterwards the process is frozen or has exited. */
  async invoke(message: InvokeMessage): Promise<Answer> {
    this.invocation = message.id;
    this.signal('SIGCONT');
    // Ignore send errors, since `ended` reports that the process has exited.
    this.child.send(message, () => undefined);
    const answer = await Promise.race([this.nextMessage(), this.ended]);
    if (answer.outcome === 'ready')
      throw new Error('The runtime sent its start message instead of the result of an invocation');
    this.signal('SIGSTOP');
    // Wait for the last output lines, which are already in the pipe.
    await nextTurn();
    return answer;
  }

  /** Kills the process and its child processes. Resolves after the process has exited. */
  async kill(reason: 'timedOut' | 'killed' = 'killed'): Promise<void> {
    this.killedFor ??= reason;
    this.signal('SIGKILL');
    await this.ended;
  }

  /** Sends SIGTERM, and kills the process after `grace` ms. Resolves after the process has exited. */
  async terminate(grace: number): Promise<void> {
    const timer = setTimeout(() => void this.kill(), grace);
    if (this.isAlive) this.child.kill('SIGTERM');
    await this.ended;
    clearTimeout(timer);
  }

  /**
   * Sends a signal to the process group if the process is running. Afterwards, another process may have the
   * same id.
   */
  private signal(signal: NodeJS.Signals): void {
    if (this.isAlive) killGroup(this.child.pid, signal);
  }

  private nextMessage(): Promise<RuntimeMessage> {
    return new Promise((resolve) => {
      this.child.once('message', (message) => resolve(message as RuntimeMessage));
    });
  }

  private answerOfExit(how: string): Answer {
    const { timeout } = this.definition;
    if (this.killedFor === 'timedOut') {
      const errorMessage = `Error: Task timed out after ${timeout.toFixed(2)} seconds`;
      return { outcome: 'timedOut', error: { errorType: 'Sandbox.Timedout', errorMessage } };
    }
    const errorMessage = `Error: Runtime exited with error: ${how}`;
    return { outcome: this.killedFor ?? 'failed', error: { errorType: 'Runtime.ExitError', errorMessage } };
  }
}

/** Returns the environment variables that AWS Lambda sets, as far as they apply to the emulator. */
function environmentOf(definition: FunctionDefinition, region = REGION): NodeJS.ProcessEnv {
  const { name, version, file, exportName, memory, environment } = definition;
  const { PATH, TMPDIR } = process.env;
  return {
    PATH,
    ...omitUndefined({ TMPDIR }),
    TZ: ':UTC',
    ...environment,
    AWS_REGION: region,
    AWS_DEFAULT_REGION: region,
    // Lambda has no instance metadata service.
    AWS_EC2_METADATA_DISABLED: 'true',
    AWS_EXECUTION_ENV: `AWS_Lambda_nodejs${process.versions.node.split('.')[0]}.x`,
    AWS_LAMBDA_FUNCTION_NAME: name,
    AWS_LAMBDA_FUNCTION_VERSION: version,
    AWS_LAMBDA_FUNCTION_MEMORY_SIZE: String(memory),
    AWS_LAMBDA_INITIALIZATION_TYPE: 'on-demand',
    AWS_LAMBDA_LOG_GROUP_NAME: `/aws/lambda/${name}`,
    AWS_LAMBDA_LOG_STREAM_NAME: `[${version}]`,
    LAMBDA_TASK_ROOT: dirname(file),
    _HANDLER: `${file}.${exportName}`,
  };
}
