import type { ComponentChildren, JSX } from 'preact';
import { useState } from 'preact/hooks';
import type { PageError } from '../data/call';
import { Failure } from './failure';

interface ActionProps {
  readonly run: () => Promise<unknown>;
  readonly kind?: 'primary' | 'danger';
  readonly disabled?: boolean;
  readonly children: ComponentChildren;
}

/** A button that calls the server. It cannot be pressed twice, and shows the error if the call fails. */
export function Action({ run, kind, disabled = false, children }: ActionProps): JSX.Element {
  const [busy, setBusy] = useState(false);
  const [error, setError] = useState<PageError>();
  const press = async (): Promise<void> => {
    setBusy(true);
    setError(undefined);
    try {
      await run();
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
        onClick={() => void press()}
      >
        {children}
      </button>
      {error !== undefined && <Failure failure={error} />}
    </>
  );
}
