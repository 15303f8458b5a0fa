/**
 * The four places of a call's record. Other modules get a {@link CallStore} and a folder from here.
 *
 * | place | holds |
 * |---|---|
 * | the folder of the task | the records of a task, turn or saga |
 * | the flat folder `calls/` | the records that earlier versions have begun |
 * | the journal of a range | the records of a row, so that all rows share each write |
 * | a name that ends in `.late` | a late result, which its worker received after it had lost the journal |
 *
 * 1. The records of a row are either all in the journal or all in the artifact store. The fact `journalsCalls`
 *    decides. Rows that an earlier version has begun lack it.
 * 2. A record in the journal is returned only when it is durable.
 * 3. The records move to the store before the row continues as a task, and when they get too large. They never
 *    move back.
 * 4. A late result becomes a record only if a later attempt finds none, so it never replaces a result that was used.
 */
import { Buffer, isUtf8 } from 'node:buffer';
import { CadreError } from '../../core/errors/failures';
import { digest } from '../../util/digest';
import type { ArtifactStore } from '../artifact-store';
import { ownerFolder, ownerOfAction } from '../owner-folder';

/** The part of a store that holds the records of calls. */
export type CallStore = Pick<ArtifactStore, 'record' | 'recall'>;

/** The calls of a row in the journal of its range. */
export interface JournaledCalls {
  readonly facts: { readonly journalsCalls?: true | null };
  /** The records as text, by name. */
  readonly calls: Readonly<Record<string, string>>;
}

/** The same for the worker that writes the journal. */
export interface RowCallsJournal extends JournaledCalls {
  readonly callsLength: number;
  record(change: { facts?: { journalsCalls: null }; calls?: Record<string, string> }): void;
  durable(): Promise<void>;
}

/** Largest size of a row's records in the journal. Workers and clients hold a whole range in memory. */
export const JOURNALED_MAXIMUM_BYTES = 32 * 1024;

const ENTRY_NAME = /begun-\d+$/;
const RESULT_NAME = /\/\d+-[0-9a-f]+$/;

/** Returns true for the record of a call's result, also a late one. */
export function isResultName(name: string): boolean {
  return /(^|\/)calls\//.test(name) && RESULT_NAME.test(name.replace(/\.late$/, ''));
}

/** Returns the folder in which earlier versions record the calls of an agent for an action. */
export function flatCallsFolder(action: string, agent: string): string {
  return `calls/${digest(`${action}\n${agent}`)}`;
}

/** Returns the folders that may hold the calls of an agent for an action. The first one with an entry counts. */
export function listCallFolders(action: string, agent: string): string[] {
  const owner = ownerOfAction(action);
  const flat = flatCallsFolder(action, agent);
  return owner === undefined ? [flat] : [flat, `${ownerFolder(owner)}/${flat}`];
}

/** Returns the folder for the calls of an action that has none yet. */
export function chooseCallFolder(action: string, agent: string): string {
  return listCallFolders(action, agent).at(-1) as string;
}

/** Returns the store with which an attempt reads and writes its records. It also finds late results. */
export function openCallStore(store: CallStore): CallStore {
  if (store instanceof RowCallStore) return store;
  return {
    record: (name, content) => store.record(name, content),
    async recall(name) {
      const recorded = await store.recall(name);
      if (recorded !== undefined || !RESULT_NAME.test(name)) return recorded;
      // A late result may arrive after the row has become a task.
      const late = await store.recall(lateName(name));
      return late && store.record(name, late);
    },
  };
}

/** Returns the store from which a client reads the records of a row. */
export function callStoreOfRow({ facts, calls }: JournaledCalls, artifacts: CallStore): CallStore {
  if (!facts.journalsCalls) return artifacts;
  return {
    record: () => Promise.reject(new Error('Only the worker of a range writes to its journal')),
    recall: async (name) => (calls[name] === undefined ? undefined : Buffer.from(calls[name])),
  };
}

