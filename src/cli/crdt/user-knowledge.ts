/** `cadre knowledge --per`: shows, corrects and deletes the knowledge of one user. It needs no server. */
import type { Command } from 'commander';
import type { UserKnowledge, UserKnowledgeStatus } from '../../client/crdt/user-knowledge';
import type { KnowledgeOf } from '../../core/crdt/handles';
import { FACTS, UNTRUSTED_FACTS } from '../../core/crdt/facts';
import { CadreError, inputInvalid } from '../../core/errors/failures';
import { type Json, parseJson, shownJson } from '../../core/values/json';
import {
  type ShownUser,
  UNTRUSTED_NOTE,
  formatUser,
  formatUserCommand,
  splitFacts,
} from '../../format/user-knowledge';
import { EXIT } from '../../cli-kit/exit';
import { crdtRows } from './crdt-rows';
import type { CommonFlags } from '../../cli-kit/options/connection-options';
import { type Output, count, size, stamp } from '../../cli-kit/output';
import { openStoreClient } from '../../cli-kit/session';

export interface UserFlags extends CommonFlags {
  readonly per?: string;
  readonly tenant?: string;
  readonly remember?: readonly string[];
  readonly forget?: readonly string[];
  readonly in?: string;
  readonly delete?: boolean;
  readonly yes?: boolean;
  readonly all?: boolean;
}

const COPIES = [
  'Copies stay in the tasks and threads that have read or written a value, such as in prompts and transcripts.',
  'Remove them with `cadre delete ID` or `cadre prune`. `cadre list --owner OWNER` lists the threads of an owner.',
];

