/** Returns a number with its noun, such as `1 file`, `2 files` or, with `plural`, `2 analyses`. */
export function countOf(count: number, noun: string, plural = `${noun}s`): string {
  return `${count} ${count === 1 ? noun : plural}`;
}
