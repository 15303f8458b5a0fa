import type { JSX } from 'preact';
import { Commands } from './commands';
import { displayMessage } from '../../../../core/naming/display-names';

interface FailureProps {
  readonly failure: {
    readonly type: string;
    readonly message: string;
    readonly fix?: string | undefined;
    /** File and line of the exception. */
    readonly source?: string | undefined;
  };
}

/** Shows an error and what to do about it. */
export function Failure({ failure }: FailureProps): JSX.Element {
  return (
    <div class="failure" role="alert">
      <strong>{failure.type}</strong> {displayMessage(failure.message)}
      <Source source={failure.source} />
      {failure.fix !== undefined && (
        <p>
          <Commands text={failure.fix} />
        </p>
      )}
    </div>
  );
}

export function Source({ source }: { readonly source: unknown }): JSX.Element | null {
  return typeof source === 'string' ? (
    <p>
      at <code>{source}</code>
    </p>
  ) : null;
}
