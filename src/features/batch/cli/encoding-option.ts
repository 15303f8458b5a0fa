export const ENCODING_OPTION = [
  '--encoding <name>',
  "encoding of the rows, such as windows-1252 for Excel's plain CSV (default: UTF-8)",
] as const;
