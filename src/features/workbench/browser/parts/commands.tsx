import { Fragment, type JSX } from 'preact';

/** Shows a text of Cadre in which commands and names are between backticks. */
export function Commands({ text }: { readonly text: string }): JSX.Element {
  const parts = text.split('`');
  return (
    <>
      {parts.map((part, index) => (
        <Fragment key={index}>{index % 2 === 0 ? part : <code>{part}</code>}</Fragment>
      ))}
    </>
  );
}
