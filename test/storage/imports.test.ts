import { CadreError } from '../../src/core/errors/failures';
import { accessDenied } from '../../src/core/errors/store-outage';
import type { ArtifactStore } from '../../src/storage/artifact-store';
import { Imports } from '../../src/storage/thread/imports';

function discardWith(refusal: Error): Promise<void> {
  const store = { removeRecord: () => Promise.reject(refusal) } as unknown as ArtifactStore;
  return new Imports(store, 'key').discard('id');
}

test('an import needs no right to delete its staged record', async () => {
  await expect(discardWith(accessDenied('ArtifactsUnavailable', 'Denied'))).resolves.toBeUndefined();
});

test('an import reports an outage while it deletes its staged record', async () => {
  await expect(discardWith(new CadreError('ArtifactsUnavailable', 'Down'))).rejects.toThrow('Down');
});
