import type { Command } from 'commander';
import type { CrdtStatus, EntryStatus, KnowledgeStatus } from '../../client/crdt/knowledge-status';
import type { CadreClient } from '../../assembly/cadre-client';
import { inputInvalid, isCadreError } from '../../core/errors/failures';
import { agentId, validName } from '../../core/naming/names';
import { noReplicaText, readIfKnown } from '../agent-lookup';
import {
  agreementLine,
  formatBy,
  conflictsOf,
  formatCrdt,
  entryRows,
  isCollection,
  isRegister,
  formatLack,
  plain,
} from '../../format/agent';
import { type CommonFlags, withCommonOptions } from '../../cli-kit/options/connection-options';
import type { Execute } from '../../cli-kit/execute';
import { EXIT } from '../../cli-kit/exit';
import { webUiLink } from '../../cli-kit/links';
import { type Output, count } from '../../cli-kit/output';
import { type Session, openSession } from '../../cli-kit/session';
import { instant, watchUntilInterrupted } from '../watch';
import { omitUndefined } from '../../core/values/omit-undefined';
import { pause } from '../../util/waiting';
import { KNOWLEDGE_REPAIR, formatKnowledgeSize } from '../../format/knowledge-size';
import { type ClearFlags, runClear } from './clear-collection';
import { checkFlags } from './check-flags';
import { crdtRows } from './crdt-rows';
import { type UserFlags, runForUser, withUserOptions } from './user-knowledge';
import { type MigrateFlags, runMigrate, withMigrateOptions } from './migrate-knowledge';
import { runForTenant } from './tenant-knowledge';

/** Interval in ms between checks for a first replica. */
const BEGIN_INTERVAL = 500;

interface KnowledgeFlags extends UserFlags, ClearFlags, MigrateFlags {
  readonly agent?: string;
  readonly check?: boolean;
  readonly watch?: boolean;
}

export function knowledgeCommand(program: Command, execute: Execute): void {
  const knowledge = program
    .command('knowledge')
    .argument('[name]', 'name of an agent (default: the first one; all get the same knowledge in the end)')
    .option('--agent <name>', 'the same as [name], for an agent that is called `watch`')
    .option('--all', 'show all entries of sets, maps, logs and counters, not only the newest')
    .option('--check', 'check whether all replicas agree (exits with 1 if not), and show what each one lacks')
    .option('--watch', 'keep running and print a line for each change, until Ctrl-C')
    .option(
      '--clear <name>',
      "empty the team's or the tenant's set, map, log, counter or register with this name",
    )
    .option(
      '--type <kind>',
      'kind of the collection for --clear, such as appendLog, if several have the name',
    )
    .helpCommand(false);
  withCommonOptions(withMigrateOptions(withUserOptions(knowledge))).action(
    (name: string | undefined, flags: KnowledgeFlags) =>
      execute(flags, (output) => dispatch(name, flags, output)),
  );
  const watching = knowledge
    .command('watch')
    .description('the same as --watch')
    .argument('[name]', 'name of an agent');
  withCommonOptions(watching).action((name: string | undefined) => {
    // Options may come before or after the name of the subcommand.
    const flags: KnowledgeFlags = { ...watching.optsWithGlobals(), watch: true };
    return execute(flags, (output) => dispatch(name, flags, output));
  });
}

async function dispatch(name: string | undefined, flags: KnowledgeFlags, output: Output): Promise<number> {
  checkFlags(name, flags);
  if (flags.clear !== undefined) return runClear(flags.clear, flags, output);
  if (flags.migrate !== undefined) return runMigrate(flags.migrate, flags, output);
  if (flags.per !== undefined) return runForUser(flags.per, flags, output);
  if (flags.tenant !== undefined) return runForTenant(flags.tenant, flags, output);
  if (name !== undefined && flags.agent !== undefined) {
    throw inputInvalid('--agent', 'left out if the name is given', flags.agent);
  }
  const agent = name ?? flags.agent;
  if (agent !== undefined) validName('agent', agent);
  if (flags.check) {
    if (agent !== undefined)
      throw inputInvalid('--check', 'given without a name: it compares all replicas', agent);
    if (flags.watch) throw inputInvalid('--check', 'given without --watch', true);
    return check(flags, output);
  }
  return flags.watch ? watch(agent, flags, output) : show(agent, flags, output);
}

