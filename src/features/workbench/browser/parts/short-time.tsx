import type { JSX } from 'preact';
import { localTime } from '../data/local-time';

/** A date with its hour and minute. */
export function ShortTime({ at }: { readonly at: number }): JSX.Element {
  return (
    <time class="faint" dateTime={new Date(at).toISOString()}>
      {localTime(at, 'short')}
    </time>
  );
}
