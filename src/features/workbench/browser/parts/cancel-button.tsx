import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { call } from '../data/call';
import { Action } from './action';
import { Dialog } from './dialog';

interface CancelButtonProps {
  readonly id: string;
  /** The consequences of cancelling. */
  readonly effect: string;
}

/** Cancels a task or batch after a confirmation. */
export function CancelButton({ id, effect }: CancelButtonProps): JSX.Element {
  const [asks, setAsks] = useState(false);
  const cancel = async (): Promise<void> => {
    await call('cancel', { id });
    setAsks(false);
  };
  return (
    <>
      <button type="button" class="danger" onClick={() => setAsks(true)}>
        Cancel…
      </button>
      {asks && (
        <Dialog title={`Cancel ${id}?`} onClose={() => setAsks(false)}>
          <p>{effect}</p>
          <div class="actions">
            <Action kind="danger" run={cancel}>
              Cancel it
            </Action>
          </div>
        </Dialog>
      )}
    </>
  );
}
