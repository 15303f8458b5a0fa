import type { Client, WorkflowExecutionDescription } from '@temporalio/client';
import { inputInvalid } from '../../../core/errors/failures';
import type { ArtifactStore } from '../../../storage/artifact-store';

export interface ThreadClient {
  readonly temporal: Client;
  readonly cadre: string;
  readonly artifacts: ArtifactStore;
}

const ID_MAXIMUM_LENGTH = 1000;

export function validId(what: string, id: unknown): string {
  if (typeof id === 'string' && id !== '' && id.length <= ID_MAXIMUM_LENGTH) return id;
  throw inputInvalid(what, `a text of 1 to ${ID_MAXIMUM_LENGTH} characters`, id);
}

/** A run may continue as new while the server describes it. */
export function isRunning({ status }: WorkflowExecutionDescription): boolean {
  return status.name === 'RUNNING' || status.name === 'CONTINUED_AS_NEW';
}

export function checkLimit(limit: number): void {
  if (limit !== Infinity && !(Number.isInteger(limit) && limit > 0))
    throw inputInvalid('`limit`', 'a whole number from 1', limit);
}
