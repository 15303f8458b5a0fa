// In a project's workflow bundle, each read of the global `Math` calls native code.
const { imul } = Math;

/** The hash of an empty text. */
export const FNV_OFFSET = 0x811c9dc5;

/** Returns the 32-bit FNV-1a hash of `text`. `before`: the hash of the text before it. Stored data depends on the results. */
export function fnvHash(text: string, before: number = FNV_OFFSET): number {
  let hash = before;
  for (let index = 0; index < text.length; index += 1) hash = imul(hash ^ text.charCodeAt(index), 0x01000193);
  return hash >>> 0;
}
