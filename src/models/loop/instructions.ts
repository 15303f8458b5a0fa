/** Adds Cadre's paragraphs to the instructions of an agent. */
import type { ModelMessage } from 'ai';
import { UNTRUSTED_RULE, holdsMarks } from '../../util/untrusted';
import type { Conversation, LoopSettings } from './conversation-options';
import { wording } from '../../util/wording';

export type Instructions = LoopSettings['instructions'];

export function completeInstructions(
  instructions: Instructions,
  ...sources: Parameters<typeof listParagraphs>
): Instructions {
  return withParagraphs(instructions, listParagraphs(...sources));
}

export function listParagraphs(
  { system, hasMarkedInstructions }: Pick<Conversation<unknown>, 'system' | 'hasMarkedInstructions'>,
  hasTools: boolean,
  messages: readonly ModelMessage[],
): string[] {
  const hasMarks = hasTools || hasMarkedInstructions || holdsMarks(JSON.stringify(messages));
  return [...system, ...(hasMarks ? [wording(UNTRUSTED_RULE)] : [])];
}

/** Adds the paragraphs that a hook has left out of its instructions. */
export function withMissingParagraphs(
  instructions: Instructions,
  paragraphs: readonly string[],
): Instructions {
  const texts = [instructions ?? []].flat().map((one) => (typeof one === 'string' ? one : one.content));
  return withParagraphs(
    instructions,
    paragraphs.filter((paragraph) => !texts.some((text) => text.includes(paragraph))),
  );
}

/** The start of the paragraph that ends the use of tools. */
export const LAST_CALL_RULE = 'You cannot call tools any more, since';

/** `reason`: a result of `lastCallReason`. */
export function withLastCallRule(instructions: Instructions, reason: string): Instructions {
  const rule = `${LAST_CALL_RULE} ${reason}. Answer now with what you know, and say what is missing.`;
  return withParagraphs(instructions, [wording(rule)]);
}

export function withParagraphs(instructions: Instructions, paragraphs: readonly string[]): Instructions {
  if (paragraphs.length === 0) return instructions;
  const more = paragraphs.join('\n\n');
  if (instructions === undefined) return more;
  if (typeof instructions === 'string') return `${instructions}\n\n${more}`;
  return [instructions, { role: 'system' as const, content: more }].flat();
}
