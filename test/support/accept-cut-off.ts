/** A `check` that lets an agent complete although a limit has cut it off after a write. */
export function acceptCutOff(_answer: unknown, work: { readonly cutOff: boolean }): undefined {
  void work.cutOff;
  return undefined;
}
