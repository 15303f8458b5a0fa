import { codeOf } from '../core/errors/error-code';
import { CadreError } from '../core/errors/failures';
import { formatInstall } from './peer-version';

/** Handles a missing optional package. Bundlers accept one only if `catch` follows its `import()` directly. */
export function notInstalled(library: string, name: string): (cause: unknown) => never {
  return (cause) => {
    if (!codeOf(cause).endsWith('MODULE_NOT_FOUND')) throw cause;
    throw new CadreError(
      'InputInvalid',
      `${name} requires the package ${library}: ${formatInstall(library)}`,
      {
        cause,
      },
    );
  };
}
