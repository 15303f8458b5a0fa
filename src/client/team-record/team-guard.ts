/** Checks the requests of a client against the record of its team. */
import type { Client, WorkflowClient, WorkflowClientInterceptor } from '@temporalio/client';
import type { ArtifactStore } from '../../storage/artifact-store';
import { layersOf } from '../../storage/encryption/overlay';
import { CHECK_ID } from '../../storage/store-id';
import { addInterceptor, inheritExtensions, keyringOf } from '../extensions/extend-client';
import { CachedRecord } from './cached-record';
import { compareGeneration, compareKey, compareStore } from './refusals';
import type { TeamRecord } from './team-record';

const STORE_USES: readonly PropertyKey[] = ['get', 'preview', 'recall', 'removeRecord', 'removeRecords'];
const STORE_WRITES: readonly PropertyKey[] = ['put', 'record'];

/** The guards by the clients that they return. */
const guards = new WeakMap<Client, TeamGuard>();

export class TeamGuard {
  /** The given client. If it has no key, its starts, signals and updates check the record first. */
  readonly client: Client;
  private readonly record: CachedRecord;

  private constructor(
    given: Client,
    private readonly cadre: string,
  ) {
    this.record = CachedRecord.of(given, cadre);
    this.client = keyringOf(given) === undefined ? this.guardWrites(given) : given;
  }

  static of(client: Client, cadre: string): TeamGuard {
    const known = guards.get(client);
    if (known?.cadre === cadre) return known;
    const guard = new TeamGuard(client, cadre);
    guards.set(guard.client, guard);
    return guard;
  }

  /** Throws EncryptionKeyMissing if the team is encrypted and the client has no key. */
  async checkKey(): Promise<void> {
    if (keyringOf(this.client) !== undefined) return;
    await this.record.check((record) => compareKey(this.cadre, record, false));
  }

  /** Throws ReleaseOutdated. An older release would leave behind the data that it does not know. */
  async checkDeletion(): Promise<void> {
    const refusal = compareGeneration(this.cadre, await this.record.refresh());
    if (refusal !== undefined) throw refusal;
  }

  /** Returns a view of `store` whose methods throw StoreMismatch. Its writes also throw EncryptionKeyMissing. */
  guardStore(store: ArtifactStore): ArtifactStore {
    const checkStore = this.makeStoreCheck(store);
    const checkWrite = async (): Promise<void> => {
      await checkStore();
      if (layersOf(store).keyring === undefined) await this.checkKey();
    };
    return new Proxy(store, {
      get: (_, name) => {
        if (name === CHECK_ID) return checkStore;
        const member: unknown = Reflect.get(store, name);
        if (typeof member !== 'function') return member;
        if (name === 'listRecords') return listAfter(checkStore, store);
        const check = STORE_WRITES.includes(name) ? checkWrite : STORE_USES.includes(name) && checkStore;
        if (!check) return member;
        return new Proxy(member, {
          apply: (method, _this, args) => check().then((): unknown => Reflect.apply(method, store, args)),
        });
      },
    });
  }

  /** The check reads the store's id once for each read of the record. */
  private makeStoreCheck(store: ArtifactStore): () => Promise<void> {
    const comparisons = new WeakMap<TeamRecord, ReturnType<typeof compareStore>>();
    return () =>
      this.record.check((record) => {
        const comparison =
          comparisons.get(record) ??
          compareStore(this.cadre, record, store).catch((error: unknown) => {
            comparisons.delete(record);
            throw error;
          });
        comparisons.set(record, comparison);
        return comparison;
      });
  }

  private guardWrites(client: Client): Client {
    const intercept = async <Input, Output>(
      input: Input,
      next: (input: Input) => Promise<Output>,
    ): Promise<Output> => {
      await this.checkKey();
      return next(input);
    };
    const interceptor: WorkflowClientInterceptor = {
      startWithDetails: intercept,
      signal: intercept,
      signalWithStart: intercept,
      startUpdate: intercept,
      startUpdateWithStart: intercept,
    };
    const { options } = client.workflow;
    const { workflow: interceptors = [] } = addInterceptor(interceptor, { workflow: options.interceptors });
    // The test environment uses a subclass that skips time.
    const workflow = new (client.workflow.constructor as typeof WorkflowClient)({
      ...options,
      connection: client.connection,
      dataConverter: options.loadedDataConverter,
      interceptors,
    });
    return inheritExtensions(client, Object.create(client, { workflow: { value: workflow } }) as Client);
  }
}

/** Returns the guard that has returned `client`, if any. */
export function guardOf(client: Client): TeamGuard | undefined {
  return guards.get(client);
}

function listAfter(check: () => Promise<void>, store: ArtifactStore): ArtifactStore['listRecords'] {
  const list = store.listRecords?.bind(store);
  return async function* (folder) {
    await check();
    yield* list?.(folder) ?? [];
  };
}
