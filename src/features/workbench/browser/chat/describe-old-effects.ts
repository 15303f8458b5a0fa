/** Says what an edit or a new answer does with the effects of the turns that it replaces. */
export function describeOldEffects(undo: boolean): string {
  return undo
    ? 'Old effects are undone first, if they can be.'
    : 'Old effects stay, and tools may repeat them.';
}
