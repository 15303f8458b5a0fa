import { join } from 'node:path';
import { cacheFolder } from '../../../../storage/folders';

/**
 * Returns the folder of the document index, which all workers of this machine share: `documents` in the cache
 * folder.
 */
export function indexFolder(): string {
  return join(cacheFolder(), 'documents');
}
