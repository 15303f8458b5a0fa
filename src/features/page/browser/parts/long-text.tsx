import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { firstCharacters } from '../../../../core/one-line';

/** Longer texts need a click. */
const TEXT_SHOWN = 50_000;

/** Shows a text as it is. */
export function LongText({ text }: { readonly text: string }): JSX.Element {
  const [all, setAll] = useState(false);
  const long = text.length > TEXT_SHOWN && !all;
  return (
    <>
      <pre class="plain">{long ? firstCharacters(text, TEXT_SHOWN) : text}</pre>
      {long && (
        <button type="button" class="quiet" onClick={() => setAll(true)}>
          Show all {text.length.toLocaleString('en')} characters
        </button>
      )}
    </>
  );
}
