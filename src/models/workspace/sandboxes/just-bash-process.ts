/**
 * An interpreter that can be stopped without losing its output, and that runs `program &` in the background.
 *
 * 1. A job is another interpreter, with a copy of the variables and functions. Its parent continues when the job ends,
 *    sleeps or has run many commands.
 * 2. No job outlives its parent.
 */
import { setTimeout as delay } from 'node:timers/promises';
import {
  Bash,
  type BashOptions,
  type CommandContext,
  type CommandNode,
  type ExecResult,
  type ScriptNode,
  type StatementNode,
  type WordNode,
  defineCommand,
  parse,
} from 'just-bash';

type SyntaxNode = ScriptNode | StatementNode | CommandNode | WordNode['parts'][number];

interface Job {
  readonly ended: Promise<ExecResult>;
  readonly stop: () => void;
}

const POLL_MILLISECONDS = 20;
const COMMANDS_BEFORE_YIELD = 1000;
const FIRST_PID = 1000;
const TERMINATED = 143;
const SUCCESS: ExecResult = { stdout: '', stderr: '', exitCode: 0 };

export class ShellProcess {
  private readonly jobs = new Map<string, Job>();
  private readonly backgroundStatements: StatementNode[] = [];
  private readonly functions: StatementNode[] = [];
  private nextPid = FIRST_PID;
  private hasEnded = false;

  constructor(
    private readonly options: BashOptions,
    private readonly isStopped: () => boolean,
    private readonly onYield?: () => void,
  ) {}

  /** Runs `script` and then `statements`. They stay a syntax tree, because the library misprints here-documents. */
  async run(script: string, statements: readonly StatementNode[] = []): Promise<ExecResult> {
    const own = await this.createInterpreter(structuredClone([...statements]))
      .exec(script, { rawScript: true })
      // The interpreter throws some errors of the file system, such as those of a redirection.
      .catch((error: unknown) => fail(error instanceof Error ? error.message : String(error)));
    this.hasEnded = true;
    const isStopped = this.isStopped();
    for (const job of this.jobs.values()) job.stop();
    const jobs = await this.wait([]);
    const stderr = isStopped ? own.stderr.replace(/bash: .{0,200}maxCommandCount.*\n?/g, '') : own.stderr;
    return {
      stdout: own.stdout + jobs.stdout,
      stderr: stderr + jobs.stderr,
      exitCode: isStopped ? TERMINATED : own.exitCode,
    };
  }

  private createInterpreter(statements: StatementNode[]): Bash {
    const bash = new Bash({
      ...this.options,
      sleep: (milliseconds) => this.sleep(milliseconds),
      customCommands: [
        ...(this.options.customCommands ?? []),
        defineCommand('__start_job', (args, context) => this.startJob(args, context)),
        defineCommand('__wait', (args) => this.wait(args)),
        defineCommand('kill', (args) => Promise.resolve(this.kill(args))),
        // Reaches the limit at once. Otherwise `rm -r a/$(sleep 9; echo b)` could continue with half of its argument.
        defineCommand('sleep', async (args, { origCommand, executionScope }) => {
          const result = await origCommand?.(args);
          if (this.isStopped()) executionScope?.consumeLimited('stop', 1, 0, 'maxCommandCount');
          return result ?? SUCCESS;
        }),
      ],
    });
    // The library drops the output if its signal aborts, but keeps it at a limit.
    const limits = bash['limits'] as { maxCommandCount: number };
    const { maxCommandCount } = limits;
    let commands = 0;
    const get = (): number => {
      if ((commands += 1) === COMMANDS_BEFORE_YIELD) this.onYield?.();
      return this.isStopped() ? 0 : maxCommandCount;
    };
    Object.defineProperty(limits, 'maxCommandCount', { get });
    bash.registerTransformPlugin({
      name: 'jobs',
      transform: ({ ast }) => {
        // Nested scripts, such as those of `bash -c`, pass here too.
        ast.statements.push(...statements.splice(0));
        this.rewrite(ast);
        return { ast };
      },
    });
    return bash;
  }

