/** Adds Cadre's paragraphs to the instructions of an agent. */
import type { ModelMessage } from 'ai';
import { UNTRUSTED_RULE, holdsUntrusted } from '../../util/untrusted';
import type { Conversation, LoopSettings } from './conversation-options';

export type Instructions = LoopSettings['instructions'];

export function completeInstructions(
  instructions: Instructions,
  { system, hasMarkedInstructions }: Pick<Conversation<unknown>, 'system' | 'hasMarkedInstructions'>,
  hasTools: boolean,
  messages: readonly ModelMessage[],
): Instructions {
  const hasMarks = hasTools || hasMarkedInstructions || holdsUntrusted(JSON.stringify(messages));
  return withParagraphs(instructions, [...system, ...(hasMarks ? [UNTRUSTED_RULE] : [])]);
}

/** `reason`: a result of `lastCallReason`. */
export function withLastCallRule(instructions: Instructions, reason: string): Instructions {
  const rule = `You cannot call tools any more, since ${reason}. Answer now with what you know, and say what is missing.`;
  return withParagraphs(instructions, [rule]);
}

function withParagraphs(instructions: Instructions, paragraphs: readonly string[]): Instructions {
  if (paragraphs.length === 0) return instructions;
  const more = paragraphs.join('\n\n');
  if (instructions === undefined) return more;
  if (typeof instructions === 'string') return `${instructions}\n\n${more}`;
  return [instructions, { role: 'system' as const, content: more }].flat();
}
