import { Argument, type Command } from 'commander';
import type { AnyAgent } from '../../activities/define-agent';
import { type BreakerStatus, checkCommand } from '../../client/breaker/breakers';
import { BREAKER_COMMANDS, type BreakerCommandKind } from '../../core/breaker/report';
import type { BreakerSettings } from '../../core/breaker/settings';
import { CadreError, inputInvalid, isCadreError } from '../../core/errors/failures';
import {
  NEXT,
  breakerCommandLine,
  clock,
  facts,
  meaning,
  formatProbe,
  stateWord,
  whyLine,
} from '../../format/breaker';
import { type CommonFlags, withCommonOptions } from '../../cli-kit/options/connection-options';
import type { Execute } from '../../cli-kit/execute';
import { EXIT } from '../../cli-kit/exit';
import { webUiLink } from '../../cli-kit/links';
import { type Output, count, stamp, table } from '../../cli-kit/output';
import { type Session, openSession } from '../../cli-kit/session';
import { instant, watchUntilInterrupted } from '../watch';
import { omitUndefined } from '../../core/values/omit-undefined';

interface BreakersFlags extends CommonFlags {
  readonly watch?: boolean;
}

interface BreakerFlags extends CommonFlags {
  readonly note?: string;
}

export function breakersCommand(program: Command, execute: Execute): void {
  withCommonOptions(
    program
      .command('breakers')
      .option('--watch', 'keep running and print a line for each change, until Ctrl-C'),
  ).action((flags: BreakersFlags) =>
    execute(flags, (output) => (flags.watch ? watch(flags, output) : list(flags, output))),
  );
}

export function breakerCommand(program: Command, execute: Execute): void {
  withCommonOptions(
    program
      .command('breaker')
      .argument('<key>', 'key of the breaker (see cadre breakers)')
      .addArgument(new Argument('[how]', 'default: only show it').choices(BREAKER_COMMANDS))
      .option('--note <text>', 'reason in up to 500 characters, shown with the breaker'),
  ).action((key: string, how: BreakerCommandKind | undefined, flags: BreakerFlags) =>
    execute(flags, (output) =>
      how === undefined ? show(key, flags, output) : operate({ key, how }, flags, output),
    ),
  );
}

/** A breaker from the configuration. */
interface Guarded {
  readonly key: string;
  /** Names of the agents that share it. */
  readonly agents: readonly string[];
  readonly settings: BreakerSettings;
}

function guardedBy(agents: readonly AnyAgent[]): Guarded[] {
  const byKey = new Map<string, Guarded>();
  for (const { name, resolvedPolicy, breakerSettings: settings } of agents) {
    const { key } = resolvedPolicy.breaker ?? {};
    if (key === undefined || settings === undefined) continue;
    const before = byKey.get(key) ?? { key, agents: [], settings };
    byKey.set(key, { ...before, agents: [...before.agents, name] });
  }
  return [...byKey.values()].sort((a, b) => (a.key < b.key ? -1 : 1));
}

async function list(flags: CommonFlags, output: Output): Promise<number> {
  await using session = await openSession(flags);
  const statuses = await session.client.breakers.list();
  const guarded = guardedBy(session.config.agents);
  output.value({
    breakers: statuses.map((status) => linked(status, session)),
    configured: guarded.map(({ key, agents }) => ({ key, agents })),
  });
  if (statuses.length > 0) writeTable(statuses, session, output);
  else {
    output.line(
      `No breaker of "${session.config.cadre}" is in use. A breaker appears after the first failed or slow call.`,
    );
  }
  writeUnused(guarded, statuses, output);
  return EXIT.done;
}

/** Adds a link to the breaker's workflow if it runs. */
function linked(status: BreakerStatus, { at }: Session): BreakerStatus & { webUi?: string } {
  const link = status.running ? webUiLink(at, status.workflow) : undefined;
  return { ...status, ...omitUndefined({ webUi: link }) };
}

function writeTable(statuses: readonly BreakerStatus[], session: Session, output: Output): void {
  const notClosed = statuses.filter(({ kind }) => kind !== 'closed');
  const mark = notClosed.length === 0 ? output.paint('green', '✓') : output.paint('yellow', '!');
  const { length } = statuses;
  output.line(
    `${mark} ${count(length, 'breaker')} of ${session.config.cadre} in use, ${notClosed.length} not closed`,
  );
  output.table([['KEY', 'STATE', 'SINCE (UTC)', 'NEXT PROBE', 'REFUSED', 'WHY'], ...statuses.map(row)]);
  if (notClosed.length === 0) return;
  const links = notClosed.map((status) => [status.key, linked(status, session).webUi ?? '']);
  output.table(links.filter(([, link]) => link !== ''));
}

function row(status: BreakerStatus): string[] {
  const { key, since, refused } = status;
  return [key, stateWord(status), stamp(since), formatProbe(status), String(refused), whyLine(status)];
}

/** Lists the breakers of the configuration that are not in use. */
function writeUnused(guarded: readonly Guarded[], statuses: readonly BreakerStatus[], output: Output): void {
  if (guarded.length === 0) {
    output.line('No agent of this configuration has a breaker. To add one, set `policy: { breaker: {} }`.');
    return;
  }
  const unused = guarded.filter(({ key }) => !statuses.some((status) => status.key === key));
  if (unused.length === 0) return;
  output.table([['NOT IN USE', 'AGENTS'], ...unused.map(({ key, agents }) => [key, agents.join(', ')])]);
}

