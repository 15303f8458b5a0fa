import type { FailureInfo, FailureType } from '../../../core/errors/failures';
import { isAccountTrouble } from '../../../core/errors/outcome';

const SETUP_FAILURES: readonly FailureType[] = [
  'ConfigInvalid',
  'ModelKeyMissing',
  'ModelUnknown',
  'PriceUnknown',
  'ToolsChanged',
];

/** Returns true if the setup caused a row's failure, so that any other row would fail alike. */
export function isBatchFault(failure: FailureInfo): boolean {
  return isAccountTrouble(failure) || SETUP_FAILURES.some((type) => type === failure.type);
}
