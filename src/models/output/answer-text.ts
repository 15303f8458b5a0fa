import { isRecord, valueAt } from '../../core/values/json';

/** A part of an answer, or of a message in the transcript. */
interface Part {
  readonly type: string;
  readonly text?: string;
  readonly providerMetadata?: unknown;
  readonly providerOptions?: unknown;
}

/** Returns the text of an answer, without OpenAI's commentary. Commentary counts only if there is no other text. */
export function readAnswerText(parts: readonly Part[]): string {
  const texts = parts.filter(({ type }) => type === 'text');
  const final = texts.filter((part) => !isCommentary(part));
  return (final.length > 0 ? final : texts).map(({ text }) => text).join('');
}

/** Returns true if an answer has text that is not commentary. */
export function hasFinalText(parts: readonly Part[]): boolean {
  return parts.some((part) => part.type === 'text' && !isCommentary(part));
}

/** The key of the metadata depends on the host, such as `openai` or `azure`. */
function isCommentary({ providerMetadata, providerOptions }: Part): boolean {
  const metadata = providerMetadata ?? providerOptions;
  return (
    isRecord(metadata) && Object.values(metadata).some((one) => valueAt(one, ['phase']) === 'commentary')
  );
}
