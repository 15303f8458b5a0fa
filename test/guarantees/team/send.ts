import { type AgentContext, ApplicationFailure, type ToolContext } from 'cadre';
import type { StepInput } from './job';

/** Sends the request `STEP action` to the service. */
export async function send(
  { cell, id }: Pick<StepInput, 'cell' | 'id'>,
  action: string,
  { signal, idempotencyKey, parent, context, tenant }: AgentContext | ToolContext,
): Promise<null> {
  const body = JSON.stringify({ cell, name: `${id} ${action}`, idempotencyKey, parent, context, tenant });
  const response = await fetch(process.env['SERVICE_URL'] ?? '', { method: 'POST', body, signal });
  const reply = await response.text();
  if (reply === 'refuse') throw ApplicationFailure.nonRetryable(`${id} was refused`, 'Refused');
  if (reply === 'fail') throw ApplicationFailure.retryable(`${id} is unavailable`, 'Unavailable');
  return null;
}
