/** Replies of the models. A model gives the first planned answer that is not in its request. */
import type { ScriptedReply, ScriptedRequest } from 'cadre/testing';
import { findPosition } from '../b730a9a5/script';

export const SUMMARY = 'Digest of the stay';

/** The answers that are only text, and that Cadre sends back. */
const TEXTS: Record<string, string> = {
  DROP: '<tool_call>{"name": "mail", "arguments": {"guest": "dropped"}}</tool_call>',
  MUMBLE: 'The books look fine to me',
};

/**
 * The answers before the last call, by agent or else by the first word of the guest's name.
 * `+` joins parallel calls, and `FAIL` is an error of the provider.
 */
const PLANS: Record<string, readonly string[]> = {
  arbiter: ['mail'],
  auditor: ['mail', 'MUMBLE'],
  desk: ['jot', 'transfer_to_valet'],
  host: ['cook', 'cook'],
  librarian: ['camera_photograph'],
  manager: ['jot', 'remember', 'scout', 'porter'],
  porter: ['jot', 'remember'],
  reader: ['postNote'],
  valet: ['jot'],

  burnt: ['mail', 'FAIL'],
  chat: ['mail'],
  dropped: ['DROP', 'mail'],
  failed: ['reserve'],
  learns: ['remember'],
  parallel: ['mail+upgrade+refund'],
  refused: ['upgrade'],
  rejected: ['wire'],
  relayed: ['pay'],
  repeated: ['mail', 'mail'],
  tainted: ['browse', 'pay'],
  thrown: ['wire'],
};

/** The last call, by the end of the guest's name. Agents without the tool leave it out. */
const ENDINGS: Record<string, string> = { asks: 'refund', hangs: 'charge' };

function listPlan(request: ScriptedRequest): readonly string[] {
  const { agent, guest } = findPosition(request);
  if (guest === 'parallel-hangs') return ['mail+charge+refund'];
  if (guest === 'relayed-hangs') return ['mail', 'charge'];
  const words = guest.split('-');
  const ending = request.tools.map(({ name }) => name).filter((name) => name === ENDINGS[words.at(-1) ?? '']);
  return [...(PLANS[agent] ?? PLANS[words[0] ?? ''] ?? []), ...ending];
}

function formatCallId(request: ScriptedRequest, index: number): string {
  const { agent, guest } = findPosition(request);
  return `call_${agent}_${guest}_${index}_`;
}

/** Returns the index of the next answer in the plan, or -1 at its end. */
function findNext(request: ScriptedRequest): number {
  const body = JSON.stringify(request.body);
  return listPlan(request).findIndex((action, index) =>
    action in TEXTS
      ? !request.messages.some(({ text }) => text === TEXTS[action])
      : !body.includes(formatCallId(request, index)),
  );
}

/** Returns the next entry of the plan, `OVERFLOW`, `summary` or `answer`. */
export function chooseAction(request: ScriptedRequest): string {
  const { agent, guest } = findPosition(request);
  if (agent === '') return 'summary';
  if (guest.endsWith('overflows') && !JSON.stringify(request.body).includes(SUMMARY)) return 'OVERFLOW';
  return listPlan(request)[findNext(request)] ?? 'answer';
}

function chooseInput(request: ScriptedRequest, tool: string): object {
  const { agent, guest } = findPosition(request);
  if (tool === 'remember') return { fact: `Fact of the ${agent} about ${guest}` };
  if (tool === 'postNote') return { text: 'Take the stairs' };
  if (tool.startsWith('transfer_to_')) return {};
  return { guest: tool === 'cook' && findNext(request) === 0 ? `burnt-${guest}-first` : guest };
}

function chooseAnswer(request: ScriptedRequest): { output: object } | { text: string } {
  const { agent, guest } = findPosition(request);
  if (agent === 'arbiter') return { output: { choice: 'admit', reason: 'A room is free' } };
  if (agent === 'auditor') return { output: { isCorrect: true } };
  return { text: `${agent} served ${guest}.` };
}

export function reply(request: ScriptedRequest): ScriptedReply {
  const action = chooseAction(request);
  const common = { kind: 'answer', usage: { inputTokens: 100, outputTokens: 10 } } as const;
  if (action === 'FAIL') return { kind: 'error', status: 400, message: 'The provider says no' };
  if (action === 'OVERFLOW')
    return { kind: 'error', status: 400, message: 'prompt is too long: 200001 tokens > 200000 maximum' };
  if (action === 'summary') return { ...common, text: SUMMARY };
  if (action === 'answer') return { ...common, ...chooseAnswer(request) };
  const text = TEXTS[action];
  if (text !== undefined) return { ...common, text };
  const id = formatCallId(request, findNext(request));
  const toolCalls = action
    .split('+')
    .map((name) => ({ id: id + name, name, input: chooseInput(request, name) }));
  return { ...common, toolCalls };
}
