import type { JSX } from 'preact';

/** A text that wraps only at spaces, and not at the hyphens of flags and dates. */
export function WholeWords({ text }: { readonly text: string }): JSX.Element {
  return (
    <>
      {text.split(/( )/).map((word, index) =>
        word === ' ' ? (
          word
        ) : (
          <span key={index} class="whole-word">
            {word}
          </span>
        ),
      )}
    </>
  );
}
