/**
 * Replies of the models. A model makes the first planned call whose result is not in its request. It does not count
 * messages, because a later version may divide the same conversation into other messages.
 */
import type { ScriptedReply, ScriptedRequest } from 'cadre/testing';
import { findPosition } from '../b730a9a5/script';

export const REFUSAL = 'The provider says no';

/** The tools and delegates that each agent calls. `FAIL` is an error of its provider. */
const PLANS: Record<string, readonly string[]> = {
  archivist: ['bill'],
  billing: ['bill', 'transfer_to_desk'],
  butler: ['mail', 'reserve'],
  clerk: ['reserve'],
  concierge: ['mail', 'reserve'],
  cook: ['mail', 'reserve', 'FAIL'],
  greeter: ['note'],
  host: ['archivist'],
  lead: ['idler'],
  manager: ['cook'],
  waiter: ['mail', 'reserve', 'FAIL'],
};

/** The last call, by the end of the guest's name. Agents without the tool leave it out. */
const ENDINGS: Record<string, string> = { asks: 'refund', hangs: 'note' };

export function joinMessages({ messages }: ScriptedRequest): string {
  return messages.map(({ text }) => text).join('\n');
}

/** Returns the name of the next tool or delegate, `FAIL` or `answer`. */
export function chooseAction(request: ScriptedRequest): string {
  const { agent, guest } = findPosition(request);
  const text = joinMessages(request);
  const isDone = (name: string) => text.includes(name === 'cook' ? REFUSAL : `${name} served ${guest}.`);
  if (agent === 'desk') return isDone('bill') ? 'transfer_to_porter' : 'transfer_to_billing';
  if (agent === 'porter' && !isDone('bill')) return 'transfer_to_desk';
  const last = ENDINGS[guest.split('-').at(-1) ?? ''];
  const ending = request.tools.map(({ name }) => name).filter((name) => name === last);
  const next = [...(PLANS[agent] ?? []), ...ending].find((name) => !isDone(name));
  return next ?? (guest.endsWith('fails') ? 'FAIL' : 'answer');
}

export function reply(request: ScriptedRequest): ScriptedReply {
  const { agent, guest } = findPosition(request);
  const name = chooseAction(request);
  if (name === 'FAIL') return { kind: 'error', status: 400, message: REFUSAL };
  const common = { kind: 'answer', usage: { inputTokens: 100, outputTokens: 10 } } as const;
  const text = `${agent} served ${guest}.`;
  if (name === 'answer')
    return agent === 'greeter' ? { ...common, output: { greeting: text } } : { ...common, text };
  // The host calls its delegate twice.
  const isFirst = agent === 'host' && !joinMessages(request).includes(`served ${guest}-first.`);
  const subject = isFirst ? `${guest}-first` : guest;
  const input = name.startsWith('transfer_to_') ? {} : { guest: subject };
  return { ...common, toolCalls: [{ id: `call_${agent}_${name}_${subject}`, name, input }] };
}
