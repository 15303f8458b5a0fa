/** Sends messages faster than one agent can handle them. */
import type { Remember } from '../../../src/core/crdt/replicas/replica-messages';
import { type AgentReplicas, rememberOf } from '../../support/agent-replicas';

export const CLIENTS = 8;
/** Maximum number of concurrent messages per client. */
const AT_ONCE = 10;

/** Returns `count` messages, each from another task. */
export function messages(count: number): Remember[] {
  return Array.from({ length: count }, (_none, index) =>
    rememberOf(`task ${index}`, [
      { type: 'gCounter', name: 'sources', by: 1 },
      { type: 'gSet', name: 'tasks', add: index },
    ]),
  );
}

/**
 * Sends `senders` times `count` messages to `member` from one client. Each sender waits for one message
 * before it sends the next, and adds `[sender, index]` to the log "sent".
 */
export async function sendInOrder(
  { replicas }: Pick<AgentReplicas, 'replicas'>,
  member: string,
  { senders, count }: { senders: number; count: number },
): Promise<void> {
  const send = async (sender: number): Promise<void> => {
    for (let index = 0; index < count; index += 1) {
      const append = [sender, index];
      await replicas.remember(
        member,
        rememberOf(`task ${append.join(' ')}`, [{ type: 'appendLog', name: 'sent', append }]),
      );
    }
  };
  await Promise.all(Array.from({ length: senders }, (_none, sender) => send(sender)));
}

/**
 * Sends all messages to `ada` at the same time, from many clients. Resolves to the errors of rejected
 * messages, by message.
 */
export async function flood(cadre: AgentReplicas, all: readonly Remember[]): Promise<Map<Remember, string>> {
  const refused = new Map<Remember, string>();
  const waiting = [...all];
  const clients = await Promise.all(Array.from({ length: CLIENTS }, () => cadre.anotherClient()));
  const sender = async ({ replicas }: (typeof clients)[number]): Promise<void> => {
    for (let message = waiting.shift(); message !== undefined; message = waiting.shift()) {
      const told = message;
      await replicas.remember('ada', told).catch((error: unknown) => {
        refused.set(told, reasonOf(error));
      });
    }
  };
  await Promise.all(clients.flatMap((client) => Array.from({ length: AT_ONCE }, () => sender(client))));
  await Promise.all(clients.map(({ close }) => close()));
  return refused;
}

/** Returns the server's own message, which the SDK wraps in its errors. */
function reasonOf(error: unknown): string {
  return error instanceof Error && error.cause instanceof Error ? error.cause.message : String(error);
}

/** Returns the value of each counter that `name` knows, and the size of each collection. */
export async function knownTo(cadre: AgentReplicas, name: string): Promise<Record<string, unknown>> {
  const { crdts } = await cadre.client.knowledge.read(name);
  return Object.fromEntries(
    crdts.map((one) => [one.name, one.type === 'gCounter' ? one.value : one.entries.length]),
  );
}
