/**
 * Agents that run a local program, such as a script or the CLI of a coding agent. This file prepares the
 * program's input and parses its output. `run-program.ts` runs the process.
 */
import { basename, isAbsolute } from 'node:path';
import type { StandardSchemaV1 } from '@standard-schema/spec';
import { CadreError } from '../../core/errors/failures';
import { assertNever, shownJson } from '../../core/values/json';
import { truncate } from '../../core/text/one-line';
import type { Secrets } from '../../core/text/secrets';
import type { AgentContext } from '../agent-context';
import { ANYTHING, invalid, without } from '../definition/agent-fields';
import { commandFailed } from './command-failed';
import {
  type ProgramVariables,
  CADRE_VARIABLES,
  givenVariables,
  programEnvironment,
} from './program-environment';
import { programFolder } from './program-folder';
import { ProgramStderr, secretsOf } from './program-stderr';
import { type ProgramEnd, runProgram } from './run-program';
import { type Agent, type AgentDefinition, defineAgent } from '../define-agent';
import { validate } from '../schemas/validate';
import { markBuiltIn } from '../definition/built-in-mark';

/**
 * Parts of the context that are the same in every attempt. A program's arguments, stdin and folder can depend
 * on them.
 */
export type CommandContext = Pick<
  AgentContext,
  'goal' | 'instruction' | 'inputFrom' | 'step' | 'task' | 'idempotencyKey'
>;

/** Fields of {@link commandAgent}, in addition to those of `defineAgent`. */
export interface CommandAgentDefinition<Input, Output>
  extends Omit<AgentDefinition<Input, Output>, 'input' | 'output' | 'act'> {
  /** Program to run: a name that is looked up in PATH, or an absolute path. It runs without a shell. */
  readonly command: string;
  /** Arguments of the program, or a function that returns them. Default: none. */
  readonly args?: readonly string[] | ((input: Input, context: CommandContext) => readonly string[]);
  /** Returns the text that the program reads from stdin. Default: the input as JSON. */
  readonly stdin?: (input: Input, context: CommandContext) => string;
  /** Folder that must contain `cwd`. It is not a sandbox: the program has all rights of the worker's user. */
  readonly root: string;
  /**
   * Working directory of the program, relative to `root`. Symbolic links must not lead out of `root`.
   * Default: `root` itself.
   */
  readonly cwd?: string | ((input: Input, context: CommandContext) => string);
  /**
   * Environment variables of the program, in addition to PATH, HOME, LANG, TZ and TMPDIR. A text is the
   * value; `true` passes on the worker's own value. Values of 8 or more characters appear as `[NAME]` in logs
   * and failures.
   *
   * Cadre also sets CADRE_IDEMPOTENCY_KEY, CADRE_TASK, CADRE_STEP, CADRE_ATTEMPT, CADRE_TERM and
   * CADRE_INPUT_FROM. The program gets no other variables of the worker.
   */
  readonly env?: ProgramVariables;
  /**
   * `final`: exit codes from 1 to 255 that are not retried. Default: none. All other exit codes except 0 are
   * retried by the policy.
   */
  readonly exitCodes?: { readonly final?: readonly number[] };
  /** Maximum size of stdout in bytes. A program that writes more is stopped. Default 1 MiB; up to 64 MiB. */
  readonly maxOutputBytes?: number;
  /** Schema of the input: any Standard Schema. Default: accepts any input. */
  readonly input?: StandardSchemaV1<unknown, Input>;
  /**
   * Schema of stdout, parsed as JSON: any Standard Schema. Default: the output is stdout as text, without
   * trailing white space.
   */
  readonly output?: StandardSchemaV1<unknown, Output>;
}

const MIB = 1024 * 1024;
const OUTPUT_MAXIMUM_BYTES = 64 * MIB;

/**
 * Defines an agent that runs a program. Without `output`, the agent returns stdout as text. The output is
 * recorded, so a retry does not repeat a successful run. When the task is cancelled, the attempt times out or
 * the worker stops, the program and its child processes get SIGTERM, and SIGKILL 2 s later.
 *
 * Throws the errors of `defineAgent`, and ConfigInvalid for an invalid field. The step fails with
 * CommandFailed if the program fails. It fails with AgentOutputInvalid if the output is too long, is not
 * JSON, or does not match `output`.
 */
