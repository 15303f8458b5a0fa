/** Versions up to 0.3.0 left out Cadre's paragraphs if `prepareStep` replaced the instructions. */
import { valueAt } from '../../../core/values/json';
import { UNTRUSTED_RULE } from '../../../util/untrusted';
import { mapTexts } from './earlier-texts';

/** The starts of the paragraphs on the memory and on the output, as those versions had them. */
const ADDED = [
  'You have a memory of this user. Use `remember`',
  'Answer with JSON alone: ',
  'It must match this JSON schema:\n',
];

export function removeUntrustedRule(body: unknown): unknown {
  return removeParagraph(body, UNTRUSTED_RULE);
}

/** Returns `body` without any of Cadre's paragraphs. */
export function removeAddedParagraphs(body: unknown): unknown {
  const added: string[] = [];
  mapTexts(body ?? null, (text) => {
    added.push(...text.split('\n\n').filter((one) => ADDED.some((start) => one.startsWith(start))));
    return text;
  });
  return added.reduce(removeParagraph, removeUntrustedRule(body));
}

/** Removes one of Cadre's paragraphs from a request's body. It is in the text of the instructions, or a separate message. */
export function removeParagraph(body: unknown, paragraph: string): unknown {
  const isParagraph = (item: unknown): boolean =>
    (valueAt(item, ['content']) ?? valueAt(item, ['text'])) === paragraph;
  return JSON.parse(JSON.stringify(body ?? null), (key, value: unknown) => {
    if (typeof value === 'string')
      return value.replace(`\n\n${paragraph}`, '').replace(`${paragraph}\n\n`, '');
    if (!Array.isArray(value)) return value;
    const others = value.filter((item) => !isParagraph(item));
    // Anthropic gets no `system` without instructions.
    return key === 'system' && others.length === 0 ? undefined : others;
  });
}