  /** Replaces `&`, `wait` and `$!` in a syntax tree. */
  private rewrite(value: unknown): void {
    if (typeof value !== 'object' || value === null) return;
    const node = value as SyntaxNode;
    if (node.type === 'Statement' && node.background) {
      const index = this.backgroundStatements.push({ ...node, background: false }) - 1;
      Object.assign(node, parse(`__start_job ${index} "$(declare -a; declare -A; set +o)"`).statements[0]);
    } else if (node.type === 'FunctionDef') {
      const pipeline = { type: 'Pipeline' as const, commands: [structuredClone(node)], negated: false };
      this.functions.push({ type: 'Statement', pipelines: [pipeline], operators: [], background: false });
    } else if (node.type === 'SimpleCommand' && node.name?.parts.length === 1) {
      const [name] = node.name.parts;
      if (name?.type === 'Literal' && name.value === 'wait') name.value = '__wait';
    } else if (node.type === 'ParameterExpansion' && node.parameter === '!') node.parameter = '__last_job';
    for (const child of Object.values(node)) this.rewrite(child);
  }

  private async startJob([index, state]: string[], { env, cwd }: CommandContext): Promise<ExecResult> {
    const statements = [...this.functions, this.backgroundStatements[Number(index)] as StatementNode];
    const script = `{ ${state}\n} 2>/dev/null`;
    const pid = String(this.nextPid++);
    let isKilled = false;
    const stop = (): void => void (isKilled = true);
    const result = await new Promise<ExecResult | void>((resolve, reject) => {
      const options = { ...this.options, cwd, env: Object.fromEntries(env) };
      const ended = new ShellProcess(options, () => isKilled || this.isStopped(), resolve).run(
        script,
        statements,
      );
      this.jobs.set(pid, { ended, stop });
      ended.then(resolve, reject);
    });
    env.set('__last_job', pid);
    if (result)
      this.jobs.set(pid, { ended: Promise.resolve({ ...SUCCESS, exitCode: result.exitCode }), stop });
    return { ...(result ?? SUCCESS), exitCode: 0 };
  }

  private async wait(args: readonly string[]): Promise<ExecResult> {
    const [total, named] = [{ ...SUCCESS }, readPids(args)];
    if (args.length === 0 && this.jobs.size === 0) return total;
    this.onYield?.();
    for (const pid of named.length > 0 ? named : [...this.jobs.keys()]) {
      const result = (await this.jobs.get(pid)?.ended) ?? fail(`wait: ${pid}: no such job`);
      this.jobs.delete(pid);
      total.stdout += result.stdout;
      total.stderr += result.stderr;
      if (args.length > 0) total.exitCode = result.exitCode;
    }
    return total;
  }

  private kill(args: readonly string[]): ExecResult {
    const unknown = args.find((arg) => arg.startsWith('-') && !/^-(2|9|15|(SIG)?(INT|KILL|TERM))$/.test(arg));
    if (unknown !== undefined) return fail(`kill: expected -INT, -KILL or -TERM, got ${unknown}`);
    const jobs = readPids(args).map((pid) => this.jobs.get(pid));
    for (const job of jobs) job?.stop();
    return jobs.includes(undefined) ? fail('kill: no such job') : { ...SUCCESS };
  }

  private async sleep(milliseconds: number): Promise<void> {
    this.onYield?.();
    for (const end = Date.now() + milliseconds; Date.now() < end && !this.hasEnded && !this.isStopped();)
      await delay(Math.max(1, Math.min(POLL_MILLISECONDS, end - Date.now())));
  }
}

function readPids(args: readonly string[]): string[] {
  return args
    .filter((arg) => !arg.startsWith('-'))
    .map((arg) => (arg.startsWith('%') ? String(FIRST_PID + Number(arg.slice(1)) - 1) : arg));
}

function fail(message: string): ExecResult {
  return { stdout: '', stderr: `bash: ${message}\n`, exitCode: 1 };
}