export function commandAgent<Input = unknown, Output = string, const Name extends string = string>(
  definition: CommandAgentDefinition<Input, Output> & { readonly name: Name },
): Agent<Input, Output> & { readonly name: Name } {
  checkDefinition(definition);
  const { name, command, input, output } = definition;
  const agent = defineAgent<Input, Output, Name>({
    ...without(definition, OWN_FIELDS),
    name,
    input: input ?? (ANYTHING as StandardSchemaV1<unknown, Input>),
    output: output ?? (ANYTHING as StandardSchemaV1<unknown, Output>),
    act: (given, context) => {
      const asked = runOptionsOf(definition, given, context);
      return context.calls.run<Output>({
        kind: 'tool',
        name: basename(command),
        request: { command, ...asked },
        run: () => run(definition, asked, context),
      });
    },
  });
  return markBuiltIn(agent, 'commandAgent', definition);
}

const OWN_FIELDS = [
  'command',
  'args',
  'stdin',
  'root',
  'cwd',
  'env',
  'exitCodes',
  'maxOutputBytes',
] as const satisfies (keyof CommandAgentDefinition<never, never>)[];

/** Arguments, stdin and working directory of one run. */
interface RunOptions {
  readonly args: readonly string[];
  readonly stdin: string;
  readonly cwd: string;
}

function runOptionsOf<Input>(
  { name, args = [], stdin = json, cwd = '.' }: CommandAgentDefinition<Input, unknown>,
  input: Input,
  context: CommandContext,
): RunOptions {
  return {
    args: checkedArgs(name, typeof args === 'function' ? args(input, context) : args),
    stdin: checkedStdin(name, stdin(input, context)),
    cwd: typeof cwd === 'function' ? cwd(input, context) : cwd,
  };
}

function json(input: unknown): string {
  return JSON.stringify(input ?? null);
}

type Definition<Output> = Pick<
  CommandAgentDefinition<never, Output>,
  'name' | 'command' | 'root' | 'env' | 'exitCodes' | 'maxOutputBytes' | 'output'
>;

async function run<Output>(
  definition: Definition<Output>,
  { args, stdin, cwd }: RunOptions,
  context: AgentContext,
): Promise<Output> {
  const { command, root, env = {}, maxOutputBytes = MIB } = definition;
  const given = givenVariables(env, process.env);
  const secrets = secretsOf(given);
  const stderr = new ProgramStderr(secrets, context.log, basename(command));
  try {
    const end = await runProgram({
      command,
      args,
      folder: await programFolder(root, cwd),
      environment: programEnvironment(given, process.env, context),
      stdin,
      maxOutputBytes,
      onStderr: (text) => stderr.take(text),
      signal: context.signal,
    });
    stderr.end();
    return await outputOf(definition, end, { tail: stderr.tail, secrets });
  } finally {
    stderr.end();
  }
}

/** Data of a run that error messages need. */
interface ErrorContext {
  readonly tail: string;
  readonly secrets: Secrets;
}

/**
 * Returns the output of a run. Throws if the program failed or its output cannot be used, and then nothing is
 * recorded.
 */
function outputOf<Output>(
  definition: Definition<Output>,
  end: ProgramEnd,
  said: ErrorContext,
): Promise<Output> {
  const { name, command, exitCodes, maxOutputBytes = MIB } = definition;
  switch (end.kind) {
    case 'notStarted':
      throw notStarted(command, end.error);
    case 'tooLong':
      throw new CadreError(
        'AgentOutputInvalid',
        `Expected the output of agent "${name}" to be at most ${maxOutputBytes} bytes; "${command}" was stopped when it wrote more`,
      );
    case 'killed':
      throw ended(command, `was ended by ${end.by}`, said.tail, {
        final: false,
        details: { signal: end.by },
      });
    case 'exited': {
      const { code, stdout } = end;
      if (code === 0) return read(definition, stdout, said.secrets);
      const final = exitCodes?.final?.includes(code) === true;
      throw ended(command, `ended with exit code ${code}`, said.tail, { final, details: { exitCode: code } });
    }
  }
  return assertNever(end);
}

