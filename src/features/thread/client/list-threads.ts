/** Lists the threads of an owner from the artifact store alone, so that the list outlives Temporal's retention. */
import { CadreError, inputInvalid } from '../../../core/errors/failures';
import { readScope } from '../../../core/task/task-scope';
import { isRecord } from '../../../core/values/json';
import type { ThreadMessage } from '../../../core/thread/message';
import { threadKey } from '../../../core/thread/turn';
import { userMessage } from '../../../core/thread/user-message';
import type { ArtifactStore, ListedRecord } from '../../../storage/artifact-store';
import { readLimitsOf } from '../../../storage/records/read-limits';
import { deletionStateOf, readDeletionMark } from '../../../storage/thread/deletion-mark';
import { deletionMarkOf, keyOfListing, threadsFolderOf } from '../../../storage/thread/owner-index';
import { type ThreadActivity, readActivity } from '../../../storage/thread/thread-activity';
import { JsonRecord, Transcript } from '../../../storage/thread/thread-store';
import { Titles } from '../../../storage/thread/titles';
import { mapConcurrently } from '../../../util/map-concurrently';
import { refuseUnknownOptions } from '../../../core/errors/ignored-options';
import { openTenants } from './thread-access';
import { type ThreadClient, checkLimit, validId } from './thread-client';
import { findUnclaimedTurn } from '../../../storage/earlier-threads/unclaimed-turn';

/** A thread in the list of its owner. */
export interface ListedThread {
  readonly id: string;
  /** The text from `thread.setTitle`. */
  readonly title?: string;
  /** The first message. It is empty if an unfinished deletion has removed it. */
  readonly first: ThreadMessage;
  /** Time of the last message or answer, in ms since 1970. */
  readonly activeAt: number;
  /** Present if its deletion has begun and has not finished. */
  readonly deleting?: true;
}

export interface ListOptions {
  readonly owner: string;
  readonly tenant?: string | undefined;
  readonly allTenants?: boolean | undefined;
  readonly limit?: number | undefined;
  readonly before?: string | Pick<ListedThread, 'id' | 'activeAt'> | undefined;
}

/** A position in the list. */
interface Place {
  readonly key: string;
  readonly activeAt: number;
}

interface Candidate extends Place {
  /** Name of its record in the owner's list. */
  readonly listing: string;
  readonly activity: ThreadActivity;
  readonly deletion: ReturnType<typeof deletionStateOf>;
}

const REMOVED_MESSAGE = userMessage('', { id: '', text: '' });

/** `showsDeletions`: true if a page also has the threads that are being deleted. */
export async function listThreads(
  client: ThreadClient,
  options: ListOptions,
  showsDeletions = false,
): Promise<ListedThread[]> {
  const { artifacts } = client;
  const owner = validId('`owner`', options?.owner);
  refuseUnknownOptions('client.threads', options, {
    owner: true,
    tenant: true,
    allTenants: true,
    limit: true,
    before: true,
  });
  const { limit = Infinity, before } = options;
  checkLimit(limit);
  checkBefore(before);
  checkTenant(options);
  const isPage = !showsDeletions && (options.limit ?? before) !== undefined;
  const candidates = await selectTenant(client, await readCandidates(client, owner), options);
  const all = candidates.filter((one) => !isPage || one.deletion !== 'running');
  const start = before === undefined ? undefined : findPlace(client, all, before);
  const left = all.filter((one) => start === undefined || compare(one, start) > 0).sort(compare);
  const threads: ListedThread[] = [];
  // A deletion may remove a candidate meanwhile, and only the last page may be short.
  while (left.length > 0 && threads.length < limit) {
    const next = left.splice(0, limit - threads.length);
    const read = await mapConcurrently(next, readLimitsOf(artifacts).atOnce, (one) =>
      readThread(artifacts, one),
    );
    threads.push(...read.filter((one) => one !== undefined));
  }
  return threads;
}

function checkTenant({ tenant, allTenants = false }: ListOptions): void {
  readScope({ tenant });
  if (typeof allTenants !== 'boolean' || (allTenants && tenant !== undefined))
    throw inputInvalid('`allTenants`', 'false, or true without a `tenant`', allTenants);
}

