import { TemporalFailure, ensureApplicationFailure } from '@temporalio/common';
import { ContinueAsNew } from '@temporalio/workflow';
import { maybeGetActivator } from './sdk-activator';

/** Returns the failure with which `error` ends the workflow, or undefined if it does not end it. */
export function failureOf(error: unknown): unknown {
  if (error instanceof TemporalFailure) return error;
  if (error instanceof ContinueAsNew) return undefined;
  const sdk = maybeGetActivator() as unknown as FailureOptions | undefined;
  return sdk?.isConfiguredFailureException(error) ? ensureApplicationFailure(error) : undefined;
}

/**
 * The SDK's internal check of `failureExceptionTypes` and `workflowFailureErrorTypes`. SDK 1.24 exports no
 * public one.
 */
interface FailureOptions {
  isConfiguredFailureException(error: unknown): boolean;
}
