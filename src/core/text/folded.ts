/** Removes case and word separators, so that `Due Date` equals `due_date` and `dueDate`. */
export function folded(name: string): string {
  return name
    .normalize('NFKC')
    .toLowerCase()
    .replace(/[\s_\p{Cf}]|(?<=\p{L})-(?=\p{L})/gu, '');
}
