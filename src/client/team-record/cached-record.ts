/** The record of a team, as the clients of one connection have last read it. */
import type { Client } from '@temporalio/client';
import type { CadreError } from '../../core/errors/failures';
import { within } from '../../util/waiting';
import { type TeamRecord, readTeamRecord } from './team-record';

/** Time in ms for which a client keeps a record. */
const KEEP_TIME = 180_000;
/** Time in ms after which a client reads again if the team had no record, or if the read failed. */
const RETRY_TIME = 5000;
/** Time in ms for which a request waits for a new read, before it uses the last one. */
const REFRESH_WAIT = 2000;

type Comparison = (record: TeamRecord) => CadreError | undefined | Promise<CadreError | undefined>;

/** Indexed by the connection, because an app may create a client per request. */
const caches = new WeakMap<object, Map<string, CachedRecord>>();

export class CachedRecord {
  private last: { readonly record: TeamRecord | undefined; expiresAt: number } | undefined;
  private reading: Promise<TeamRecord | undefined> | undefined;

  private constructor(
    private readonly client: Client,
    private readonly cadre: string,
  ) {}

  static of(client: Client, cadre: string): CachedRecord {
    const byTeam = caches.getOrInsertComputed(client.connection, () => new Map<string, CachedRecord>());
    const key = `${cadre}/${client.options.namespace}`;
    return byTeam.getOrInsertComputed(key, () => new CachedRecord(client, cadre));
  }

  /** Throws the refusal of `compare`. A kept record only accepts, so a refusal ends as soon as the record changes. */
  async check(compare: Comparison): Promise<void> {
    const kept = await this.read();
    if (kept === undefined || (await compare(kept)) === undefined) return;
    const current = await this.refresh();
    const refusal = current && (await compare(current));
    if (refusal !== undefined) throw refusal;
  }

  /** Reads the record from the server. Concurrent calls share one request. */
  refresh(): Promise<TeamRecord | undefined> {
    this.reading ??= readTeamRecord(this.client, this.cadre)
      .then((record) => {
        this.last = { record, expiresAt: performance.now() + (record ? KEEP_TIME : RETRY_TIME) };
        return record;
      })
      .finally(() => (this.reading = undefined));
    return this.reading;
  }

  /** While Temporal is down, the last record stays valid, so that an app can still read its store. */
  private async read(): Promise<TeamRecord | undefined> {
    const { last } = this;
    if (last === undefined) return this.refresh();
    if (performance.now() >= last.expiresAt) {
      await within(this.refresh(), REFRESH_WAIT).catch(() => undefined);
      last.expiresAt = performance.now() + RETRY_TIME;
    }
    return this.last?.record;
  }
}
