import type { Compensation } from '../../core/saga/compensation-stack';
import { displayStep } from '../../core/naming/display-names';

/** Returns the undone steps of a saga, as a sentence without its full stop. */
export function formatUndone(compensations: readonly Compensation[]): string {
  const of = (wanted: Compensation['kind']): string[] =>
    compensations.filter(({ kind }) => kind === wanted).map(({ step }) => displayStep(step));
  const [undone, left] = [of('undone'), of('skipped')];
  const what = undone.length === 0 ? 'Nothing was undone' : `Undone: ${undone.join(', ')}`;
  return `${what}${left.length === 0 ? '' : `; skipped by a person: ${left.join(', ')}`}`;
}
