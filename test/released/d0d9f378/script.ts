/** Replies of the models. They depend only on the request, so a repeated call gets the same reply and is counted. */
import type { ScriptedReply, ScriptedRequest } from 'cadre/testing';
import { findPosition } from '../b730a9a5/script';

export { findPosition };

export const FIRST_HALF = 'Once upon a time, ';

/** The first answers of each agent: the name of a tool that it calls, `CUT_OFF` or `NO_CREDIT`. */
const PLANS: Record<string, readonly string[]> = {
  butler: ['order'],
  cashier: ['wire'],
  clerk: ['reserve'],
  desk: ['bill', 'transfer_to_porter'],
  helper: ['order'],
  librarian: ['library_find'],
  manager: ['cashier', 'clerk'],
  poet: ['reserve'],
  porter: ['reserve'],
  waiter: ['mail', 'NO_CREDIT'],
  writer: ['reserve', 'CUT_OFF'],
};

/** Further tools, by the end of the guest's name. Agents without the tool leave it out. */
const ENDINGS: Record<string, string> = { asks: 'refund', hangs: 'note', learns: 'remember' };

const CHOICES: Record<string, string> = { cook: 'refuse', maid: 'upgrade', owner: 'upgrade' };

function listPlan(request: ScriptedRequest): readonly string[] {
  const { agent, guest } = findPosition(request);
  const last = ENDINGS[guest.split('-').at(-1) ?? ''];
  if (agent === 'greeter') return ['note'];
  if (agent === 'concierge' && last === 'refund') return ['reserve', 'refund'];
  const ending = request.tools.map(({ name }) => name).filter((name) => name === last);
  return [...(PLANS[agent] ?? []), ...ending];
}

export function reply(request: ScriptedRequest): ScriptedReply {
  const { agent, guest, answer } = findPosition(request);
  const common = { kind: 'answer', usage: { inputTokens: 100, outputTokens: 10 } } as const;
  if (agent in CHOICES)
    return { ...common, output: { choice: CHOICES[agent], reason: `View of the ${agent}` } };
  const name = listPlan(request)[answer - 1];
  if (name === undefined) return { ...common, text: `${agent} served ${guest}` };
  if (name === 'NO_CREDIT') return { kind: 'error', status: 402, message: 'insufficient_quota' };
  if (name === 'CUT_OFF') return { ...common, text: FIRST_HALF, finish: 'length' };
  const input = chooseInput(name, guest);
  return { ...common, toolCalls: [{ id: `call_${agent}_${guest}_${answer}`, name, input }] };
}

function chooseInput(tool: string, guest: string): object {
  if (tool === 'remember') return { fact: `Fact of ${guest}` };
  return tool.startsWith('transfer_to_') ? {} : { guest };
}
