/**
 * Saves the changes of ended tasks or rows to one target, and leaves the receipt for an undo. A repeated save counts once.
 *
 * 1. A replica applies a message whole or refuses it. The save lasts until the replica has done one or the other.
 * 2. A user's receipt is written before the changes, because their records do not keep the values that they replace.
 */
import { log } from '@temporalio/activity';
import {
  MESSAGE_VERSION,
  type Remember,
  type RememberedDecision,
} from '../../core/crdt/replicas/replica-messages';
import type { Applied } from '../../core/crdt/replicas/replica-state';
import { type Member, memberFor } from '../../core/crdt/replicas/members';
import type { Replicas } from '../../core/crdt/replicas/replicas';
import { joinConcurrentWrites } from '../../core/crdt/concurrent-values';
import { mergeOperations } from '../../core/crdt/merge-operations';
import type { Operation } from '../../core/crdt/replica';
import { type KeyReversal, addressOf, reverseCounters } from '../../core/crdt/reversal';
import { failureInfo } from '../../core/errors/failure-info';
import type { FailureInfo, FailureType } from '../../core/errors/failures';
import { jsonBytes } from '../../core/values/json';
import { omitUndefined } from '../../core/values/omit-undefined';
import { firstCharacters } from '../../core/text/one-line';
import { outageOf } from '../../core/errors/store-outage';
import type { Save } from '../../core/crdt/saving/save-state';
import { isVoteCopy } from '../../core/crdt/saving/memory';
import { isKnowledgeFull, userTarget } from '../../core/crdt/saving/saves';
import type { ArtifactStore } from '../../storage/artifact-store';
import { type Receipt, readReceipt, receiptName, writeReceipt } from '../../storage/knowledge/receipts';
import { UserStore } from '../../storage/knowledge/user-store';
import type { AnyAgent } from '../define-agent';
import type { Learned, UserStep } from './task-knowledge';

export interface SaveDependencies {
  readonly agents: ReadonlyMap<string, AnyAgent>;
  readonly artifacts: ArtifactStore;
  readonly replicas: Replicas;
  /** Number of agents that get a task's changes at the same time. Default 16. */
  readonly agentsAtOnce?: number;
}

export interface SaveOptions {
  /** The root of the task, or of any row of the batch. */
  readonly root: string;
  /** The same in each try of this save. */
  readonly id: string;
  /** The id of the task or batch. */
  readonly task: string;
  /** Number of times that a refused message may be sent again. Default 0. */
  readonly retries?: number | undefined;
  /** True if an earlier call has sent the messages, and ended with `waits`. */
  readonly isSent?: boolean;
  /** True if no person will be asked. */
  readonly isLast?: boolean | undefined;
  /** See `Write` in `delta-store.ts`. */
  readonly includedIn?: string | undefined;
}

/** `row`: present if several rows share the save. */
export type OfRow<Part> = Part & { readonly row?: number };

export interface SaveResult {
  readonly target: string;
  readonly saves: readonly Save[];
  readonly failure?: FailureInfo;
  /** Present if the failure is a replica's refusal, so the changes were certainly not saved. */
  readonly isRefused?: true;
  /** Present if the replica has not processed a message yet. */
  readonly waits?: true;
}

export const REPLICA_STUCK = "An agent's replica does not process its messages. Check it with `cadre agents`";

/** Maximum size of a message's content, in bytes of JSON. */
export const MESSAGE_MAXIMUM_BYTES = 256 * 1024;
/** Maximum length in characters of the texts in a decision that was too large. */
const TEXT_MAXIMUM_LENGTH = 2000;

/** Sends `parts` to a replica of the agent `name`. Several parts must fit into one message. Throws outages. */
export async function saveForAgent(
  dependencies: SaveDependencies,
  name: string,
  parts: readonly OfRow<Learned>[],
  options: SaveOptions,
): Promise<SaveResult> {
  const agent = dependencies.agents.get(name);
  const member = memberFor({ name, replicas: agent?.replicas ?? 1 }, options.id);
  const saves: Save[] = [];
  for (const message of makeMessages(joinParts(parts), options)) {
    if (message.operations.length === 0) {
      if (!options.isSent) await dependencies.replicas.remember(member, message);
      continue;
    }
    const authors = parts[0]?.row === undefined ? [message] : parts;
    const sent = await sendChanges(dependencies, { name, member }, message, authors, options);
    if (sent.failure !== undefined || sent.waits) return { ...sent, saves };
    saves.push(...sent.saves.map((save) => withCoauthors(save, parts)));
  }
  return { target: name, saves };
}