/** The store with which the attempts of a row read and write their records. */
export class RowCallStore implements CallStore {
  private moving: Promise<void> | undefined;

  constructor(
    protected readonly log: RowCallsJournal,
    private readonly store: CallStore,
    private readonly isRangeOver: () => boolean,
  ) {}

  async recall(name: string): Promise<Uint8Array | undefined> {
    if (!this.usesJournal) return this.afterMove(() => openCallStore(this.store).recall(name));
    const text = this.log.calls[name];
    if (text !== undefined) {
      await this.log.durable();
      return Buffer.from(text);
    }
    // Only retries ask for a missing result, so other rows never read the store.
    const late = isEntryName(name) ? undefined : await this.store.recall(lateName(name));
    return late && this.write(name, late);
  }

  async record(name: string, content: Uint8Array): Promise<Uint8Array> {
    const isJournaled = this.log.facts.journalsCalls === true;
    try {
      return await this.write(name, content);
    } catch (error) {
      if (isJournaled && !isEntryName(name))
        await this.store.record(lateName(name), content).catch(() => undefined);
      throw error;
    }
  }

  /** Copies the records to the store, which then gets all later ones. Can be repeated after a failure. */
  async moveToStore(): Promise<void> {
    if (this.usesJournal) {
      this.moving = this.copy().catch((error: unknown) => {
        if (this.log.facts.journalsCalls) this.moving = undefined;
        throw error;
      });
    }
    await this.moving;
  }

  private async write(name: string, content: Uint8Array): Promise<Uint8Array> {
    const { log } = this;
    if (!this.usesJournal) return this.afterMove(() => this.store.record(name, content));
    if (log.calls[name] !== undefined) return (await this.recall(name)) as Uint8Array;
    this.throwIfRangeIsOver();
    if (!this.fits(content)) return this.moveToStore().then(() => this.store.record(name, content));
    log.record({ calls: { [name]: Buffer.from(content).toString('utf8') } });
    await log.durable();
    return content;
  }

  protected get usesJournal(): boolean {
    return this.moving === undefined && this.log.facts.journalsCalls === true;
  }

  /** An attempt that has timed out may outlive its range. Its write would take the journal from the next worker. */
  private throwIfRangeIsOver(): void {
    if (this.isRangeOver())
      throw new CadreError(
        'ArtifactsUnavailable',
        'The call cannot be recorded, because its range has ended',
      );
  }

  private fits(content: Uint8Array): boolean {
    return this.log.callsLength + content.byteLength <= JOURNALED_MAXIMUM_BYTES && isUtf8(content);
  }

  private async afterMove<Result>(request: () => Promise<Result>): Promise<Result> {
    await this.moving;
    return request();
  }

  private async copy(): Promise<void> {
    const { log, store } = this;
    // A replaced worker must not publish records that its successor does not know.
    await log.durable();
    const records = Object.entries(log.calls);
    await Promise.all(records.map(([name, text]) => store.record(name, Buffer.from(text))));
    this.throwIfRangeIsOver();
    log.record({ facts: { journalsCalls: null } });
    await log.durable();
    const stored = new Set(records.map(([name]) => name));
    const missing = records
      .flatMap(([name, text]) => resultNameOf(name, text) ?? [])
      .filter((one) => !stored.has(one));
    await Promise.allSettled(missing.map((name) => this.copyLateResult(name)));
  }

  private async copyLateResult(name: string): Promise<void> {
    const late = await this.store.recall(lateName(name));
    if (late !== undefined) await this.store.record(name, late);
  }
}

function lateName(name: string): string {
  return `${name}.late`;
}

/** Returns true if the record `name` is an entry, which begins a call. */
function isEntryName(name: string): boolean {
  return ENTRY_NAME.test(name);
}

/** Returns the name of the result of the call that the record `name` begins. Undefined if it is not an entry. */
function resultNameOf(name: string, json: string): string | undefined {
  return isEntryName(name)
    ? name.replace(ENTRY_NAME, (JSON.parse(json) as { call: string }).call)
    : undefined;
}
