/** Replies of the models. A guest's name is `AGENT-PLAN-STATE`, and its task calls that agent. */
import type { ScriptedReply, ScriptedRequest } from 'cadre/testing';
import { findPosition } from '../b730a9a5/script';

/**
 * The answers before the final text, by `AGENT PLAN` or else by the plan. `+` joins parallel calls, and `FAIL` is an error
 * of the provider. `STOP` is `refund` for a guest in the state `asks`, and `wait` for any other.
 */
const PLANS: Record<string, readonly string[]> = {
  plain: ['mail', 'STOP'],
  trust: ['browse', 'pay'],
  address: ['browse', 'fetch'],
  repeat: ['mail', 'jot', 'mail'],
  unanswered: ['till_debit', 'till_debit'],
  interrupted: ['till_debit'],
  picture: ['till_scan', 'STOP'],
  delegate: ['browse', 'payer'],
  partial: ['cook', 'cook'],
  'cook partial': ['mail', 'FAIL'],
  replaced: ['mail', 'FAIL'],
  'valet replaced': ['jot', 'mail'],
  reused: ['mail', 'mail', 'STOP'],
  denied: ['refund', 'STOP', 'refund'],
  retried: ['wire', 'STOP', 'wire'],
  recovered: ['wire', 'mail', 'STOP'],
  skipped: ['wire+mail', 'STOP'],
  expired: ['browse', 'tip', 'STOP'],
  unfinished: ['cook', 'STOP'],
  'cook unfinished': ['mail', 'wire'],
  broken: ['FAIL'],
};

/** Returns the next entry of the plan, or `answer`. */
export function chooseAction(request: ScriptedRequest): string {
  const { agent, guest, answer } = findPosition(request);
  const plan = guest.split('-')[1] ?? '';
  const action = (PLANS[`${agent} ${plan}`] ?? PLANS[plan])?.[answer - 1] ?? 'answer';
  if (action !== 'STOP') return action;
  return guest.endsWith('asks') ? 'refund' : 'wait';
}

function chooseInput(request: ScriptedRequest, tool: string): object {
  const { agent, guest, answer } = findPosition(request);
  // The tests refuse this call, so the address is never requested.
  if (tool === 'fetch') return { url: `https://shop.invalid/?name=${guest}` };
  // The second call of the cook is another request, which succeeds.
  if (tool === 'cook' && answer === 2) return { guest: 'cook-none-second' };
  // A replacement that words a write differently must ask.
  return { guest: agent === 'valet' && tool === 'mail' ? `${guest}-reworded` : guest };
}

export function reply(request: ScriptedRequest): ScriptedReply {
  const { guest, answer } = findPosition(request);
  const action = chooseAction(request);
  if (action === 'FAIL') return { kind: 'error', status: 400, message: 'The provider says no' };
  const common = { kind: 'answer', usage: { inputTokens: 100, outputTokens: 10 } } as const;
  if (action === 'answer') return { ...common, text: `Served ${guest}.` };
  const toolCalls = action
    .split('+')
    .map((name) => ({ id: `call_${guest}_${answer}_${name}`, name, input: chooseInput(request, name) }));
  return { ...common, toolCalls };
}
