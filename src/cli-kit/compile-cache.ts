import * as nodeModule from 'node:module';
import { join } from 'node:path';
import { cacheFolder } from '../storage/folders';

/** Available since Node 22.1. */
type EnableCompileCache = (folder: string) => unknown;

/**
 * Caches the compiled code of all modules that are loaded from now on, for a faster next start. Does nothing
 * on Node 20, or if the cache folder cannot be used. `NODE_DISABLE_COMPILE_CACHE=1` turns it off.
 */
export function keepCompiled(): void {
  const { enableCompileCache } = nodeModule as { enableCompileCache?: EnableCompileCache };
  enableCompileCache?.(join(cacheFolder(), 'compiled'));
}
