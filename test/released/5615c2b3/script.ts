/** Replies of the models. A model makes the first planned call whose id is not in its request. */
import type { ScriptedReply, ScriptedRequest } from 'cadre/testing';
import { findPosition } from '../b730a9a5/script';
import { joinMessages } from '../bc352c14/script';

export const SUMMARY = 'Digest of the stay';

/** The tools and delegates that each agent calls. `FAIL` is an error of its provider. */
const PLANS: Record<string, readonly string[]> = {
  butler: ['reserve'],
  clerk: ['reserve'],
  concierge: ['mail'],
  cook: ['reserve', 'FAIL'],
  desk: ['jot', 'transfer_to_valet'],
  manager: ['jot', 'remember', 'scout', 'porter'],
  porter: ['jot', 'remember'],
  valet: ['jot'],
  waiter: ['reserve', 'FAIL'],
};

/** The last call, by the end of the guest's name. Agents without the tool leave it out. */
const ENDINGS: Record<string, string> = { asks: 'refund', hangs: 'charge' };

function formatCallId(request: ScriptedRequest, name: string): string {
  const { agent, guest } = findPosition(request);
  return `call_${agent}_${guest}_${name}`;
}

/** Returns the name of the next tool or delegate, `FAIL`, `OVERFLOW`, `summary` or `answer`. */
export function chooseAction(request: ScriptedRequest): string {
  const { agent, guest } = findPosition(request);
  if (agent === '') return 'summary';
  if (guest.endsWith('overflows') && !joinMessages(request).includes(SUMMARY)) return 'OVERFLOW';
  const last = ENDINGS[guest.split('-').at(-1) ?? ''];
  const ending = request.tools.map(({ name }) => name).filter((name) => name === last);
  const body = JSON.stringify(request.body);
  const planned = [...(PLANS[agent] ?? []), ...ending];
  return planned.find((name) => !body.includes(formatCallId(request, name))) ?? 'answer';
}

export function reply(request: ScriptedRequest): ScriptedReply {
  const { agent, guest } = findPosition(request);
  const name = chooseAction(request);
  if (name === 'FAIL') return { kind: 'error', status: 400, message: 'The provider says no' };
  if (name === 'OVERFLOW')
    return { kind: 'error', status: 400, message: 'prompt is too long: 200001 tokens > 200000 maximum' };
  const common = { kind: 'answer', usage: { inputTokens: 100, outputTokens: 10 } } as const;
  if (name === 'summary') return { ...common, text: SUMMARY };
  if (name === 'answer') return { ...common, text: `${agent} served ${guest}.` };
  const input = name === 'remember' ? { fact: `Fact of the ${agent}` } : { guest };
  const id = formatCallId(request, name);
  return { ...common, toolCalls: [{ id, name, input: name.startsWith('transfer_to_') ? {} : input }] };
}
