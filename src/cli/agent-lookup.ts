import { CadreError, isCadreError } from '../core/errors/failures';
import { plain } from '../format/agent';
import type { Session } from '../cli-kit/session';

/**
 * Returns the result of `read` for the agent `name`. Returns undefined if the agent is configured but has no
 * replica yet. Throws AgentNotFound with a list of all names for an unknown agent, and the other errors of
 * `read`.
 */
export async function readIfKnown<Value>(
  name: string,
  session: Session,
  read: () => Promise<Value>,
): Promise<Value | undefined> {
  try {
    return await read();
  } catch (error) {
    if (!isCadreError(error) || error.type !== 'AgentNotFound') throw error;
    if (session.config.agents.some((agent) => agent.name === name)) return undefined;
    throw await unknownAgent(name, session);
  }
}

/** Returns the message for a configured agent without a replica. */
export function noReplicaText(name: string): string {
  return `${name} has no replica: no task has sent it decisions or knowledge yet, or it has left. Tasks do this when they end.`;
}

async function unknownAgent(name: string, { client, config }: Session): Promise<CadreError> {
  const told = await client.agents.list();
  const names = [...new Set([...config.agents.map((one) => one.name), ...told.map(({ agent }) => agent)])];
  const there = names.length === 0 ? 'none' : names.sort().map(plain).join(', ');
  return new CadreError(
    'AgentNotFound',
    `There is no agent "${name}": it has no replica and is not in this configuration. Known agents: ${there}`,
  );
}
