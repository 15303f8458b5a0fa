import type { FailureInfo, FailureType } from '../../../core/failures';

const SETUP_FAILURES: readonly FailureType[] = [
  'ConfigInvalid',
  'ModelKeyMissing',
  'ModelUnknown',
  'PriceUnknown',
  'ToolsChanged',
];

/** Refusals of a key, an account or a model's name. Some providers send these with the status 400. */
const REFUSED_SETUP = /^\S+ answered (40[1-4]|429)\b|api.key|credit balance|billing/i;

/** Returns true if the setup caused a row's failure, so that any other row would fail alike. */
export function isBatchFault({ type, message }: FailureInfo): boolean {
  return type === 'ModelRefused' ? REFUSED_SETUP.test(message) : SETUP_FAILURES.some((one) => one === type);
}
