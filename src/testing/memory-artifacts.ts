import { CadreError } from '../core/errors/failures';
import type { ArtifactReference } from '../core/values/stored';
import { referenceOf } from '../storage/artifact-path';
import type { ArtifactStore } from '../storage/artifact-store';

/** An artifact store in memory. Journals use it as they use a bucket. It keeps and returns copies of all bytes. */
export class MemoryArtifacts implements ArtifactStore {
  readonly contents = new Map<string, Uint8Array>();

  async put(content: Uint8Array): Promise<ArtifactReference> {
    const copy = copyBytes(content);
    const reference = await referenceOf(copy);
    this.contents.set(reference.artifact, copy);
    return reference;
  }

  async get({ artifact }: ArtifactReference): Promise<Uint8Array> {
    const content = this.contents.get(artifact);
    if (content === undefined) throw new CadreError('ArtifactMissing', `No artifact ${artifact} in memory`);
    return copyBytes(content);
  }

  async record(name: string, content: Uint8Array): Promise<Uint8Array> {
    const first = this.contents.get(name) ?? copyBytes(content);
    this.contents.set(name, first);
    return copyBytes(first);
  }

  async recall(name: string): Promise<Uint8Array | undefined> {
    const content = this.contents.get(name);
    return content && copyBytes(content);
  }
}

/** A Buffer stays a Buffer. Its own `slice` would share the memory. */
function copyBytes(bytes: Uint8Array): Uint8Array {
  return Uint8Array.prototype.slice.call(bytes);
}
