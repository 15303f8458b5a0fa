import type { Command } from 'commander';
import type { Forked } from '../../client/task/fork';
import { TaskFailedError } from '../../client/task/task-failed-error';
import { inputInvalid } from '../../core/errors/failures';
import { BUDGET_FLAG, BUDGET_HELP, budgetOf } from '../../cli-kit/options/budget-flag';
import { type CommonFlags, withCommonOptions } from '../../cli-kit/options/connection-options';
import { type WorkerFlags, withWorkerOptions } from '../../cli-kit/options/worker-flags';
import type { Execute } from '../../cli-kit/execute';
import { EXIT } from '../../cli-kit/exit';
import { follow, withTeam, writeTask } from '../../cli-kit/task/follow';
import { webUiLink } from '../../cli-kit/links';
import { logFrom, writeProblems } from './log-source';
import { type Output, count } from '../../cli-kit/output';
import { parsePoint } from './point';
import { reportError } from '../../cli-kit/report-error';
import type { Session } from '../../cli-kit/session';
import { parseJson } from '../../core/values/json';
import { someOf } from '../../core/delegation/call-format';
import { displayStep } from '../../core/naming/display-names';
import { writeFirstWarnings } from '../../cli-kit/task/write-warnings';

interface ForkFlags extends CommonFlags, WorkerFlags {
  readonly at?: string;
  readonly budget?: string;
  readonly set?: readonly string[];
  readonly agent?: readonly string[];
  readonly repeatEffects?: boolean;
  readonly detach?: boolean;
  readonly follow?: boolean;
}

export function forkCommand(program: Command, execute: Execute): void {
  const fork = program
    .command('fork')
    .argument('<id>', 'id of the task, or a file of `cadre export`')
    .option(
      '--at <point>',
      'last event to keep: its number, a time, or `last` (default: the last one, or the last one before the task was undone)',
    )
    .option(BUDGET_FLAG, `limits of the fork, ${BUDGET_HELP} (default: those of the task)`)
    .option(
      '--set <path=value>',
      'change `goal`, `steps.<id>.input.<name>` or another `steps.<id>.<field>` (repeatable)',
      collect,
    )
    .option('--agent <step=agent>', 'give a step to another agent (repeatable)', collect)
    .option('--repeat-effects', 'repeat the effects of the original task without asking for approval')
    .option('--follow', 'print every event and the text of models as they happen')
    .option('--detach', 'start the fork, print its id, and do not wait');
  withCommonOptions(withWorkerOptions(fork)).action((id: string, flags: ForkFlags) =>
    execute(flags, (output) => {
      const overrides = overridesOf(flags);
      return withTeam(
        flags,
        output,
        (session, signal) => run(id, session, { flags, overrides, output, signal }),
        { repair: () => ({}) },
      );
    }),
  );
}

interface Run {
  readonly flags: ForkFlags;
  readonly overrides: Readonly<Record<string, unknown>>;
  readonly output: Output;
  readonly signal: AbortSignal;
}

async function run(id: string, session: Session, { flags, overrides, output, signal }: Run): Promise<number> {
  const at = flags.at === undefined ? {} : { at: parsePoint('--at', flags.at, Date.now()) };
  const budget = flags.budget === undefined ? {} : { budget: budgetOf(flags.budget) };
  const { log, problems } = await logFrom(id, session);
  const { repeatEffects = false } = flags;
  const forked = await session.client.fork(log, { ...at, ...budget, overrides, repeatEffects });
  writeProblems(problems(), output);
  const task = session.client.task(forked.id);
  const link = webUiLink(session.at, task.id);
  output.line(`  forks   ${forked.of}, after event ${forked.number}`);
  writeTask(task, link, output);
  for (const line of sharedLines(forked, repeatEffects)) output.line(line);
  const { number, shared, continued, isOriginalOpen } = forked;
  const of = { fork: { of: forked.of, number, shared, continued, isOriginalOpen } };
  const code = await follow(task, flags, link, output, signal);
  if (code !== undefined) return code;
  const webUi = link === undefined ? {} : { webUi: link };
  try {
    const outputs = await task.result();
    output.confirm(`${task.id} is completed: cadre state ${task.id}`);
    const { warnings } = await task.describe();
    writeFirstWarnings(task.id, warnings ?? [], output);
    output.value({ task: task.id, ...of, status: 'completed', outputs, warnings, ...webUi });
    return EXIT.done;
  } catch (error) {
    if (!(error instanceof TaskFailedError)) throw error;
    return reportError(error, output, { task: task.id, ...of, status: 'failed' });
  }
}

/** Returns lines about the shared steps, and about effects that may already have happened. */
function sharedLines(forked: Forked, repeatEffects: boolean): string[] {
  const { of, shared, sharedEffects, continued, begunBefore, guarded, undone, added } = forked;
  const lines = [
    `  shares  ${shared.length === 0 ? 'no step' : `${count(shared.length, 'step')}: ${shared.map(displayStep).join(', ')}`}`,
  ];
  if (continued.length > 0)
    lines.push(
      `  keeps   the model calls and tool results of ${someOf(continued.map(displayStep))}, as far as they still hold`,
    );
  if (sharedEffects.length > 0) {
    lines.push(
      `  ! the effects of ${sharedEffects.join(', ')} belong to ${of}: the fork neither repeats nor undoes them`,
    );
  }
  for (const path of added) lines.push(`  ! ${path} is a new field: the input did not have it`);
  if (undone.length > 0)
    lines.push(
      `  ! ${of} has undone ${undone.join(', ')} since then: the fork repeats ${undone.length === 1 ? 'it' : 'them'}`,
    );
  if (guarded.length > 0) {
    lines.push(
      `  ! ${someOf(guarded.map(displayStep))} may have had an effect in ${of}: the fork asks for approval before a repeat`,
    );
  }
  if (forked.isOriginalOpen)
    lines.push(`  ! ${of} may still make the same writes: the fork asks for approval before each write`);
  if (repeatEffects && begunBefore.length > 0) {
    lines.push(
      `  ! ${begunBefore.join(', ')} had started in ${of} and may have had an effect: the fork repeats ${begunBefore.length === 1 ? 'it' : 'them'} with another idempotency key`,
    );
  }
  return lines;
}

function overridesOf({ set = [], agent = [] }: ForkFlags): Record<string, unknown> {
  const pairs = [
    ...set.map((text): [string, unknown] => {
      const [path, value] = pairOf('--set', text);
      return [path, valueOf(value)];
    }),
    ...agent.map((text): [string, unknown] => {
      const [step, name] = pairOf('--agent', text);
      return [`steps.${step}.agent`, name];
    }),
  ];
  return Object.fromEntries(pairs);
}

function pairOf(option: string, text: string): [string, string] {
  const at = text.indexOf('=');
  if (at < 1) throw inputInvalid(option, 'of the form name=value', text);
  return [text.slice(0, at), text.slice(at + 1)];
}

/** Parses `text` as JSON. Returns the text itself if it is not JSON. */
function valueOf(text: string): unknown {
  return parseJson(text, text);
}

function collect(text: string, before: readonly string[] = []): readonly string[] {
  return [...before, text];
}
