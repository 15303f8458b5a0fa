/** Warns of flags that a command accepts but does not use, and refuses repetitions that would lose a value. */
import { statSync } from 'node:fs';
import type { Command } from 'commander';
import { Output } from '../output';

interface Invocation {
  readonly name: string;
  readonly flags: Readonly<Record<string, unknown>>;
  readonly args: readonly string[];
}

interface Rule {
  readonly commands: readonly string[];
  readonly ignored: readonly string[];
  readonly applies: (invocation: Invocation) => boolean;
  /** Completes the sentence "--flag has no effect". */
  readonly reason: string;
}

type Condition = Pick<Rule, 'applies' | 'reason'>;

const withFlag = (flag: string): Condition => ({
  applies: ({ flags }) => flags[flag] !== undefined,
  reason: `with --${flag}`,
});
const withoutFlag = (flag: string): Condition => ({
  applies: ({ flags }) => flags[flag] === undefined,
  reason: `without --${flag}`,
});
const ALWAYS: Condition = { applies: () => true, reason: 'on this command' };
const CONNECTION = ['--address', '--namespace', '--profile'];
const TEAM = ['--cadre', '--config'];

/** Flags whose earlier value must not be lost: a limit, the data of a task, or whose data a command changes. */
const ONLY_ONCE = ['--budget', '--input', '--context', '--tenant', '--owner'];

const RULES: readonly Rule[] = [
  {
    commands: ['run', 'resume', 'fork', 'saga run', 'saga resume'],
    ignored: ['--follow', '--ui', '--reports'],
    ...withFlag('detach'),
  },
  { commands: ['undo', 'resume', 'fork', 'saga resume'], ignored: ['--worker'], ...withFlag('detach') },
  {
    commands: ['answer'],
    ignored: ['--as', '--note'],
    applies: ({ args }) => args.length < 3,
    reason: 'without an answer',
  },
  { commands: ['build lambda'], ignored: ['--config', '--prune'], ...ALWAYS },
  { commands: ['dev'], ignored: ['--port'], ...withFlag('serverless') },
  { commands: ['dev'], ignored: ['--lambda-port'], ...withoutFlag('serverless') },
  { commands: ['deploy lambda'], ignored: ['--external-id'], ...withoutFlag('role') },
  { commands: ['deploy workers'], ignored: ['--timeout'], ...withFlag('check') },
  { commands: ['knowledge'], ignored: ['--all'], ...withFlag('check') },
  { commands: ['knowledge'], ignored: ['--all'], ...withFlag('watch') },
  {
    commands: ['knowledge'],
    ignored: ['--address'],
    ...withFlag('per'),
    reason: 'with --per, which uses the artifact store in CADRE_ARTIFACTS',
  },
  { commands: ['knowledge watch'], ignored: ['--all'], ...ALWAYS },
  { commands: ['leader resign'], ignored: ['--watch'], ...ALWAYS },
  { commands: ['log'], ignored: ['--follow', '--agent', '--type', '--step'], ...withFlag('tree') },
  {
    commands: ['log', 'state', 'why', 'diff'],
    ignored: ['--follow', '--address', '--cadre'],
    applies: readsOnlyFiles,
    reason: 'on a file',
  },
  { commands: ['server'], ignored: TEAM, ...ALWAYS },
  { commands: ['server'], ignored: ['--port', '--ui-port', ...CONNECTION], ...withFlag('fetch') },
  { commands: ['show'], ignored: ['--step', '--calls', '--events'], ...withFlag('result') },
  { commands: ['show'], ignored: ['--events'], ...withFlag('step') },
  { commands: ['show'], ignored: ['--calls'], ...withoutFlag('step') },
  { commands: ['tasks', 'saga check'], ignored: [...CONNECTION, '--cadre'], ...ALWAYS },
  {
    commands: ['worker'],
    ignored: ['--local-ledger'],
    applies: ({ flags: { role } }) => Array.isArray(role) && !role.includes('agents'),
    reason: 'without --role agents',
  },
];

/** Writes the warning to standard error, so that it never mixes with a result. */
export function warnOfFlag(flag: string, reason: string): void {
  const output = new Output(true);
  output.warn(`${flag} has no effect ${reason}.`);
}

/** Makes the commands of `program` warn before they run. Call it after all commands are added. */
export function warnOfIgnoredFlags(program: Command): void {
  const given = new Set<string>();
  watchFlags(program, given);
  program.hook('preAction', (_program, command) => {
    const name = command.parent === program ? command.name() : `${command.parent?.name()} ${command.name()}`;
    const invocation = { name, flags: command.optsWithGlobals(), args: command.args };
    for (const flag of given) {
      const rule = RULES.find(
        ({ commands, ignored, applies }) =>
          commands.includes(name) && ignored.includes(flag) && applies(invocation),
      );
      if (rule !== undefined) warnOfFlag(flag, rule.reason);
    }
  });
}

/** Adds each parsed flag to `given`, and warns if its value replaces an earlier one. */
function watchFlags(command: Command, given: Set<string>): void {
  for (const option of command.options) {
    const flag = `--${option.name()}`;
    let earlier: string | undefined;
    command.on(`option:${option.name()}`, (value: string | undefined) => {
      const isRepeatable = Array.isArray(command.getOptionValue(option.attributeName()));
      const isReplaced = earlier !== undefined && earlier !== value && !isRepeatable;
      if (isReplaced && ONLY_ONCE.includes(flag)) {
        const advice = flag === '--budget' ? `Write --budget ${earlier},${value}` : 'Remove one of them';
        command.error(`error: ${flag} is given twice, with different values. ${advice}`);
      }
      if (isReplaced) warnOfFlag(`${flag} ${earlier}`, `because a later ${flag} replaces it`);
      earlier = value;
      given.add(flag);
    });
  }
  for (const subcommand of command.commands) watchFlags(subcommand, given);
}

function readsOnlyFiles({ name, args }: Invocation): boolean {
  const logs = name === 'diff' && args.length === 2 ? args : args.slice(0, 1);
  return logs.length > 0 && logs.every(isFile);
}

function isFile(path: string): boolean {
  try {
    return statSync(path).isFile();
  } catch {
    // The argument is an id, or the command reports the error.
    return false;
  }
}
