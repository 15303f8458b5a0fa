/** Corrects `head` and `tail` of just-bash. They read the counts `+4` and `4K` as 4, and so would cut files short. */
import { type Command, type ExecResult, defineCommand } from 'just-bash';

const LONG_OPTIONS: Readonly<Record<string, string>> = { '--bytes=': '-c', '--lines=': '-n' };

export const COUNTING_COMMANDS: readonly Command[] = ['head', 'tail'].map((name) =>
  defineCommand(
    name,
    (args, { origCommand }) =>
      runWithCount(name, args, (given) => origCommand?.(given) as Promise<ExecResult>),
    { trusted: false },
  ),
);

async function runWithCount(
  name: string,
  given: readonly string[],
  run: (args: string[]) => Promise<ExecResult>,
): Promise<ExecResult> {
  const refuse = (reason: string): ExecResult => ({
    stdout: '',
    stderr: `${name}: ${reason}\n`,
    exitCode: 1,
  });
  const args = given.flatMap(splitOption);
  const at = args.findLastIndex((arg) => arg === '-c' || arg === '-n');
  if (at < 0) return run(args);
  const count = args[at + 1] ?? '';
  if (!/^\s*[+-]?\d+$/.test(count)) return refuse(`expected a number without a unit, got '${count}'`);
  if (name !== 'tail' || args[at] !== '-c' || !count.startsWith('+')) return run(args);
  if (args.length > 3) return refuse(`-c ${count} takes one file and no other option`);
  // The output has one character per byte.
  const whole = await run(args.with(at + 1, String(Number.MAX_SAFE_INTEGER)));
  return { ...whole, stdout: whole.stdout.slice(Math.max(0, Number(count) - 1)) };
}

function splitOption(arg: string): string[] {
  const [, option, count = ''] = /^(-[cn]|--bytes=|--lines=)(.+)/.exec(arg) ?? [];
  return option === undefined ? [arg] : [LONG_OPTIONS[option] ?? option, count];
}
