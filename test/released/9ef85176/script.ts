/** Replies of the models. They depend only on the request, so a repeated call gets the same reply and is counted. */
import type { ScriptedCall, ScriptedReply, ScriptedRequest } from 'cadre/testing';

/** Names of the tools that an agent calls in each answer. After the last list, it answers. */
type Plan = readonly (readonly string[])[];

const USAGE = { inputTokens: 100, outputTokens: 10 };

interface Position {
  /** `summary` for a call that summarises a thread. */
  readonly agent: string;
  readonly guest: string;
  /** Number of the requested answer since the guest's message, starting at 1. */
  readonly answer: number;
}

function positionOf({ system, messages }: ScriptedRequest): Position {
  const at = messages.findLastIndex(({ role, text }) => role === 'user' && text.includes('guest:'));
  return {
    agent: /You are the (\w+)/.exec(system)?.[1] ?? 'summary',
    guest: [...(messages[at]?.text ?? '').matchAll(/guest:([a-z0-9-]+)/g)].at(-1)?.[1] ?? '',
    answer: messages.slice(at).filter(({ role }) => role === 'assistant').length + 1,
  };
}

function planOf({ agent, guest }: Position): Plan {
  const refund = guest.endsWith('asks') ? [['refund']] : [];
  if (agent === 'greeter') return [['note']];
  if (agent === 'clerk') return [['bill', 'book'], ['reserve'], ...refund];
  if (agent === 'editor') return [['write_file'], ...refund, ['read_file']];
  if (guest.includes('learns')) return [['remember', 'write_file'], ...refund];
  if (guest.endsWith('reserves')) return [['reserve', 'write_file']];
  return guest.endsWith('lists') ? [['list_files']] : [];
}

function inputOf(tool: string, guest: string): unknown {
  if (tool === 'remember') return { fact: `Fact of ${guest}` };
  if (tool === 'write_file') return { path: `${guest}.txt`, content: `Wish of ${guest}\n` };
  if (tool === 'read_file') return { path: `${guest}.txt` };
  return tool === 'list_files' ? {} : { guest };
}

export function reply(request: ScriptedRequest): ScriptedReply {
  const position = positionOf(request);
  const { agent, guest, answer } = position;
  if (agent === 'summary') return { kind: 'answer', text: 'Digest', usage: USAGE };
  // The conversation with the guest `…-overflows` is too long until it has been summarised.
  if (guest.endsWith('overflows') && !request.messages.some(({ text }) => text.includes('Digest')))
    return { kind: 'error', status: 400, message: 'prompt is too long: 200001 tokens > 200000 maximum' };
  const common = {
    kind: 'answer',
    usage: USAGE,
    ...(agent === 'clerk' ? { reasoning: `Thought ${answer} about ${guest}` } : {}),
  } as const;
  const toolCalls = planOf(position)[answer - 1]?.map((name, index) => ({
    id: `call_${agent}_${guest}_${answer}_${index}`,
    name,
    input: inputOf(name, guest),
  }));
  return toolCalls === undefined ? { ...common, text: `${agent} served ${guest}` } : { ...common, toolCalls };
}

/** Returns the requests that the provider charges for, with a `name` such as `clerk 4`. */
export function paidCalls(
  calls: readonly ScriptedCall[],
): (Position & { readonly name: string; readonly request: ScriptedRequest })[] {
  return calls
    .filter((call) => typeof call.reply !== 'object' || call.reply.kind !== 'error')
    .map(({ request }) => {
      const position = positionOf(request);
      return { ...position, name: `${position.agent} ${position.answer}`, request };
    });
}
