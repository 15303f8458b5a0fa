import { z } from 'zod';
import { CadreError } from '../../core/errors/failures';
import { DEFAULT_FILE_TYPES, FILE_MAXIMUM_BYTES, type StoredFile } from '../../core/values/stored-file';
import { shownJson } from '../../core/values/json';
import { refuseUnknownOptions } from '../../core/errors/ignored-options';

export interface FileOptions {
  /** Accepted media types, without wildcards. Default: PNG, JPEG, GIF, WebP and PDF. */
  readonly accept?: readonly string[];
}

const NOT_A_FILE = 'Expected a file: pass a File or Blob to the client, or a path on the command line';

/**
 * Returns the Zod schema of a file of up to 20 MiB. Clients pass a `File` or `Blob`. Tasks and agents get a
 * {@link StoredFile}, and a model agent sends its content to the model. Throws ConfigInvalid.
 *
 * @example
 * const reader = modelAgent({ name: 'reader', description, instructions, input: z.object({ scan: file() }) });
 */
export function file(options: FileOptions = {}): z.ZodType<StoredFile, StoredFile | Blob> {
  refuseUnknownOptions('file', options, { accept: true });
  const { accept = DEFAULT_FILE_TYPES } = options;
  if (!Array.isArray(accept) || accept.length === 0 || !accept.every(isMediaType)) {
    const message = `Expected \`accept\` of file() to be a list of media types such as ["image/png"], got ${shownJson(accept)}`;
    throw new CadreError('ConfigInvalid', message);
  }
  return z.object(
    {
      type: z.literal('file', NOT_A_FILE),
      name: z.string(),
      mediaType: z.enum(accept, {
        error: ({ input }) => `Expected one of ${accept.join(', ')}, got ${shownJson(input)}`,
      }),
      artifact: z.string().regex(/^sha256:[0-9a-f]{64}$/),
      bytes: z.number().min(1, 'The file is empty').max(FILE_MAXIMUM_BYTES),
    },
    NOT_A_FILE,
  );
}

function isMediaType(value: unknown): boolean {
  return typeof value === 'string' && /^[a-z]+\/[a-z0-9.+-]+$/.test(value);
}
