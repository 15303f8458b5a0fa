import { cp } from 'node:fs/promises';
import { join, relative, sep } from 'node:path';
import { CadreError } from '../../../core/failures';

/** Copies `paths` from `project` to the same place in the function's `folder`. Throws ConfigInvalid. */
export async function includeFiles(paths: readonly string[], project: string, folder: string): Promise<void> {
  for (const path of paths) {
    const name = relative(project, path);
    if (name.split(sep)[0] === '..')
      throw new CadreError('ConfigInvalid', `Expected --include to be a path in ${project}, got ${path}`);
    try {
      await cp(path, join(folder, name), {
        recursive: true,
        dereference: true,
        force: false,
        errorOnExist: true,
      });
    } catch (cause) {
      throw new CadreError('ConfigInvalid', `Cannot copy --include ${path}: ${(cause as Error).message}`, {
        cause,
      });
    }
  }
}