/** Control and format characters and line separators, except for the joiners that emoji and some scripts need. */
const INVISIBLE = /(?!\u200c|\u200d)[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu;

export function withUserOptions(command: Command): Command {
  const collect = (text: string, earlier: readonly string[] = []): string[] => [...earlier, text];
  return command
    .option('--per <field=id>', 'show the knowledge of the user with this id in the context, as in user=ada')
    .option('--tenant <name>', 'show the knowledge of this tenant; with --per, the tenant of the user')
    .option('--remember <text>', 'add a fact about the user; can be repeated', collect)
    .option('--forget <text>', 'remove a fact about the user; can be repeated', collect)
    .option('--in <name>', 'make --forget remove a value of this set, or a key of this map')
    .option('--delete', 'delete all knowledge of the user, or of the tenant')
    .option('--yes', 'confirm --delete, --clear or --migrate (default: only a preview)');
}

export async function runForUser(per: string, flags: UserFlags, output: Output): Promise<number> {
  const [, field, id] = /^([^=]+)=(.+)$/s.exec(per) ?? [];
  if (field === undefined || id === undefined) throw inputInvalid('--per', 'FIELD=ID, such as user=ada', per);
  const { client, close } = await openStoreClient(flags);
  try {
    const { tenant } = flags;
    const user = { namespace: client.temporal.options.namespace, cadre: client.cadre, tenant, field, id };
    const knowledge = client.knowledge.per(field, id, { tenant });
    if (flags.delete) await deleteAll(knowledge, user, flags.yes === true, output);
    else if (flags.remember ?? flags.forget) await correct(knowledge, user, flags, output);
    else {
      const status = await knowledge.read();
      writeKnowledge(status, user, flags.all === true, output);
      output.value(status);
    }
    return EXIT.done;
  } finally {
    await close();
  }
}

async function correct(
  knowledge: UserKnowledge,
  user: ShownUser,
  { remember = [], forget = [], in: name }: UserFlags,
  output: Output,
): Promise<void> {
  const remembered = [...new Set(remember.map((text) => text.trim()))];
  const forgotten = await knowledge.change((draft) => {
    const removed = [...new Set(forget)].map((text) => {
      // The list shows values as JSON, which is also a way to type control characters.
      const value = [text, parseJson(text, text) as Json].find((one) => removeValue(draft, one, name));
      if (value === undefined) throw notFound(text, name, user);
      return value;
    });
    for (const fact of remembered) {
      draft.set(UNTRUSTED_FACTS).remove(fact);
      draft.set(FACTS).add(fact);
    }
    return removed;
  });
  output.line(escapeInvisible(`Changed the knowledge of ${formatUser(user)}:`));
  for (const value of forgotten) output.line(`  forgot      ${formatExactly(value)}`);
  for (const fact of remembered) output.line(`  remembered  ${formatExactly(fact)}`);
  if (forgotten.length > 0) for (const line of COPIES) output.line(line);
  output.value({ remembered, forgotten });
}

/** Removes a fact, or an entry of the sets and maps called `name`. Returns true if there was one. */
function removeValue(draft: KnowledgeOf<'now'>, value: Json, name: string | undefined): boolean {
  const sets = name === undefined ? [FACTS, UNTRUSTED_FACTS] : [name];
  const removed = sets.map((set) => draft.set(set).remove(value));
  if (name !== undefined && typeof value === 'string')
    removed.push(draft.map(name).delete(value), draft.lastWriteMap(name).delete(value));
  return removed.includes(true);
}

function notFound(text: string, name: string | undefined, user: ShownUser): CadreError {
  const what =
    name === undefined
      ? `no fact ${shownJson(text)}`
      : `no set or map ${shownJson(name)} from which ${shownJson(text)} can be removed`;
  const list = `${formatUserCommand(user)}${name === undefined ? '' : ' --json'}`;
  return new CadreError(
    'InputInvalid',
    escapeInvisible(`The knowledge of ${formatUser(user)} has ${what}. List it with \`${list}\``),
  );
}

async function deleteAll(
  knowledge: UserKnowledge,
  user: ShownUser,
  isConfirmed: boolean,
  output: Output,
): Promise<void> {
  const status = await knowledge.read().catch((error: unknown) => {
    if (!isConfirmed) throw error;
    // Damaged knowledge must still be deleted. In an outage, the deletion reports its own error.
    output.line(
      escapeInvisible(
        `The knowledge of ${formatUser(user)} cannot be listed: ${error instanceof Error ? error.message : String(error)}`,
      ),
    );
    return undefined;
  });
  const isEmpty = status?.crdts.length === 0;
  if (status !== undefined) writeKnowledge(status, user, true, output);
  // A running task may be about to save the first value, so an unknown user is deleted, too.
  if (isConfirmed) await knowledge.delete();
  output.line();
  if (isConfirmed) {
    const done = isEmpty
      ? 'There was nothing to delete.'
      : `${output.paint('green', '✓')} Deleted all of it.`;
    output.line(`${done} Tasks that are running now cannot save knowledge for this user.`);
  }
  for (const line of COPIES) output.line(line);
  if (!isEmpty) output.line('Files that a value refers to stay in the artifact store.');
  if (!isConfirmed && !isEmpty) output.line('Add --yes to delete this knowledge.');
  output.value({ crdts: status?.crdts, bytes: status?.bytes, deleted: isConfirmed });
}

function writeKnowledge(
  { crdts, bytes, deletedAt }: UserKnowledgeStatus,
  user: ShownUser,
  all: boolean,
  output: Output,
): void {
  const name = escapeInvisible(formatUser(user));
  if (crdts.length === 0) {
    output.line(`No knowledge is saved for ${name}.`);
    output.line(
      deletedAt === undefined
        ? 'If you expected some, check --tenant, --cadre, --namespace and CADRE_ARTIFACTS.'
        : `It was last deleted at ${stamp(deletedAt)} UTC.`,
    );
    return;
  }
  const entries = crdts.reduce((total, crdt) => total + crdt.entries.length, 0);
  output.line(`Knowledge of ${name}: ${count(entries, 'entry', 'entries')}, ${size(bytes)}`);
  const { facts, others } = splitFacts(crdts);
  // Facts are never shortened, because --forget needs their text.
  const factRows = facts.map(({ at, isTrusted, value }) => [
    stamp(at),
    isTrusted ? 'trusted' : 'untrusted',
    formatExactly(value),
  ]);
  if (facts.length > 0) output.table([['AT (UTC)', 'TRUST', 'FACT'], ...factRows]);
  if (facts.some(({ isTrusted }) => !isTrusted)) output.line(`  ${UNTRUSTED_NOTE}`);
  // All values of a user have the same writer, so the table leaves out that column.
  const rows = others.flatMap((crdt) => crdtRows(crdt, all)).map((row) => row.toSpliced(3, 1));
  if (others.length > 0) output.table([['KIND', 'NAME', 'VALUE', 'AT (UTC)'], ...rows]);
}

/** Returns JSON on one line that `--forget` accepts. */
function formatExactly(value: Json): string {
  return escapeInvisible(JSON.stringify(value));
}

function escapeInvisible(text: string): string {
  const escapeUnit = (unit: string): string => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`;
  return text.replace(INVISIBLE, (found) => found.split('').map(escapeUnit).join(''));
}
