import { TemporalFailure, ensureApplicationFailure } from '@temporalio/common';
import { ContinueAsNew } from '@temporalio/workflow';
import { isConfiguredFailure } from './sdk-activator';

/** Returns the failure with which `error` ends the workflow, or undefined if it does not end it. */
export function failureOf(error: unknown): unknown {
  if (error instanceof TemporalFailure) return error;
  if (error instanceof ContinueAsNew) return undefined;
  return isConfiguredFailure(error) ? ensureApplicationFailure(error) : undefined;
}
