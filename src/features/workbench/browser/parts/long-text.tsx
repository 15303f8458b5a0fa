import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { firstCharacters } from '../../../../core/text/one-line';

/** Longer texts need a click. */
const TEXT_SHOWN = 50_000;

interface LongTextProps {
  readonly text: string;
  readonly class?: string;
}

/** Shows a text as it is. */
export function LongText({ text, class: style = 'plain' }: LongTextProps): JSX.Element {
  const [all, setAll] = useState(false);
  const long = text.length > TEXT_SHOWN && !all;
  return (
    <>
      <pre class={style}>{long ? firstCharacters(text, TEXT_SHOWN) : text}</pre>
      {long && (
        <button type="button" class="quiet" onClick={() => setAll(true)}>
          Show all {text.length.toLocaleString('en')} characters
        </button>
      )}
    </>
  );
}
