/** Empties one collection of a team's knowledge on all replicas. */
import { randomUUID } from 'node:crypto';
import { makeClearingDelta } from '../../core/crdt/clearing';
import { type Knowledge, type Place, entriesAt, join, noKnowledge } from '../../core/crdt/knowledge';
import { decodeKnowledge, encodeKnowledge } from '../../core/crdt/knowledge-json';
import { type CollectionSize, measureCollection } from '../../core/crdt/knowledge-size';
import { MEMBERS, type Member, knownPlaces } from '../../core/crdt/replicas/members';
import { READ_WAIT_MAXIMUM } from '../../core/crdt/replicas/replicas';
import { CRDT_NAMES, type CrdtName, isCrdtName } from '../../core/crdt/types';
import { CadreError, inputInvalid, isCadreError } from '../../core/errors/failures';
import { isRecord, shownJson } from '../../core/values/json';
import { mapConcurrently } from '../../util/map-concurrently';
import { pollFor } from '../../util/waiting';
import type { TemporalReplicas } from './temporal-replicas';

export interface ClearOptions {
  /** The collection's `type`, such as `appendLog`. Required if collections of several types have the name. */
  readonly type?: CrdtName | undefined;
  /** True: only returns what would be removed. Default false. */
  readonly dryRun?: boolean | undefined;
}

type Replicas = Pick<TemporalReplicas, 'members' | 'part' | 'report' | 'tell'>;

const REPLICAS_AT_ONCE = 16;
/** Time in ms between two checks of a replica. */
const CHECK_INTERVAL = 200;
/** Time in ms in which the server lists the first replica of a new team. */
const LISTING_TIME_LIMIT = 2000;

/** Returns the size of the removed entries, or undefined if there is no such collection. */
export async function clearCollection(
  replicas: Replicas,
  name: string,
  options: ClearOptions,
): Promise<CollectionSize | undefined> {
  checkClearArguments(name, options);
  const copies = await readReplicas(replicas);
  const merged = noKnowledge('all');
  for (const knowledge of copies.values()) join(merged, knowledge);
  const place = findPlace(merged, name, options.type);
  if (place === undefined) return undefined;
  if (options.dryRun !== true) await sendRemoval(replicas, copies, place);
  return measureCollection(merged, place);
}

/** Rejects unknown options, because a misspelled `dryRun` would remove data. */
export function checkClearArguments(name: unknown, options: unknown): void {
  if (typeof name !== 'string') throw inputInvalid('the name of the collection', 'a text', name);
  if (!isRecord(options) || Object.keys(options).some((key) => key !== 'type' && key !== 'dryRun'))
    throw inputInvalid('the options of `knowledge.clear`', '{ type, dryRun }', options);
  const { type, dryRun = false } = options;
  if (type !== undefined && !isCrdtName(type))
    throw inputInvalid('the type of the collection', `one of ${CRDT_NAMES.join(', ')}`, type);
  if (typeof dryRun !== 'boolean') throw inputInvalid('`dryRun`', 'true or false', dryRun);
}

/** Reads all running replicas. The server's list is about a second behind, so it also reads the members that they know. */
async function readReplicas(replicas: Replicas): Promise<Map<Member, Knowledge>> {
  const copies = new Map<Member, Knowledge>();
  const read = async (member: Member): Promise<Member[]> => {
    const part = await replicas.part(member);
    if (part === undefined) return [];
    const knowledge = decodeKnowledge(part.delta, 'the knowledge');
    copies.set(member, knowledge);
    return [...(entriesAt(knowledge, MEMBERS)?.keys() ?? [])];
  };
  const listed = await pollFor(
    () => replicas.members(),
    (members) => members.length > 0,
    { interval: CHECK_INTERVAL, timeLimit: LISTING_TIME_LIMIT },
  );
  const known = new Set((await mapConcurrently(listed, REPLICAS_AT_ONCE, read)).flat());
  const unlisted = [...known].filter((member) => !listed.includes(member));
  await mapConcurrently(unlisted, REPLICAS_AT_ONCE, read);
  return copies;
}

export function findPlace(knowledge: Knowledge, name: string, type: CrdtName | undefined): Place | undefined {
  const named = knownPlaces(knowledge).filter((place) => place.name === name);
  if (type !== undefined) return named.find((place) => place.type === type);
  if (named.length <= 1) return named[0];
  const types = named.map((place) => place.type).join(', ');
  throw new CadreError(
    'InputInvalid',
    `Several collections are named ${shownJson(name)}. Choose one with \`type\` (--type): ${types}`,
  );
}

/** Signals the replicas directly instead of waiting for gossip, so that the next save finds room on any of them. */
async function sendRemoval(
  replicas: Replicas,
  copies: ReadonlyMap<Member, Knowledge>,
  place: Place,
): Promise<void> {
  const writer = `@clear:${randomUUID().slice(-12)}`;
  const delta = encodeKnowledge(makeClearingDelta([...copies.values()], place, writer));
  const members = [...copies]
    .filter(([, knowledge]) => knownPlaces(knowledge).length > 0)
    .map(([member]) => member);
  await mapConcurrently(members, REPLICAS_AT_ONCE, (member) =>
    replicas.tell(member, writer, delta.context, delta).catch((error: unknown) => {
      if (!isCadreError(error) || error.type !== 'AgentNotFound') throw error;
    }),
  );
  await mapConcurrently(members, REPLICAS_AT_ONCE, (member) => waitForRemoval(replicas, member, writer));
}

async function waitForRemoval(replicas: Replicas, member: Member, writer: string): Promise<void> {
  const check = async (): Promise<boolean> => {
    const report = await replicas.report(member);
    if (report === undefined || report.versionVector[writer] !== undefined) return true;
    const refusal = report.refusals.find(({ from }) => from === writer);
    if (refusal === undefined) return false;
    throw new CadreError('ExchangeRefused', `The replica "${member}" rejected the removal: ${refusal.why}`);
  };
  if (await pollFor(check, (isDone) => isDone, { interval: CHECK_INTERVAL, timeLimit: READ_WAIT_MAXIMUM }))
    return;
  throw new CadreError(
    'NoWorker',
    `The replica "${member}" has not processed the removal within ${READ_WAIT_MAXIMUM / 1000} s. It will do so as soon as a worker runs`,
  );
}
