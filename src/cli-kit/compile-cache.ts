import { enableCompileCache } from 'node:module';
import { join } from 'node:path';
import { cacheFolder } from '../storage/folders';

/**
 * Caches the compiled code of all modules that are loaded from now on, for a faster next start. Does nothing
 * if the cache folder cannot be used. `NODE_DISABLE_COMPILE_CACHE=1` turns it off.
 */
export function keepCompiled(): void {
  enableCompileCache(join(cacheFolder(), 'compiled'));
}
