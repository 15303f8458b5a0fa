/** Sends a recorded model call again, with the current code, other instructions or another model. */
import type { JSX } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { displayStep } from '../../../../core/naming/display-names';
import { omitUndefined } from '../../../../core/values/omit-undefined';
import { dollars } from '../../../../format/usage';
import type { CallRef } from '../../../rehearsal/call/types';
import type { TryRequest } from '../../try-api';
import { type PageError, call, change } from '../data/call';
import { useIdempotencyKey } from '../data/use-idempotency-key';
import { useKept } from '../data/use-kept';
import { usePolled } from '../data/use-polled';
import { Dialog } from '../parts/dialog';
import { Failure } from '../parts/failure';
import { type FinishedTry, TryComparison } from './try-comparison';

interface TryDialogProps {
  readonly tried: CallRef;
  readonly onClose: () => void;
}

/** The edits of a person. The calls of a step share them. */
interface Edits {
  readonly instructions?: string | undefined;
  readonly model: string;
  readonly money: string;
}

const NO_EDITS: Edits = { model: '', money: '' };

export function TryDialog({ tried, onClose }: TryDialogProps): JSX.Element {
  const [ref, setRef] = useState(tried);
  return (
    <Dialog title={`Try call ${ref.call} of ${displayStep(ref.step)} again`} onClose={onClose}>
      {ref.call > 1 && (
        <p>
          The earlier calls of this step stay as recorded, with the tools that they chose. To test that
          choice, try an earlier call.{' '}
          <button type="button" onClick={() => setRef({ ...ref, call: ref.call - 1 })}>
            Go to call {ref.call - 1}
          </button>
        </p>
      )}
      <TryForm key={ref.call} tried={ref} />
    </Dialog>
  );
}

function TryForm({ tried: ref }: Pick<TryDialogProps, 'tried'>): JSX.Element {
  const {
    value: preview,
    error,
    reload,
  } = usePolled((signal) => call('previewTry', { ref }, signal), 'preview');
  const [edits, setEdits] = useKept(`try ${ref.task} ${ref.step}`, NO_EDITS);
  const { instructions } = edits;
  const setInstructions = (text: string | undefined): void => setEdits({ ...edits, instructions: text });
  const model = edits.model.trim() || undefined;
  const money = edits.money === '' ? undefined : Number(edits.money);
  const [running, setRunning] = useState<AbortController>();
  const [failure, setFailure] = useState<PageError>();
  const [tries, setTries] = useState<readonly FinishedTry[]>([]);
  const [key, renewKey] = useIdempotencyKey();
  useEffect(() => () => running?.abort(), [running]);

  const provider = model?.split('/')[0] ?? preview?.provider ?? '';
  const host = model === undefined ? preview?.host : undefined;
  const send = async (event: Event): Promise<void> => {
    event.preventDefault();
    const request: TryRequest = {
      ref,
      recipient: { provider, ...omitUndefined({ host }) },
      ...omitUndefined({ instructions, model, money }),
    };
    const controller = new AbortController();
    setRunning(controller);
    setFailure(undefined);
    try {
      const result = await change('tryCall', key, request, controller.signal);
      setTries((earlier) => [{ request, result }, ...earlier]);
      renewKey();
    } catch (thrown) {
      if (controller.signal.aborted) renewKey();
      else setFailure(thrown as PageError);
    }
    setRunning(undefined);
    reload();
  };
  const problem = failure ?? error;
  return (
    <div class="try">
      {preview === undefined && error === undefined && <p class="faint">Loading the current code…</p>}
      {preview !== undefined && (
        <form onSubmit={(event) => void send(event)}>
          <div>
            <label>
              Instructions
              <textarea
                rows={5}
                value={instructions ?? preview.instructions ?? ''}
                required={preview.instructions !== undefined}
                placeholder="Type a text to replace the instructions that the code makes"
                onInput={({ currentTarget: { value } }) =>
                  setInstructions(value === (preview.instructions ?? '') ? undefined : value)
                }
              />
            </label>
            {instructions === undefined && preview.recordedInstructions !== undefined && (
              <button
                type="button"
                class="quiet"
                onClick={() => setInstructions(preview.recordedInstructions)}
              >
                Edit the recorded instructions
              </button>
            )}
            {instructions !== undefined && (
              <button type="button" class="quiet" onClick={() => setInstructions(undefined)}>
                Use the instructions of the code
              </button>
            )}
          </div>
          <div>
            <label>
              Model
              <input
                placeholder={preview.model}
                pattern=".+/.+"
                title="provider/model"
                value={edits.model}
                onInput={({ currentTarget: { value } }) => setEdits({ ...edits, model: value })}
              />
            </label>
            <label>
              Budget in US dollars
              <input
                type="number"
                min={0}
                step="any"
                placeholder="enough for one call"
                value={edits.money}
                onInput={({ currentTarget: { value } }) => setEdits({ ...edits, money: value })}
              />
            </label>
          </div>
          <div class="actions">
            <button type="submit" class="primary" disabled={running !== undefined}>
              {running === undefined ? 'Ask the model' : 'Asking…'}
            </button>
            {running !== undefined && (
              <button type="button" onClick={() => running.abort()}>
                Stop
              </button>
            )}
            <span class="faint">
              Sends the recorded conversation to <strong>{provider}</strong>
              {host !== undefined && ` (${host})`}
              {model === undefined &&
                !preview.unpriced &&
                `, for about ${dollars(preview.expected.microUsd)}`}
              . No tool runs. Your code and the task stay as they are.
            </span>
          </div>
        </form>
      )}
      {problem !== undefined && <TryFailure failure={problem} />}
      {preview === undefined && error !== undefined && (
        <button type="button" onClick={reload}>
          Load the code again
        </button>
      )}
      {tries.map((one, index) => (
        <TryComparison key={one.result.id} {...one} number={tries.length - index} />
      ))}
    </div>
  );
}

/** The usual advice is about tasks and workers, which a try does not have. */
function TryFailure({ failure: { type, message } }: { readonly failure: PageError }): JSX.Element {
  const fix =
    type === 'BudgetReached'
      ? 'A call reserves the price of its longest possible answer. Raise the budget, or leave it empty.'
      : undefined;
  return <Failure failure={{ type, message, fix }} />;
}
