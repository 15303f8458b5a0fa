/** Formats agents, their replicas and their knowledge for tables and lines. */
import { REPLICA_MAXIMUM_BYTES } from '../core/crdt/replicas/replica-state';
import type { AgentStatus, ReplicaStatus } from '../client/crdt/replicas';
import type { KnowledgeCheck } from '../client/crdt/knowledge-check';
import type { CrdtStatus, EntryStatus, Written } from '../client/crdt/knowledge-status';
import type { CrdtName } from '../core/crdt/types';
import { assertNever } from '../core/values/json';
import { oneLine } from '../core/text/one-line';
import { clock } from './breaker';
import { countOf as count } from '../core/text/count-of';
import { size, stamp } from './units';

const CELL_MAXIMUM_LENGTH = 60;
/** Maximum number of names, refusals or replicas in a list. */
const LISTED = 5;

/** Shortens a text of an agent and removes its line breaks, so that it fits a cell. */
export function plain(text: string): string {
  return oneLine(text, CELL_MAXIMUM_LENGTH);
}

/** Returns a value as JSON that fits a cell. */
function valueText(value: unknown): string {
  return plain(JSON.stringify(value));
}

/** Returns the facts about a replica as pairs of label and text. */
export function replicaFacts(replica: ReplicaStatus): [string, string][] {
  const { remembered, rememberedAt, bytes, versionVector, beyondGaps, members, historyLength } = replica;
  const last = rememberedAt === undefined ? '' : `, the last at ${clock(rememberedAt)}`;
  const share = `${((100 * bytes) / REPLICA_MAXIMUM_BYTES).toFixed(1)} %`;
  const vector = Object.entries(versionVector).map(([writer, counter]) => `${writer} ${counter}`);
  const gaps = beyondGaps === 0 ? '' : `; ${beyondGaps} more have arrived, but earlier ones are missing`;
  return [
    ['tasks', `${remembered}${last}`],
    ['knowledge', `${knownEntries(replica)}, ${size(bytes)} of ${size(REPLICA_MAXIMUM_BYTES)} (${share})`],
    ['version vector', `${vector.length === 0 ? 'empty' : vector.join(', ')}${gaps}`],
    ['members', members.length === 0 ? 'none' : members.join(', ')],
    ...refusalFacts(replica),
    ['unread', formatUnread(replica)],
    ['history', `${count(historyLength, 'event')} in this run`],
  ];
}

/** Returns the number of entries that a replica knows. */
export function knownEntries({ entries }: Pick<ReplicaStatus, 'entries'>): string {
  return count(entries, 'entry', 'entries');
}

function refusalFacts({ refused, refusals }: ReplicaStatus): [string, string][] {
  const shown = refusals.slice(-LISTED).toReversed();
  const first: [string, string] = [
    'refused',
    refused === 0 ? 'none' : `${count(refused, 'message')}, the last:`,
  ];
  return [
    first,
    ...shown.map(({ at, from, why }): [string, string] => [
      '',
      `${clock(at)} ${from === '' ? '' : `from ${plain(from)}: `}${oneLine(why, WHY_MAXIMUM_LENGTH)}`,
    ]),
  ];
}

const WHY_MAXIMUM_LENGTH = 160;

function formatUnread({ unread }: ReplicaStatus): string {
  return unread === 0
    ? 'none'
    : `${count(unread, 'message')} from a newer version, kept until a worker of that version runs workflows`;
}

/**
 * Returns a warning if messages of an agent were refused or are unread. Returns undefined if there is no
 * problem.
 */
export function concern({ agent, replicas }: AgentStatus): string | undefined {
  const refused = sum(replicas.map((one) => one.refused));
  const unread = sum(replicas.map((one) => one.unread));
  const parts = [
    ...(refused === 0 ? [] : [`has refused ${count(refused, 'message')}`]),
    ...(unread === 0 ? [] : [`has ${count(unread, 'unread message')} from a newer version`]),
  ];
  return parts.length === 0 ? undefined : `${agent} ${parts.join(' and ')}: see cadre agent ${agent}`;
}

/** Returns true if each key is an element of a collection, and false if the keys are parts of one value. */
export function isCollection(type: CrdtName): boolean {
  switch (type) {
    case 'gSet':
    case 'orSet':
    case 'lwwMap':
    case 'orMap':
    case 'appendLog':
      return true;
    case 'gCounter':
    case 'pnCounter':
    case 'lwwRegister':
    case 'mvRegister':
      return false;
    default:
      return assertNever(type);
  }
}

export function isRegister(type: CrdtName): boolean {
  return type === 'lwwRegister' || type === 'mvRegister';
}

/** Returns true if concurrent values are all kept, and false if one of them wins. */
function keepsAll(type: CrdtName): boolean {
  return type === 'mvRegister' || type === 'orMap';
}

/**
 * Returns the value of a CRDT in short: the size of a collection, the sum of a counter, or all values of a
 * register.
 */