/** Returns the threads that open for the tenant. Throws InputInvalid if the caller must choose one. */
async function selectTenant(
  client: ThreadClient,
  all: readonly Candidate[],
  { owner, tenant, allTenants }: ListOptions,
): Promise<readonly Candidate[]> {
  const { atOnce } = readLimitsOf(client.artifacts);
  if (tenant !== undefined) {
    const opens = await mapConcurrently(all, atOnce, ({ key }) => openTenants(client, key).opensFor(tenant));
    return all.filter((_, index) => opens[index]);
  }
  if (allTenants) return all;
  const found = await mapConcurrently(all, atOnce, ({ key }) => openTenants(client, key).readQuickly(owner));
  if (new Set(found.flat()).size <= 1) return all;
  throw new CadreError(
    'InputInvalid',
    `The threads of ${JSON.stringify(owner)} have several tenants. Name one with --tenant, or add --all-tenants (\`tenant\` or \`allTenants\` in code)`,
    { details: { field: 'tenant' } },
  );
}

function checkBefore(before: unknown): void {
  if (before === undefined) return;
  if (!isRecord(before)) return void validId('`before`', before);
  validId('`before.id`', before['id']);
  if (!Number.isFinite(before['activeAt']))
    throw inputInvalid('`before.activeAt`', 'the number from the previous page', before['activeAt']);
}

/** Throws InputInvalid for the id of a thread that is not among `all`. */
function findPlace(
  { temporal, cadre }: ThreadClient,
  all: readonly Candidate[],
  before: NonNullable<ListOptions['before']>,
): Place {
  const key = threadKey(temporal.options.namespace, cadre, typeof before === 'string' ? before : before.id);
  if (typeof before !== 'string') return { key, activeAt: before.activeAt };
  const found = all.find((one) => one.key === key);
  if (found !== undefined) return found;
  throw new CadreError(
    'InputInvalid',
    `Expected \`before\` to be a thread in the owner's list, got ${JSON.stringify(before)}. It may have been deleted. Start again with the first page`,
    { details: { field: 'before' } },
  );
}

/** Sorts the last active thread first. */
function compare(a: Place, b: Place): number {
  return b.activeAt - a.activeAt || Number(a.key > b.key) - Number(a.key < b.key);
}

async function readCandidates(
  { temporal, cadre, artifacts }: ThreadClient,
  owner: string,
): Promise<Candidate[]> {
  if (artifacts.listRecords === undefined)
    throw new CadreError(
      'ConfigInvalid',
      'Expected the artifact store to have `listRecords`, which lists the threads of an owner',
    );
  const records: ListedRecord[] = [];
  const folder = threadsFolderOf({ namespace: temporal.options.namespace, cadre }, owner);
  for await (const record of artifacts.listRecords(folder)) records.push(record);
  const names = new Set(records.map(({ name }) => name));
  const listings = records.filter(({ name }) => /\/[0-9a-f]{32}$/.test(name));
  const candidates = await mapConcurrently(listings, readLimitsOf(artifacts).atOnce, (listing) =>
    readCandidate(artifacts, listing, names),
  );
  return candidates.filter((one) => one !== undefined);
}

/** Returns undefined for a thread that has accepted no message. A half-deleted one is listed, so that it can be deleted again. */
async function readCandidate(
  artifacts: ArtifactStore,
  { name: listing, writtenAt }: ListedRecord,
  names: ReadonlySet<string>,
): Promise<Candidate | undefined> {
  const key = keyOfListing(listing);
  const [stored, mark] = await Promise.all([
    readActivity(artifacts, key),
    names.has(deletionMarkOf(listing)) ? readDeletionMark(artifacts, listing) : undefined,
  ]);
  const mayLackClaim = stored.claim === undefined && stored.ended === 0;
  const activity = mayLackClaim ? { ...stored, ...(await findUnclaimedTurn(artifacts, key)) } : stored;
  const activeAt = activity.at || Math.floor(writtenAt);
  const candidate = {
    key,
    listing,
    activity,
    activeAt,
    deletion: mark && deletionStateOf(mark, activity.claim),
  };
  if (activity.ended > 0 || activity.opening || candidate.deletion) return candidate;
  // A deletion removes its mark just before the listing, and earlier releases write none.
  const isRemnant = (await new Transcript(artifacts, key).owner.read()) === undefined;
  return isRemnant ? { ...candidate, deletion: 'running' } : undefined;
}

async function readThread(
  artifacts: ArtifactStore,
  { key, listing, activity, activeAt, deletion }: Candidate,
): Promise<ListedThread | undefined> {
  const [id, oldest, title] = await Promise.all([
    new JsonRecord<string>(artifacts, listing).read(),
    new Transcript(artifacts, key).entry(activity.first).read(),
    new Titles(artifacts, key).read(),
  ]);
  const message = oldest?.messages[0] ?? activity.opening ?? (deletion && REMOVED_MESSAGE);
  if (id === undefined || message === undefined) return undefined;
  const { ui: _ui, ...first } = message;
  return { id, ...(title && { title }), first, activeAt, ...(deletion && { deleting: true }) };
}