async function show(agent: string | undefined, flags: KnowledgeFlags, output: Output): Promise<number> {
  await using session = await openSession(flags);
  const status = await read(agent, session);
  if (status === undefined) {
    output.value({ crdts: [] });
    output.line(agent === undefined ? noKnowledgeText(session.config.cadre) : noReplicaText(agent));
    return EXIT.done;
  }
  const link = webUiLink(session.at, agentId(session.config.cadre, status.member));
  output.value({ ...status, ...omitUndefined({ webUi: link }) });
  write(status, { link, all: flags.all ?? false }, output);
  return EXIT.done;
}

/**
 * Returns undefined if the agent `agent` has no replica yet. Without `agent`, returns undefined if no agent
 * has one.
 */
async function read(agent: string | undefined, session: Session): Promise<KnowledgeStatus | undefined> {
  if (agent !== undefined) return readIfKnown(agent, session, () => session.client.knowledge.read(agent));
  try {
    return await session.client.knowledge.read();
  } catch (error) {
    if (isAgentNotFound(error)) return undefined;
    throw error;
  }
}

function isAgentNotFound(error: unknown): boolean {
  return isCadreError(error) && error.type === 'AgentNotFound';
}

function noKnowledgeText(cadre: string): string {
  return `No agent of "${cadre}" knows anything yet. When a task ends, it sends its agents what they learnt (context.knowledge).`;
}

function write(
  { member, crdts, size }: KnowledgeStatus,
  { link, all }: { link: string | undefined; all: boolean },
  output: Output,
): void {
  const conflicts = crdts.flatMap(conflictsOf).length;
  const kept = conflicts === 0 ? '' : `; ${count(conflicts, 'concurrent value')} kept`;
  const entries = count(
    crdts.reduce((total, crdt) => total + crdt.entries.length, 0),
    'entry',
    'entries',
  );
  output.line(
    crdts.length === 0
      ? `${output.paint('bold', member)} knows nothing yet: agents learn through context.knowledge.`
      : `${output.paint('bold', member)} knows ${count(crdts.length, 'CRDT')} with ${entries}${kept}`,
  );
  if (link !== undefined) output.line(`  Web UI  ${link}`);
  if (crdts.length === 0) return;
  if (size?.isNearlyFull) output.warn(`The knowledge is ${formatKnowledgeSize(size)}. ${KNOWLEDGE_REPAIR}`);
  else if (size !== undefined) output.line(`  Size    ${formatKnowledgeSize(size)}`);
  output.table([
    ['KIND', 'NAME', 'VALUE', 'BY', 'AT (UTC)'],
    ...crdts.flatMap((crdt) => crdtRows(crdt, all)),
  ]);
}

async function check(flags: CommonFlags, output: Output): Promise<number> {
  await using session = await openSession(flags);
  const checked = await session.client.knowledge.check();
  output.value(checked);
  if (checked.replicas.length === 0) {
    output.line(noKnowledgeText(session.config.cadre));
    return EXIT.done;
  }
  if (checked.agree) {
    const { crdts } = await session.client.knowledge.read().catch(() => ({ crdts: [] }));
    output.confirm(agreementLine(checked, crdts));
    return EXIT.done;
  }
  output.warn(agreementLine(checked));
  const lacking = checked.replicas.flatMap((replica) => {
    const words = formatLack(replica);
    return words === undefined ? [] : [[replica.member, words]];
  });
  output.table([['REPLICA', 'LACKS'], ...lacking]);
  return EXIT.failed;
}