export function withCoauthors(save: Save, parts: readonly OfRow<Learned>[]): Save {
  const { coauthors = [] } = parts.find(({ row }) => row === save.row) ?? {};
  return coauthors.length === 0 ? save : { ...save, coauthors };
}

/** Returns the parts as the content of one message. The changes of rows are merged. */
export function joinParts(parts: readonly OfRow<Learned>[]): Learned {
  const operations = parts.flatMap((part) => part.operations);
  return {
    decisions: parts.flatMap(({ decisions }) => decisions),
    operations: parts[0]?.row === undefined ? operations : mergeOperations(joinConcurrentWrites(operations)),
  };
}

/**
 * A replica counts each id once, so a message that it has refused gets a new id in each retry. If the replica is full,
 * the retries leave out the copies of votes, and the first of them needs no person.
 */
async function sendChanges(
  dependencies: SaveDependencies,
  { name: target, member }: { readonly name: string; readonly member: Member },
  first: Remember,
  authors: readonly OfRow<Pick<Learned, 'operations'>>[],
  { root, retries = 0, isSent = false }: SaveOptions,
): Promise<SaveResult> {
  let { operations } = first;
  let lastRetry = retries;
  for (let retry = 0; ; retry += 1) {
    const message = retry === 0 ? first : { ...first, id: `${first.id}@${retry}`, decisions: [], operations };
    const name = receiptName(root, target, message.id);
    const receipt = await deliver(
      dependencies,
      member,
      { ...message, whole: true },
      { name, isSent },
      (applied) => attribute(applied.reversals, authors),
    );
    if (receipt === 'waits') return { target, saves: [], waits: true };
    if ('type' in receipt) return { target, saves: [], failure: receipt };
    if (receipt.refusal === undefined) return { target, saves: listSaves(target, name, receipt) };
    const required = operations.filter((operation) => !isVoteCopy(operation));
    if (isKnowledgeFull(receipt.refusal) && required.length < operations.length) {
      log.warn(`The copy of a vote was not saved in the team's knowledge. ${receipt.refusal.message}`, {
        task: first.task,
      });
      if (required.length === 0) return { target, saves: [] };
      operations = required;
      lastRetry += 1;
    }
    if (retry >= lastRetry) return { target, saves: [], failure: receipt.refusal, isRefused: true };
  }
}

/**
 * Sends `message` unless the receipt `name` exists, and writes that receipt when the replica has processed it. Returns a
 * failure if the receipt cannot be read or written. Throws outages of the store and errors of the server.
 */
export async function deliver(
  { artifacts, replicas }: SaveDependencies,
  member: Member,
  message: Remember,
  { name, isSent }: { readonly name: string; readonly isSent: boolean },
  listReversals: (applied: Applied) => Receipt['reversals'] = () => [],
): Promise<Receipt | FailureInfo | 'waits'> {
  const known = await readReceipt(artifacts, name).catch(unlessOutage);
  if (known !== undefined) return known;
  let applied = isSent ? await replicas.confirm(member, message.id) : undefined;
  if (applied === undefined) {
    if (message.reversals !== undefined || message.operations.some(replacesValues))
      await replicas.catchUp(member);
    await replicas.remember(member, message);
    applied = await replicas.confirm(member, message.id);
  }
  if (applied === undefined || applied === 'waits') return 'waits';
  const { refusal } = applied;
  const receipt = refusal === undefined ? { reversals: listReversals(applied) } : { reversals: [], refusal };
  return writeReceipt(artifacts, name, receipt).then(() => receipt, unlessOutage);
}

function replacesValues(operation: Operation): boolean {
  return addressOf(operation) !== undefined;
}

/**
 * Writes the changes of `steps` for the user `key`. Leaves out those of a task that was running when the user's
 * knowledge was deleted. Throws outages.
 */
