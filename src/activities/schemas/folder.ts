import { z } from 'zod';
import type { StoredFolder } from '../../core/values/stored-folder';
import type { LocalFolder } from '../../storage/folder/store-folder';

const NOT_A_FOLDER = 'Expected a folder: pass localFolder(path) to the client, or a path on the command line';

/**
 * Returns the Zod schema of a folder of up to 50,000 entries and 256 MiB. Clients pass `localFolder(path)`. Tasks and
 * agents get a {@link StoredFolder}, which is a small reference to an immutable version.
 *
 * @example
 * const coder = modelAgent({ ...rest, input: z.object({ repo: folder() }), workspace: ({ repo }) => repo });
 */
export function folder(): z.ZodType<StoredFolder, StoredFolder | LocalFolder> {
  return z.object(
    {
      type: z.literal('folder', NOT_A_FOLDER),
      artifact: z.string().regex(/^sha256:[0-9a-f]{64}$/),
      bytes: z.number(),
      files: z.number(),
    },
    NOT_A_FOLDER,
  );
}
