/** Replies of the models. They depend only on the request, so a repeated call gets the same reply and is counted. */
import type { ScriptedReply, ScriptedRequest } from 'cadre/testing';

/** The tools that an agent calls before it answers, one per model call. The key is the end of the guest's name. */
const PLANS: Record<string, readonly string[]> = {
  asks: ['bill', 'reserve', 'refund'],
  hangs: ['bill', 'reserve', 'note'],
  locates: ['bill', 'locate'],
  notes: ['note'],
  rehearsed: ['bill', 'reserve', 'note'],
  starts: ['accountant'],
};

interface Position {
  readonly agent: string;
  readonly guest: string;
  /** Number of the requested answer since the guest's message, starting at 1. */
  readonly answer: number;
}

export function findPosition({ system, messages }: ScriptedRequest): Position {
  const at = messages.findLastIndex(({ role, text }) => role === 'user' && text.includes('guest:'));
  return {
    agent: /You are the (\w+)/.exec(system)?.[1] ?? '',
    guest: [...(messages[at]?.text ?? '').matchAll(/guest:([a-z0-9-]+)/g)].at(-1)?.[1] ?? '',
    answer: messages.slice(at).filter(({ role }) => role === 'assistant').length + 1,
  };
}

export function reply(request: ScriptedRequest): ScriptedReply {
  const { agent, guest, answer } = findPosition(request);
  const common = {
    kind: 'answer',
    usage: { inputTokens: 100, outputTokens: 10 },
    ...(agent === 'porter' ? { reasoning: `Thought ${answer} about ${guest}` } : {}),
  } as const;
  const planned = PLANS[guest.split('-').at(-1) ?? '']?.[answer - 1];
  if (planned === undefined) return { ...common, text: `${agent} served ${guest}` };
  // The rehearsal must report this difference.
  const name = agent === 'trainee' && planned === 'reserve' ? 'refund' : planned;
  const input = { guest: name === 'accountant' ? 'job-asks' : guest };
  return { ...common, toolCalls: [{ id: `call_${guest}_${answer}`, name, input }] };
}
