/** The name of an error's class at the start of a text. */
const FIRST_NAME = /^[A-Z][\w$]*: /;
/** The names of the causes in the error of an invalid call. */
const INNER_NAMES =
  /AI_\w+Error: |(?<=\nError message: )[A-Z$][\w$]*(?:Error|Failure): |(?<=\nError message: )Error: /g;

/** Returns a tool's error as AI SDK 6 shows it to a model. Version 7 adds the names of classes, as in `TypeError: …`. */
export function removeErrorNames(text: string): string {
  const message = text.replace(FIRST_NAME, '');
  return text.startsWith('AI_') ? message.replaceAll(INNER_NAMES, '') : message;
}