async function read<Output>(
  { name, output }: Definition<Output>,
  stdout: string,
  secrets: Secrets,
): Promise<Output> {
  if (output === undefined) return stdout.trimEnd() as Output;
  let value: unknown;
  try {
    value = JSON.parse(stdout);
  } catch {
    const shown = shownJson(truncate(secrets.hide(stdout.trim()), SHOWN_LENGTH));
    throw new CadreError('AgentOutputInvalid', `The output of agent "${name}" is not JSON: ${shown}`);
  }
  await validate(output, value, 'AgentOutputInvalid', `The output of agent "${name}"`);
  // This is the parsed JSON. The check of the agent's output applies the schema's transformations.
  return value as Output;
}

const SHOWN_LENGTH = 80;

function ended(
  command: string,
  how: string,
  tail: string,
  failure: Parameters<typeof commandFailed>[1],
): Error {
  return commandFailed(`"${command}" ${how}${tail === '' ? '' : `: ${tail}`}`, failure);
}

/** Errors of a machine that has no resources left at the moment. */
const TEMPORARY_ERRORS: readonly (string | undefined)[] = ['EAGAIN', 'EMFILE', 'ENFILE', 'ENOMEM'];

function notStarted(command: string, error: NodeJS.ErrnoException): Error {
  const { code } = error;
  const why = code === 'ENOENT' ? 'there is no such program' : (code ?? error.message);
  return commandFailed(`"${command}" could not be started: ${why}`, {
    final: !TEMPORARY_ERRORS.includes(code),
  });
}

function checkDefinition<Input, Output>({
  name,
  command,
  args,
  root,
  env,
  exitCodes,
  maxOutputBytes = MIB,
}: CommandAgentDefinition<Input, Output>): void {
  if (!isText(command) || command === '' || (basename(command) !== command && !isAbsolute(command))) {
    throw invalid(name, 'command', 'the name of a program, or an absolute path', command);
  }
  if (typeof args !== 'function' && args !== undefined) checkedArgs(name, args);
  if (!isText(root) || root === '') throw invalid(name, 'root', 'a folder', root);
  for (const [variable, value] of Object.entries(env ?? {})) checkVariable(name, variable, value);
  for (const code of exitCodes?.final ?? []) {
    if (!isWhole(code, 255)) throw invalid(name, 'exitCodes.final', 'whole numbers from 1 to 255', code);
  }
  if (!isWhole(maxOutputBytes, OUTPUT_MAXIMUM_BYTES)) {
    const expected = `a whole number from 1 to ${OUTPUT_MAXIMUM_BYTES}`;
    throw invalid(name, 'maxOutputBytes', expected, maxOutputBytes);
  }
}

/** Checks an environment variable. The value may be a secret, so errors do not show it. */
function checkVariable(agent: string, variable: string, value: unknown): void {
  const known: readonly string[] = CADRE_VARIABLES;
  if (!/^[A-Za-z_]\w*$/.test(variable) || known.includes(variable)) {
    throw invalid(agent, 'env', `variables other than ${CADRE_VARIABLES.join(', ')}`, variable);
  }
  if (value !== true && !isText(value)) {
    throw invalid(agent, `env.${variable}`, "a text, or true for the worker's own value", typeof value);
  }
}

function checkedArgs(agent: string, args: readonly string[]): readonly string[] {
  if (Array.isArray(args) && args.every(isText)) return args;
  // Arguments may contain untrusted text, so the error does not show them.
  throw invalid(agent, 'args', 'a list of texts without NUL', typeof args);
}

function checkedStdin(agent: string, stdin: unknown): string {
  if (typeof stdin === 'string') return stdin;
  throw invalid(agent, 'stdin', 'a function that returns a text', typeof stdin);
}

function isText(value: unknown): value is string {
  return typeof value === 'string' && !value.includes('\0');
}

function isWhole(value: unknown, maximum: number): boolean {
  return Number.isInteger(value) && Number(value) >= 1 && Number(value) <= maximum;
}
