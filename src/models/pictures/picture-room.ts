/** Chooses the files of tools that a request has no room for. */
import type { LanguageModelV3Prompt } from '@ai-sdk/provider';
import { splitFiles } from '../file-tokens/split-files';
import { FILES_MAXIMUM_LENGTH } from './choose-delivery';

/** With more pictures, Claude accepts only small ones, and Bedrock refuses the request. */
export const PICTURES_MAXIMUM = 20;
/** Share of the context window that the files of tools may fill. */
const WINDOW_SHARE = 1 / 2;

export interface Load {
  readonly count: number;
  /** Characters of base64. */
  readonly length: number;
  readonly tokens: number;
}

const MEASURES = ['count', 'length', 'tokens'] as const;

/** Returns the room for the files of tools. The user's files come first. */
export function measureRoom(prompt: LanguageModelV3Prompt, contextWindow = Infinity): Load {
  const { files } = splitFiles(prompt.filter(({ role }) => role === 'user'));
  const pictures = files.filter(({ mediaType }) => mediaType.startsWith('image'));
  const lengths = files.map(({ data = '' }) => (typeof data === 'string' ? 1 : 4 / 3) * data.length);
  return {
    count: PICTURES_MAXIMUM - pictures.length,
    length: lengths.reduce((left, length) => left - length, FILES_MAXIMUM_LENGTH),
    tokens: WINDOW_SHARE * contextWindow,
  };
}

/**
 * Returns the files that stay. `groups`: the files of each message, from the oldest. A full room is emptied to its
 * half, because each removal changes the start of the prompt, which the provider has cached.
 */
export function keepNewest<File extends Load>(groups: readonly (readonly File[])[], room: Load): File[] {
  const kept: File[] = [];
  const exceeds = (share: number): boolean =>
    MEASURES.some((measure) => kept.reduce((sum, file) => sum + file[measure], 0) > share * room[measure]);
  for (const group of groups) {
    kept.push(...group);
    if (!exceeds(1)) continue;
    while (kept.length > group.length && exceeds(1 / 2)) kept.shift();
    while (kept.length > 0 && exceeds(1)) kept.shift();
  }
  return kept;
}
