/** The content that a client gives to a task, thread or batch. The id of the owner may depend on it. */
import type { ArtifactReference } from '../../core/values/stored';
import { mapConcurrently } from '../../util/map-concurrently';
import { referenceOf } from '../artifact-path';
import type { ArtifactStore } from '../artifact-store';
import { Copies, type CopyOwner } from './copies';
import { ADOPT, type OwningStore } from './owned-store';

/** Further content waits in the store, as an upload without an owner. */
const MEMORY_MAXIMUM_BYTES = 32 * 1024 * 1024;
const WRITES_AT_ONCE = 8;

export class Upload implements OwningStore {
  private readonly held = new Map<string, Uint8Array>();
  private heldBytes = 0;
  /** Artifacts that are already in the store. */
  private readonly received = new Map<string, ArtifactReference>();
  private readonly waiting: Copies;
  private committed: Copies | undefined;

  constructor(private readonly artifacts: ArtifactStore) {
    this.waiting = new Copies(artifacts, 'given');
  }

  async put(content: Uint8Array): Promise<ArtifactReference> {
    if (this.held.size > 0 && this.heldBytes + content.byteLength > MEMORY_MAXIMUM_BYTES) {
      const stored = await this.waiting.put(content);
      this.received.set(stored.artifact, stored);
      return stored;
    }
    const reference = await referenceOf(content);
    if (!this.held.has(reference.artifact)) this.heldBytes += content.byteLength;
    this.held.set(reference.artifact, content);
    return reference;
  }

  async get(reference: ArtifactReference): Promise<Uint8Array> {
    return this.held.get(reference.artifact) ?? this.artifacts.get(reference);
  }

  async [ADOPT](reference: ArtifactReference): Promise<void> {
    this.received.set(reference.artifact, reference);
  }

  /** Stores everything as copies of `owner`. Call it before the owner gets the references. */
  async commit(owner: CopyOwner, store: ArtifactStore = this.artifacts): Promise<void> {
    if (this.held.size + this.received.size === 0) return;
    const copies = (this.committed = new Copies(store, 'given', owner));
    await mapConcurrently([...this.held.values()], WRITES_AT_ONCE, (content) => copies.put(content));
    await mapConcurrently([...this.received.values()], WRITES_AT_ONCE, (one) => copies.adopt(one));
    this.held.clear();
    this.received.clear();
  }

  /** Call it when the owner has the references. Never rejects, because the caller would start the work again. */
  async markStarted(): Promise<void> {
    await this.committed?.markStarted().catch(() => undefined);
  }
}

/** Returns a store for files whose task is not known yet. The task that gets their references takes them over. */
export function withoutOwnerYet(artifacts: ArtifactStore): Copies {
  return new Copies(artifacts, 'given');
}
