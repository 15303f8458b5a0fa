/** Returns the advice for a tool without `effect`. It precedes other advice, because this mark exempts no real write. */
export function adviseRead(name: string, place = 'it'): string {
  return `If ${name} changes nothing, set \`effect: 'read'\` on ${place}`;
}