export async function saveForUser(
  artifacts: ArtifactStore,
  key: string,
  steps: readonly OfRow<UserStep>[],
  { root, id, includedIn }: Omit<SaveOptions, 'task'>,
): Promise<SaveResult> {
  const target = userTarget(key);
  const select = (deletedAt: number | undefined): OfRow<UserStep>[] => selectSince(steps, deletedAt);
  const toWrite = (one: string): { id: string; receipt: string } => ({
    id: one,
    receipt: receiptName(root, target, one),
  });
  try {
    const written = await new UserStore(artifacts, key).write({
      ...toWrite(id),
      includedIn: includedIn === undefined ? undefined : toWrite(includedIn),
      select,
      describe: (ofKeys, deletedAt) => attribute(ofKeys, select(deletedAt)),
    });
    const name = receiptName(root, target, written.id);
    const receipt = await readReceipt(artifacts, name);
    return { target, saves: receipt ? listSaves(target, name, receipt) : [] };
  } catch (error) {
    return { target, saves: [], failure: unlessOutage(error) };
  }
}

/** Returns the steps that began after the last deletion of their user's knowledge. */
export function selectSince<Step extends UserStep>(
  steps: readonly Step[],
  deletedAt: number | undefined,
): Step[] {
  // The version also catches a task whose clock is ahead of the one that deleted.
  return steps.filter((step) => step.deletedAt === deletedAt && step.startedAt > (deletedAt ?? 0));
}

/** Returns `error` as a failure for a person. Throws an outage, because a retry outlasts it. */
export function unlessOutage(error: unknown): FailureInfo {
  const { type, message } = failureInfo(error);
  if (outageOf(error) !== undefined || type === ('KeyServiceUnavailable' satisfies FailureType)) throw error;
  return { type, message };
}

/** Returns all reversals of a save, each with the rows that made its change. */
export function attribute(
  ofKeys: readonly KeyReversal[],
  authors: readonly OfRow<Pick<Learned, 'operations'>>[],
): Receipt['reversals'] {
  const rowsByAddress = new Map<string | undefined, Set<number>>();
  for (const { row, operations } of authors)
    for (const address of row === undefined ? [] : operations.map(addressOf))
      rowsByAddress.set(address, (rowsByAddress.get(address) ?? new Set<number>()).add(row as number));
  const counters = authors.flatMap(({ row, operations }) =>
    reverseCounters(operations).map((one) => (row === undefined ? one : { ...one, rows: [row] })),
  );
  const keys = ofKeys.map((one) => {
    const rows = rowsByAddress.get(addressOf(one));
    return rows === undefined ? one : { ...one, rows: [...rows] };
  });
  return [...counters, ...keys];
}

/** Returns one save for each row that has something to take back, or one for the task. */
export function listSaves(target: string, receipt: string, { reversals }: Receipt): Save[] {
  const rows = new Set(reversals.flatMap((one): (number | undefined)[] => [...(one.rows ?? [undefined])]));
  return [...rows].map((row) => ({ target, receipt, ...omitUndefined({ row }) }));
}

/** Splits large contents into several messages with different ids. */
function makeMessages({ decisions, operations }: Learned, { id, task }: SaveOptions): Remember[] {
  const parts: { decisions: RememberedDecision[]; operations: Operation[] }[] = [];
  let bytes = Infinity;
  const partFor = (item: unknown): (typeof parts)[number] => {
    const more = jsonBytes(item);
    bytes += more;
    if (bytes > MESSAGE_MAXIMUM_BYTES) {
      bytes = more;
      parts.push({ decisions: [], operations: [] });
    }
    return parts.at(-1) as (typeof parts)[number];
  };
  for (const decision of decisions.map(shorten)) partFor(decision).decisions.push(decision);
  for (const operation of operations) partFor(operation).operations.push(operation);
  return parts.map((part, index) => ({
    version: MESSAGE_VERSION,
    id: index === 0 ? id : `${id}#${index}`,
    task,
    keepsEntries: true,
    ...part,
  }));
}

/**
 * Returns `decision`, shortened and without evidence if it is too large for a message. The task's history has
 * the original.
 */
function shorten(decision: RememberedDecision): RememberedDecision {
  if (jsonBytes(decision) <= MESSAGE_MAXIMUM_BYTES) return decision;
  const { type, rationale, task, step } = decision;
  return {
    type: firstCharacters(type, TEXT_MAXIMUM_LENGTH),
    rationale: firstCharacters(rationale, TEXT_MAXIMUM_LENGTH),
    task,
    step,
  };
}
