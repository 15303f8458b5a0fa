/** Versions up to 0.6.0 stored no authors, so the first words of their texts are the only evidence. */

/** These versions labelled all other texts as the user's. Their recorded summaries are found by that text. */
const UNLABELLED =
  /^(?:The conversation above has been handed to you\. Continue it\.|Summary of the conversation so far:\n|The user said:\n)/;
/** Notes and notices begin with a bracket. A repair or a summary may have joined the user's message. */
const FROM_CADRE =
  /(?:^\[|(?:^|\n\n)(?:Your last answer was |The server could not parse your last answer|Summary of your work so far\.))[^]*/;

/** Returns true if a text without an author gets the user's label. */
export function hadUserLabel(text: string): boolean {
  return !UNLABELLED.test(text);
}

/** Returns the part of a text without an author that the user has probably written. It may be empty. */
export function guessUserText(text: string): string {
  return hadUserLabel(text) ? text.replace(FROM_CADRE, '') : '';
}
