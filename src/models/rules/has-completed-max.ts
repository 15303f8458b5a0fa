import { isRepeat } from '../../core/delegation/call-outcome';
import type { ToolRun } from '../tools/tool-run';

/** Returns true if a tool or a delegate has done its work as often as its `max` in the option `calls` allows. */
export function hasCompletedMax({ counter, log }: Pick<ToolRun, 'counter' | 'log'>, name: string): boolean {
  const max = counter?.rules.get(name)?.max ?? Infinity;
  // The counter includes every call that has returned a result.
  const withoutWork = log.calls.filter(
    ({ name: called, outcome }) =>
      called === name && (isRepeat(outcome) || outcome.kind === 'idle' || outcome.kind === 'unfinished'),
  );
  return (counter?.completed[name] ?? 0) - withoutWork.length >= max;
}
