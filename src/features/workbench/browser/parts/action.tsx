import type { ComponentChildren, JSX } from 'preact';
import { useState } from 'preact/hooks';
import type { PageError } from '../data/call';
import { checkFields } from '../data/check-fields';
import { checkClick } from '../data/pointer-aim';
import { useIdempotencyKey } from '../data/use-idempotency-key';
import { Failure } from './failure';

interface ActionProps {
  /** Gets the same key until it has succeeded, because a request may have an effect although it fails. */
  readonly run: (idempotencyKey: string) => Promise<unknown>;
  /** Identifies the decision. Needed if the button is reused for another one, or is rendered again for the same one. */
  readonly subject?: string;
  readonly kind?: 'primary' | 'danger' | 'quiet';
  readonly disabled?: boolean;
  /** Id of the element that says what the button does. */
  readonly describedBy?: string;
  readonly children: ComponentChildren;
}

/**
 * A button that calls the server, and shows the error if the call fails. It takes no click while it runs, after it has moved
 * under the pointer, or while its form has an unreadable field.
 */
export function Action({
  run,
  subject,
  kind,
  disabled = false,
  describedBy,
  children,
}: ActionProps): JSX.Element {
  const [busy, setBusy] = useState(false);
  const [hasMoved, setHasMoved] = useState(false);
  const [error, setError] = useState<PageError>();
  const [idempotencyKey, renewKey] = useIdempotencyKey();
  const press = async (event: MouseEvent, button: HTMLButtonElement): Promise<void> => {
    const click = checkClick(event, button);
    if (click === 'repeated') return;
    setHasMoved(click === 'moved');
    if (click === 'moved') return;
    setBusy(true);
    setError(undefined);
    try {
      checkFields(button);
      await run(idempotencyKey);
      renewKey();
    } catch (failure) {
      setError(failure as PageError);
    } finally {
      setBusy(false);
    }
  };
  return (
    <>
      <button
        type="button"
        class={kind}
        disabled={busy || disabled}
        aria-busy={busy}
        aria-describedby={describedBy}
        data-subject={subject}
        onClick={(event) => void press(event, event.currentTarget)}
      >
        {children}
      </button>
      {hasMoved && (
        <span class="warning ignored-click" role="status">
          This button moved under the pointer, so the click did not count. Check it, and click again.
        </span>
      )}
      {error !== undefined && <Failure failure={error} />}
    </>
  );
}
