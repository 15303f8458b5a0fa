import type { JSX } from 'preact';
import type { Shown, StateDifference } from '../data/state-differences';
import { StoredValue } from './stored-value';

/** Number of differences that are shown. Two plans may differ in thousands of values. */
const SHOWN = 100;

interface DifferencesProps {
  readonly differences: readonly StateDifference[];
  readonly before: string;
  readonly after: string;
}

/** Values that differ between two states, side by side. */
export function Differences({ differences, before, after }: DifferencesProps): JSX.Element {
  if (differences.length === 0) return <p class="faint">There is no difference.</p>;
  return (
    <div class="scrolls" tabIndex={0}>
      <table class="differences">
        <thead>
          <tr>
            <th>Step</th>
            <th>{before}</th>
            <th>{after}</th>
          </tr>
        </thead>
        <tbody>
          {differences.slice(0, SHOWN).map((one) => (
            <tr key={one.what}>
              <th>{one.what}</th>
              <td>
                <Side shown={one.before} />
              </td>
              <td>
                <Side shown={one.after} />
              </td>
            </tr>
          ))}
        </tbody>
      </table>
      {differences.length > SHOWN && <p class="faint">and {differences.length - SHOWN} more</p>}
    </div>
  );
}

function Side({ shown: { text, output } }: { readonly shown: Shown }): JSX.Element {
  if (output !== undefined) return <StoredValue value={output} />;
  return text === undefined ? <span class="faint">–</span> : <>{text}</>;
}
