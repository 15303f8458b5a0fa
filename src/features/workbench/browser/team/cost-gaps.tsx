/** Names the tasks that the cost and the charts leave out. */
import type { JSX } from 'preact';
import { countOf } from '../../../../core/text/count-of';
import { utc } from '../../../../core/text/details-text';
import type { CostGaps } from '../../list-api';

/** Time in ms between two requests while the server reads further tasks. */
const LOADING_INTERVAL = 1000;

/** Returns an interval for `usePolled` that is shorter while the server reads further tasks. */
export function shortenWhileLoading(interval: number): (value?: { readonly gaps: CostGaps }) => number {
  return (value) => (value?.gaps.coverage?.isLoading ? LOADING_INTERVAL : interval);
}

export function Gaps({ unread, coverage }: CostGaps): JSX.Element {
  return (
    <>
      {coverage && (
        <p class="warning" role="status">
          {coverage.from === 0
            ? 'These figures are out of date.'
            : `These figures lack the tasks that ended before ${utc(coverage.from)}.`}{' '}
          {coverage.isLoading ? (
            'Reading more…'
          ) : (
            <>
              The workbench keeps no more tasks. <code>cadre cost</code> reads all.
            </>
          )}
        </p>
      )}
      {unread > 0 && (
        <p class="warning">
          The cost lacks {countOf(unread, 'task')}. <code>cadre cost</code> has the details.
        </p>
      )}
    </>
  );
}
