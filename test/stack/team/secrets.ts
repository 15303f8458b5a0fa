const KINDS = [
  'goal',
  'input',
  'largeOutput',
  'context',
  'instructions',
  'modelAnswer',
  'modelError',
  'toolInput',
  'toolResult',
  'effectResult',
  'checkpoint',
  'knowledge',
  'error',
  'retriedError',
  'question',
  'answer',
  'row',
  'message',
] as const;

/** The planted secrets. Each is one lower-case word, so it is also found in an id that is made from it. */
export const SECRETS = Object.fromEntries(
  KINDS.map((kind) => [kind, `zq${kind.toLowerCase()}7x`]),
) as Readonly<Record<(typeof KINDS)[number], string>>;
