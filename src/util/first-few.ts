/** Lists the first five items, and counts the others. */
export function firstFew(items: readonly (string | number)[]): string {
  return items.slice(0, 5).join(', ') + (items.length > 5 ? ` and ${items.length - 5} more` : '');
}
