/** Replies of the models. They depend only on the request, so a repeated call gets the same reply and is counted. */
import type { ScriptedCall, ScriptedReply, ScriptedRequest } from 'cadre/testing';

/** Names of the tools that an agent calls in each answer. After the last list, it answers. */
type Plan = readonly (readonly string[])[];

const COMPLAINT: Plan = [['booking', 'bill'], ['note'], ['refund']];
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
  if (agent === 'greeter') return [['note']];
  if (agent === 'manager') return [['booking'], ['bill'], ['book', 'clerk']];
  if (guest.endsWith('chats')) return [];
  if (agent === 'concierge' && guest.includes('handed')) return [['booking'], ['transfer_to_clerk']];
  return COMPLAINT;
}

function inputOf(tool: string, guest: string): unknown {
  if (tool === 'transfer_to_clerk') return { input: `guest:${guest}` };
  return tool === 'clerk' ? { input: `guest:${guest}-delegate-asks` } : { guest };
}

export function reply(request: ScriptedRequest): ScriptedReply {
  const position = positionOf(request);
  const { agent, guest, answer } = position;
  const text = request.messages.map((message) => message.text).join('\n');
  if (agent === 'summary')
    return { kind: 'answer', text: text.includes('Digest 1') ? 'Digest 2' : 'Digest 1', usage: USAGE };
  // The conversation with the guest `…-overflow-N-…` is too long until it has been summarised N times.
  const summaries = /overflow-(\d)/.exec(guest)?.[1];
  if (summaries !== undefined && !text.includes(`Digest ${summaries}`))
    return { kind: 'error', status: 400, message: 'prompt is too long: 200001 tokens > 200000 maximum' };
  const common = {
    kind: 'answer',
    usage: USAGE,
    ...(request.format === 'anthropic' ? { reasoning: `Thought ${answer} about ${guest}` } : {}),
  } as const;
  const names = planOf(position)[answer - 1];
  if (names !== undefined) {
    const toolCalls = names.map((name, index) => ({
      id: `call_${agent}_${guest}_${answer}_${index}`,
      name,
      input: inputOf(name, guest),
    }));
    return { ...common, text: `Step ${answer}. `, toolCalls };
  }
  return agent === 'auditor'
    ? { ...common, output: { guest } }
    : { ...common, text: `${agent} served ${guest}` };
}

/** Like {@link reply}, but a call for the guest `…-model-hangs` never gets its last answer. */
export function replyInOutage(request: ScriptedRequest): ScriptedReply {
  const position = positionOf(request);
  const isLast = position.answer > planOf(position).length;
  return isLast && position.guest.endsWith('model-hangs') ? { kind: 'hang' } : reply(request);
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
