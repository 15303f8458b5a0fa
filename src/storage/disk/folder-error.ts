import { codeOf } from '../../core/errors/error-code';
import { CadreError } from '../../core/errors/failures';
import { accessDenied } from '../../core/errors/store-outage';

/** Returns the error of an artifact store in `folder`, for an error of the file system. */
export function folderError(folder: string, cause: unknown): CadreError {
  const message = `The folder ${folder} cannot be used`;
  if (codeOf(cause) !== 'EACCES') return new CadreError('ArtifactsUnavailable', message, { cause });
  const fix = 'Let the user of the process read and write the folder, then try again';
  return accessDenied('ArtifactsUnavailable', `${message}: ${(cause as Error).message}. ${fix}`, cause);
}