function watch(agent: string | undefined, flags: CommonFlags, output: Output): Promise<number> {
  const changeLines = new ChangeLines();
  return watchUntilInterrupted<KnowledgeStatus | undefined>(flags, output, {
    changes: (client, signal) => changes(client, agent, signal),
    onChange(status) {
      output.value(status ?? { crdts: [] });
      for (const line of changeLines.next(status)) output.line(`${instant(Date.now())}  ${line}`);
    },
    noAnswerText: () => 'the server does not answer',
  });
}

/** Yields the knowledge now and after each change. Yields undefined while there is no replica. */
async function* changes(
  client: CadreClient,
  agent: string | undefined,
  signal: AbortSignal,
): AsyncGenerator<KnowledgeStatus | undefined> {
  let reportedNone = false;
  while (!signal.aborted) {
    try {
      for await (const status of client.knowledge.watch(agent, { signal })) {
        reportedNone = false;
        yield status;
      }
    } catch (error) {
      if (!isAgentNotFound(error)) throw error;
      if (!reportedNone) yield undefined;
      reportedNone = true;
      await pause(BEGIN_INTERVAL, signal);
    }
  }
}

/** Finds the changes since the last status, so that each change is written once. */
class ChangeLines {
  private last: ReadonlyMap<string, CrdtStatus> | undefined;
  private readonly words = new Map<string, string>();

  /**
   * Returns the lines for the changes in `status`. A value that was written again but did not change adds no
   * line.
   */
  next(status: KnowledgeStatus | undefined): string[] {
    const before = this.last ?? new Map<string, CrdtStatus>();
    const isFirst = this.last === undefined;
    const now = new Map((status?.crdts ?? []).map((crdt) => [formatPlace(crdt), crdt]));
    this.last = now;
    if (now.size === 0 && (isFirst || before.size > 0)) {
      this.words.clear();
      return [status === undefined ? 'no knowledge: there is no replica' : 'no knowledge'];
    }
    const gone = [...before.keys()].filter((place) => !now.has(place));
    return [
      ...[...now].flatMap(([place, crdt]) => {
        const words = change(before.get(place), crdt);
        return words === undefined ? [] : this.say(place, words);
      }),
      ...gone.flatMap((place) => this.say(place, 'is empty now')),
    ];
  }

  private say(place: string, words: string): string[] {
    if (this.words.get(place) === words) return [];
    this.words.set(place, words);
    return [`${place}  ${words}`];
  }
}

/** Describes the change of a CRDT since `before`. Returns undefined if there is none. */
function change(before: CrdtStatus | undefined, now: CrdtStatus): string | undefined {
  if (JSON.stringify(before?.entries) === JSON.stringify(now.entries)) return undefined;
  const known = new Map((before?.entries ?? []).map((entry) => [entry.key, JSON.stringify(entry)]));
  const written = now.entries.filter((entry) => known.get(entry.key) !== JSON.stringify(entry));
  const gone = known.size - now.entries.filter(({ key }) => known.has(key)).length;
  return [...formatChange(now, written.at(-1)), ...(gone === 0 ? [] : [`${gone} gone`])].join(', ');
}

/** Describes the new value of a CRDT. `last` is the entry that was written last. */
function formatChange(crdt: CrdtStatus, last: EntryStatus | undefined): string[] {
  if (last === undefined) return [formatCrdt(crdt)];
  const written = entryRows(crdt.type, last)
    .map(([value, by]) => `${value} by ${by}`)
    .join('; ');
  if (isCollection(crdt.type)) return [formatCrdt(crdt), `the newest ${written}`];
  return isRegister(crdt.type) ? [written] : [formatCrdt(crdt), `by ${formatBy(last)}`];
}

function formatPlace({ type, name }: CrdtStatus): string {
  return `${plain(name)} (${type})`;
}