function watch(flags: CommonFlags, output: Output): Promise<number> {
  const changeLines = new ChangeLines();
  return watchUntilInterrupted(flags, output, {
    changes: (client, signal) => client.breakers.watch({ signal }),
    onChange(statuses) {
      output.value({ breakers: statuses });
      for (const line of changeLines.next(statuses)) output.line(line);
    },
    noAnswerText: formatAway,
  });
}

function formatAway(error: unknown): string {
  return isCadreError(error) && error.type === 'NoWorker'
    ? 'no worker answers for the breakers'
    : 'the server does not answer';
}

/** Finds the changes since the last status, so that each change is written once. */
class ChangeLines {
  private last: ReadonlyMap<string, BreakerStatus> | undefined;

  /** Returns the lines for the changes in `statuses`, oldest first. */
  next(statuses: readonly BreakerStatus[]): string[] {
    const before = this.last ?? new Map<string, BreakerStatus>();
    const isFirst = this.last === undefined;
    this.last = new Map(statuses.map((status) => [status.key, status]));
    if (isFirst && statuses.length === 0) {
      return [`${instant(Date.now())}  no breaker is in use: no call has failed lately`];
    }
    const changed = statuses.flatMap((status) => change(before.get(status.key), status));
    const gone = [...before.keys()].filter((key) => !this.last?.has(key));
    return [
      ...changed.sort((a, b) => a.at - b.at).map(({ at, text }) => `${instant(at)}  ${text}`),
      ...gone.map((key) => `${instant(Date.now())}  ${key}  no longer in use: closed, and idle for a while`),
    ];
  }
}

/** Returns a line if a breaker has changed since `before`. */
function change(before: BreakerStatus | undefined, now: BreakerStatus): { at: number; text: string }[] {
  const { key, asOf, kind, since, pacedUntil, nextProbeAt } = now;
  const moved = before?.kind !== kind || before.since !== since;
  if (!moved && before.pacedUntil === pacedUntil) return [];
  // The end of a pause is not reported, because the earlier line contained its time.
  if (!moved && pacedUntil === undefined) return [];
  const left = (nextProbeAt ?? 0) - Date.now();
  const probe = kind === 'open' && left > 0 ? `; next probe at ${clock(nextProbeAt ?? 0)}` : '';
  const at = moved && since !== undefined ? since : asOf;
  return [{ at, text: `${key}  ${stateWord(now)}: ${whyLine(now)}${probe}` }];
}

async function show(key: string, flags: BreakerFlags, output: Output): Promise<number> {
  if (flags.note !== undefined) {
    throw inputInvalid('--note', `given with one of ${BREAKER_COMMANDS.join(', ')}`, flags.note);
  }
  await using session = await openSession(flags);
  const { status, guarded } = await lookUp(key, session);
  const { agents = [] } = guarded ?? {};
  const shown = linked(status, session);
  output.value({ ...shown, agents });
  const why = status.running ? whyLine(status) : 'no call of its agents has failed lately';
  output.line(`${output.paint('bold', key)}  ${stateWord(status)}: ${why}`);
  const lines = facts(status, agents);
  for (const line of table([...lines, ...(shown.webUi === undefined ? [] : [['Web UI', shown.webUi]])])) {
    output.line(`  ${line}`);
  }
  const next = NEXT[status.kind].map(([how, what]) => [
    `→ ${breakerCommandLine(key, how)} --note "..."`,
    what,
  ]);
  output.table(next);
  return EXIT.done;
}

/**
 * Returns a breaker with its configuration. Throws InputInvalid if the key is not configured and the breaker
 * is not in use.
 */
async function lookUp(
  key: string,
  { client, config }: Session,
): Promise<{ status: BreakerStatus; guarded: Guarded | undefined }> {
  const all = guardedBy(config.agents);
  const guarded = all.find((one) => one.key === key);
  const status = await client.breakers.read(key);
  if (status.running) return { status, guarded };
  if (guarded === undefined) throw await unknownKey(key, all, client);
  return { status: { ...status, state: { ...status.state, settings: guarded.settings } }, guarded };
}

async function unknownKey(
  key: string,
  guarded: readonly Guarded[],
  client: Session['client'],
): Promise<CadreError> {
  // If no worker answers, list at least the keys of the configuration.
  const inUse = await client.breakers.list().catch((): BreakerStatus[] => []);
  const keys = [...new Set([...guarded, ...inUse].map((one) => one.key))].sort();
  const there = keys.length === 0 ? 'none' : keys.join(', ');
  return new CadreError(
    'InputInvalid',
    `There is no breaker "${key}": it is not in this configuration and not in use. Known breakers: ${there}`,
  );
}

async function operate(
  { key, how }: { key: string; how: BreakerCommandKind },
  { note = '', ...flags }: BreakerFlags,
  output: Output,
): Promise<number> {
  checkCommand(key, { how, note });
  await using session = await openSession(flags);
  const { status: before, guarded } = await lookUp(key, session);
  const { agents = [], settings } = guarded ?? {};
  // A breaker in use has its settings from its workers, whose configuration may be newer.
  const starts = before.running || settings === undefined ? {} : { settings };
  const status = linked(await session.client.breakers.operate(key, how, { note, ...starts }), session);
  output.value({ ...status, agents, how, note });
  const [effect, spread] = meaning(status, how);
  output.confirm(`${key} is ${stateWord(status)}: ${effect}`);
  output.line(`  ${spread}`);
  if (status.webUi !== undefined) output.line(`  Web UI  ${status.webUi}`);
  return EXIT.done;
}