export function formatCrdt(crdt: CrdtStatus): string {
  const { type, value, entries } = crdt;
  if (isCollection(type)) return count(entries.length, 'entry', 'entries');
  if (type !== 'mvRegister') return valueText(value);
  const [entry] = entries;
  const all = entry === undefined ? [] : [entry, ...entry.conflicts];
  return all.map((one) => valueText(one.value)).join(' | ');
}

/** Returns the concurrent values of a CRDT, each with the entry that won. */
export function conflictsOf({ type, entries }: CrdtStatus): { entry: EntryStatus; conflict: Written }[] {
  // In a set, the key is the element itself, so concurrent writes do not conflict.
  if (type === 'gSet' || type === 'orSet') return [];
  return entries.flatMap((entry) => entry.conflicts.map((conflict) => ({ entry, conflict })));
}

/** Returns the rows for an entry: its value, writers and time, and below it the concurrent values. */
export function entryRows(type: CrdtName, entry: EntryStatus): [string, string, string][] {
  const isMap = type === 'lwwMap' || type === 'orMap';
  const text = (value: unknown, more = ''): string =>
    isMap ? plain(`${entry.key}: ${JSON.stringify(value)}${more}`) : `${valueText(value)}${more}`;
  if (type === 'gCounter' || type === 'pnCounter') {
    return [[counterShare(entry), formatBy(entry), stamp(entry.at)]];
  }
  if (type === 'gSet' || type === 'orSet') {
    const writers = [...new Set([entry, ...entry.conflicts].map(formatBy))];
    return [[text(entry.value), writers.join(', '), stamp(entry.at)]];
  }
  const also = keepsAll(type) ? ' (concurrent)' : ' (concurrent, did not win)';
  return [
    [text(entry.value), formatBy(entry), stamp(entry.at)],
    ...entry.conflicts.map((one): [string, string, string] => [
      `${text(one.value)}${also}`,
      formatBy(one),
      stamp(one.at),
    ]),
  ];
}

/** Returns the amounts that one writer has added to a counter and subtracted from it. */
function counterShare({ value }: EntryStatus): string {
  if (!Array.isArray(value)) return JSON.stringify(value);
  const [plus, minus] = value;
  return `+${JSON.stringify(plus)} -${JSON.stringify(minus)}`;
}

/** Returns the writer of a value. Adds the term if a leader wrote it. */
export function formatBy({ by, isAuthorUnknown, term }: Written): string {
  const name = isAuthorUnknown ? 'unknown agent' : plain(by);
  return term === undefined ? name : `${name} (term ${term})`;
}

/** Returns the entry that was written last, or undefined if there is none. */
export function newestOf({ entries }: CrdtStatus): EntryStatus | undefined {
  return entries.at(-1);
}

/**
 * Returns a line that says whether all replicas agree. If they do, it lists their knowledge. If not, it lists
 * what each replica lacks.
 */
export function agreementLine(
  { agree, replicas }: KnowledgeCheck,
  crdts: readonly CrdtStatus[] = [],
): string {
  const { length } = replicas;
  if (agree) {
    const sizes = crdts.map((crdt) => `${plain(crdt.name)} ${shortValue(crdt)}`);
    const known = sizes.length === 0 ? '' : `: ${listed(sizes)}`;
    return length === 1 ? `1 replica, alone${known}` : `${length} replicas agree${known}`;
  }
  const behind = replicas.filter((one) => one.differs || one.busy || lackedBy(one) > 0);
  const words = behind.map((one) => {
    if (lackedBy(one) > 0) return `${one.member} lacks ${count(lackedBy(one), 'operation')}`;
    return one.differs ? `${one.member} differs` : `${one.member} has unprocessed messages`;
  });
  return `${length - behind.length} of ${length} replicas agree, ${listed(words)}`;
}

function shortValue(crdt: CrdtStatus): string {
  return isCollection(crdt.type) ? String(crdt.entries.length) : formatCrdt(crdt);
}

/** Returns what a replica lacks, by writer. Returns undefined if it lacks nothing. */
export function formatLack({ lacks, differs, busy }: KnowledgeCheck['replicas'][number]): string | undefined {
  const parts = Object.entries(lacks).map(
    ([writer, operations]) => `${count(operations, 'operation')} of ${writer}`,
  );
  if (differs)
    parts.push('has different knowledge after the same operations: this is a bug, please report it');
  if (busy) parts.push('unprocessed messages (a worker processes them: `cadre worker`)');
  return parts.length === 0 ? undefined : parts.join(', ');
}

function lackedBy({ lacks }: KnowledgeCheck['replicas'][number]): number {
  return sum(Object.values(lacks));
}

function listed(parts: readonly string[]): string {
  const more = parts.length - LISTED;
  return `${parts.slice(0, LISTED).join(', ')}${more > 0 ? `, and ${more} more` : ''}`;
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, one) => total + one, 0);
}
