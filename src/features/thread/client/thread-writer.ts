/**
 * Writes to a thread from outside its running turn.
 *
 * A writer checks the hold of a deletion after its claim, and a deletion checks the claims after its hold. So at least
 * one of them sees the other.
 */
import { omitUndefined } from '../../../core/values/omit-undefined';
import { threadWorkflowId, turnId } from '../../../core/thread/turn';
import type { ArtifactStore } from '../../../storage/artifact-store';
import type { Upload } from '../../../storage/copies/upload';
import { type ClaimedQueue, Claims } from '../../../storage/thread/claims';
import { type Announcement, announcementOf, ownedThreadRecord } from '../../../storage/thread/owner-index';
import { findReusedRecords } from '../../../storage/thread/reused-records';
import { JsonRecord, Transcript } from '../../../storage/thread/thread-store';
import { ThreadTenants, opensFor } from '../../../storage/thread/thread-tenants';
import { DELETED, type WriteTarget, writeUnlessDeleted } from '../../../storage/records/write-unless-deleted';
import { readAhead } from '../../../util/read-ahead';
import { pollFor } from '../../../util/waiting';
import { type ThreadCaller, belongsToOther } from './thread-access';
import type { ThreadClient } from './thread-client';
import { DELETION_WAIT, readHold } from './thread-hold';

export interface Registration extends ThreadCaller {
  /** True if the caller has read that `owner` has the thread, so that the first write need not wait for that check. */
  readonly isOwn?: boolean;
  /** Deletions find a thread by its turns, so the default is a placeholder. */
  readonly turn?: string;
  readonly upload?: Upload;
}

export interface ThreadWriter {
  readonly store: ArtifactStore;
  readonly claims: Claims;
  /** Lists the thread for deletions and for its owner, and stores its files. Throws InputInvalid if it belongs to others. */
  readonly register: (registration: Registration) => Promise<void>;
}

/** `last`: the last claim that the caller has read. If a restore has removed it, the thread counts as deleted. */
export async function writeToThread<Result>(
  client: ThreadClient,
  key: string,
  last: ClaimedQueue | undefined,
  write: (writer: ThreadWriter) => Promise<Result>,
): Promise<Result | typeof DELETED> {
  const target = new ThreadTarget(client, key, last);
  let claims: Claims | undefined;
  const result = await writeUnlessDeleted(client.artifacts, target, (store) => {
    claims = new Claims(store, key);
    return write({ store, claims, register: (given) => target.register(store, given) });
  });
  if (result !== DELETED) claims?.confirmAdded();
  return result;
}

class ThreadTarget implements WriteTarget {
  /** Records whose absence shows a deletion. */
  private readonly required: Pick<JsonRecord<unknown>, 'read'>[] = [];

  constructor(
    private readonly client: ThreadClient,
    private readonly key: string,
    private readonly last: ClaimedQueue | undefined,
  ) {}

  async register(store: ArtifactStore, registration: Registration): Promise<void> {
    const { thread, owner, isOwn, tenant, turn = turnId(this.key, ''), upload } = registration;
    const { temporal, cadre } = this.client;
    const team = { namespace: temporal.options.namespace, cadre };
    const transcript = new Transcript(store, this.key);
    const tenants = new ThreadTenants(store, team, this.key);
    const listing = ownedThreadRecord(team, owner ?? '', this.key);
    const listed = new JsonRecord<string>(store, listing);
    const reading = readAhead(
      Promise.all([
        owner === undefined ? undefined : transcript.owner.read(),
        owner === undefined ? undefined : listed.read(),
        tenant === undefined ? undefined : tenants.record.read(),
      ]),
    );
    if (isOwn) await transcript.addTurn(turn, thread);
    const [known, listedId, knownTenants] = await reading;
    if (known !== undefined && known !== owner) throw belongsToOther('owner', registration);
    if (owner !== undefined && known === undefined) {
      const announcement = new JsonRecord<Announcement>(store, announcementOf(listing));
      await announcement.write({ thread, ...omitUndefined({ tenant }) });
      this.required.push(announcement);
    }
    if (!isOwn) await transcript.addTurn(turn, thread);
    this.required.push(transcript.listing(turn));
    // An existing record must not count as late, because an interrupted deletion needs it.
    if (owner !== undefined && (known ?? (await transcript.owner.write(owner))) !== owner)
      throw belongsToOther('owner', registration);
    // The owner comes first, so that a sender who loses one of two races sets nothing.
    if (tenant !== undefined) {
      if (!opensFor(knownTenants ?? (await tenants.settle(tenant)), tenant))
        throw belongsToOther('tenant', registration);
      if (this.last === undefined) this.required.push(tenants.record);
    }
    if (owner !== undefined) {
      if (listedId === undefined) await listed.write(thread);
      if (this.last === undefined) this.required.push(transcript.owner, listed);
    }
    await upload?.commit({ ...team, id: threadWorkflowId(cadre, this.key) }, store);
  }

  /** A deletion that has just taken its hold may still be refused. One that keeps it for 30 s counts as done. */
  async isDeleted(): Promise<boolean> {
    const read = async (): Promise<'deleted' | 'held' | 'intact'> => {
      const { isHeld } = await readHold(this.client, this.key);
      if (!(await this.isIntact())) return 'deleted';
      return isHeld ? 'held' : 'intact';
    };
    return (await pollFor(read, (state) => state !== 'held', DELETION_WAIT)) !== 'intact';
  }

  async findReused(late: readonly string[]): Promise<string[]> {
    const { client, key, last } = this;
    const { isHeld } = await readHold(client, key);
    return findReusedRecords(client.artifacts, { key, epoch: last?.epoch, isHeld }, late);
  }

  private async isIntact(): Promise<boolean> {
    const [hasLast, found] = await Promise.all([
      this.last === undefined || new Claims(this.client.artifacts, this.key).has(this.last),
      Promise.all(this.required.map((record) => record.read())),
    ]);
    return hasLast && !found.includes(undefined);
  }
}
