import type {
  Compensation,
  StackEntry,
  StackedEntry,
  UnwindingOptions,
} from '../../src/core/saga/compensation-stack';
import { sameEntry } from '../../src/core/saga/compensation-stack';

/** Reference implementation of the order of compensations. `UndoOrder` must agree with it. */
export function nextToUndo(
  stack: readonly StackedEntry[],
  compensations: readonly Compensation[],
  { groups = 'together', onFailure = 'hold' }: UnwindingOptions = {},
): readonly StackEntry[] {
  const stateOf = (entry: StackEntry): Compensation['kind'] | undefined =>
    compensations.find((one) => sameEntry(one, entry))?.kind;
  const left = stack.filter((entry) => {
    const kind = stateOf(entry);
    return kind !== 'undone' && kind !== 'skipped' && !(kind === 'failed' && onFailure === 'goOn');
  });
  const top = left.at(-1);
  if (top === undefined) return [];
  const next = groups === 'oneByOne' ? [top] : left.filter(({ group }) => group === top.group);
  return next
    .filter((entry) => stateOf(entry) !== 'failed')
    .map(({ step, agent }) => ({ step, agent }))
    .toReversed();
}
