import { createHash } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { sep } from 'node:path';
import { CODE } from '../../../util/package-folders';

/**
 * Returns a hash of the default model and of the project's modules in `require.cache`. The cache has TypeScript and
 * CommonJS files, but no native ES modules.
 */
export function sourceHash(): string {
  const cadre = CODE + sep;
  const files = Object.keys(require.cache).filter(
    (file) => !file.startsWith(cadre) && !file.split(sep).includes('node_modules') && existsSync(file),
  );
  const hash = createHash('sha256').update(process.env['CADRE_MODEL'] ?? '');
  for (const file of files.sort()) hash.update(readFileSync(file)).update('\0');
  return hash.digest('hex').slice(0, 8);
}
