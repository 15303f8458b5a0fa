import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import type { BatchStatus } from '../../../batch/client';
import { countOf } from '../../../../core/text/count-of';
import { change } from '../data/call';
import { Action } from '../parts/action';
import { Dialog } from '../parts/dialog';

interface RetryButtonProps {
  readonly id: string;
  readonly batch: BatchStatus;
  readonly onStart: () => void;
}

/** Runs the failed rows again after a confirmation. */
export function RetryButton({ id, batch, onStart }: RetryButtonProps): JSX.Element {
  const [asks, setAsks] = useState(false);
  const unfinished = batch.rows - batch.completed - batch.failed;
  const retry = async (key: string): Promise<void> => {
    await change('retry', key, { id });
    setAsks(false);
    onStart();
  };
  return (
    <>
      <button type="button" class="primary" onClick={() => setAsks(true)}>
        Retry failed rows…
      </button>
      {asks && (
        <Dialog title={`Retry ${countOf(batch.failed, 'failed row')}?`} onClose={() => setAsks(false)}>
          <p>
            Completed steps and their effects stay. Failed and undone steps run again, within the batch's last
            budget.
          </p>
          {unfinished > 0 && (
            <p class="warning">The batch also continues with its {countOf(unfinished, 'unfinished row')}.</p>
          )}
          <div class="actions">
            <Action kind="primary" run={retry}>
              Retry
            </Action>
          </div>
        </Dialog>
      )}
    </>
  );
}
