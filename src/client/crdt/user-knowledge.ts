/** Reads, corrects and deletes the knowledge of one user. It needs only the artifact store, and no worker. */
import { randomUUID } from 'node:crypto';
import { type KnowledgeOf, dotsAt, knowledgeOf } from '../../core/crdt/handles';
import { type Operation, checkOperation } from '../../core/crdt/replica';
import { CadreError, inputInvalid } from '../../core/errors/failures';
import { omitUndefined } from '../../core/values/omit-undefined';
import { readScope } from '../../core/task/task-scope';
import type { ArtifactStore } from '../../storage/artifact-store';
import { type UserName, userKey } from '../../storage/knowledge/user-key';
import { UserStore, checkUserSize, measureKnowledge } from '../../storage/knowledge/user-store';
import { keepFiles } from '../../storage/store-file';
import { type CrdtStatus, listCrdts } from './knowledge-status';

/** The knowledge of one user, by named CRDT. */
export interface UserKnowledgeStatus {
  readonly crdts: readonly CrdtStatus[];
  /** The size that counts towards the limit of 256 KiB. */
  readonly bytes: number;
  /** Time of the last deletion, in ms since 1970. Absent if there was none. */
  readonly deletedAt?: number;
}

/** All methods throw ArtifactsUnavailable. */
export class UserKnowledge {
  private readonly store: UserStore;
  /** @internal Runs after a read or a deletion. `isEmpty`: the user had no values. */
  onResult?: (isEmpty: boolean) => Promise<void>;
  /** @internal Rejects if the client may not delete. */
  beforeDelete?: () => Promise<void>;

  /** Throws InputInvalid. */
  constructor(
    private readonly artifacts: ArtifactStore,
    name: UserName,
  ) {
    readScope({ tenant: name.tenant });
    this.store = new UserStore(artifacts, userKey(name, 'the id'));
  }

  /** Returns everything that is saved. An unknown user has no CRDTs. */
  async read(): Promise<UserKnowledgeStatus> {
    const { replica, version } = await this.store.read();
    const crdts = listCrdts(replica.knowledge);
    // A deletion also leaves its time for an unknown user, so that time does not show that the user is known.
    await this.onResult?.(crdts.length === 0);
    return {
      crdts,
      bytes: crdts.length === 0 ? 0 : measureKnowledge(replica),
      ...omitUndefined({ deletedAt: version.deletedAt }),
    };
  }

  /**
   * Runs `change` once, saves all its changes together, and returns its result. Removed and replaced values leave
   * the store. Throws InputInvalid, also if the knowledge is deleted meanwhile, and KnowledgeFull.
   *
   * @example
   * await client.knowledge.per('user', 'ada').change((knowledge) => knowledge.set('facts').add('Lives in Oslo'));
   */
  async change<Result>(change: (knowledge: KnowledgeOf<'now'>) => Result): Promise<Awaited<Result>> {
    if (typeof change !== 'function') throw inputInvalid('the change', 'a function', change);
    const { replica, version } = await this.store.read();
    const current = replica.copy(replica.id);
    const operations: Operation[] = [];
    const write = (candidate: Operation): void => {
      const operation = JSON.parse(JSON.stringify(checkOperation(candidate))) as Operation;
      current.apply(operation, Date.now(), Infinity);
      // The numbers of these writes change when they are saved. `lastWrite` selects the ones to remove.
      operations.push('remove' in operation ? { ...operation, dots: [] } : operation);
    };
    const result = await change(
      knowledgeOf<'now'>({
        write,
        read: (place, value) => value(current.entries(place)),
        remove(place, key) {
          const dots = dotsAt(current.entries(place), key);
          if (dots.length > 0) write({ ...place, remove: key, dots });
          return dots.length > 0;
        },
      }),
    );
    checkUserSize(replica, current);
    await keepFiles(this.artifacts, operations);
    await this.store.write({
      id: randomUUID(),
      erasesReplaced: true,
      select(deletedAt) {
        if (deletedAt === version.deletedAt)
          return [{ operations, at: 0, saw: 0, lastWrite: version.lastWrite }];
        throw new CadreError('InputInvalid', 'The knowledge of this user was deleted during the change');
      },
    });
    return result;
  }

  /**
   * Removes all values from the store. Tasks that are running can no longer add any. Tasks and threads that have read
   * or written a value keep their copies until you delete them. Safe to repeat. Throws ConfigInvalid if the store
   * cannot delete.
   */
  async delete(): Promise<void> {
    await this.beforeDelete?.();
    const { hadValues } = await this.store.delete(randomUUID());
    await this.onResult?.(!hadValues);
  }
}
