import { CadreError } from '../core/errors/failures';
import type { ArtifactReference } from '../core/values/stored';
import { referenceOf } from '../storage/artifact-path';
import type { ArtifactStore } from '../storage/artifact-store';

/** An artifact store in memory. Journals use it as they use a bucket. */
export class MemoryArtifacts implements ArtifactStore {
  readonly contents = new Map<string, Uint8Array>();

  async put(content: Uint8Array): Promise<ArtifactReference> {
    const reference = await referenceOf(content);
    this.contents.set(reference.artifact, content);
    return reference;
  }

  async get({ artifact }: ArtifactReference): Promise<Uint8Array> {
    const content = this.contents.get(artifact);
    if (content === undefined) throw new CadreError('ArtifactMissing', `No artifact ${artifact} in memory`);
    return content;
  }

  async record(name: string, content: Uint8Array): Promise<Uint8Array> {
    const first = this.contents.get(name) ?? content;
    this.contents.set(name, first);
    return first;
  }

  async recall(name: string): Promise<Uint8Array | undefined> {
    return this.contents.get(name);
  }
}
