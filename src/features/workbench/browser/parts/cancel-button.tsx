import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { displayStep } from '../../../../core/naming/display-names';
import { change } from '../data/call';
import { Action } from './action';
import { Dialog } from './dialog';

interface CancelButtonProps {
  readonly id: string;
  /** Present if only this call is stopped. */
  readonly step?: string;
  /** The consequences of cancelling. */
  readonly effect: string;
}

/** Cancels a task, a batch or one call after a confirmation. */
export function CancelButton({ id, step, effect }: CancelButtonProps): JSX.Element {
  const [asks, setAsks] = useState(false);
  const cancel = async (key: string): Promise<void> => {
    await change('cancel', key, step === undefined ? { id } : { id, step });
    setAsks(false);
  };
  return (
    <>
      <button type="button" class="danger" onClick={() => setAsks(true)}>
        {step === undefined ? 'Cancel…' : 'Stop this call…'}
      </button>
      {asks && (
        <Dialog
          title={step === undefined ? `Cancel ${id}?` : `Stop ${displayStep(step)}?`}
          onClose={() => setAsks(false)}
        >
          <p>{effect}</p>
          <div class="actions">
            <Action kind="danger" run={cancel}>
              {step === undefined ? 'Cancel it' : 'Stop it'}
            </Action>
          </div>
        </Dialog>
      )}
    </>
  );
}
