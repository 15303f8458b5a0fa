import { asyncLocalStorage } from '@temporalio/activity';
import type { SourceField } from '../core/source/error-source';
import { findSource } from './find-source';

/**
 * Logs an exception of the user's code that ends no activity, so that the SDK does not log it. Returns its source.
 */
export function logThrown(message: string, error: unknown, attributes: object = {}): SourceField {
  const found = findSource(error);
  if (found.source !== undefined)
    asyncLocalStorage.getStore()?.log.warn(message, { ...attributes, error, ...found });
  return found;
}
