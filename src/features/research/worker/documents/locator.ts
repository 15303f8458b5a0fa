/** Location of a sentence in a documents folder. */
export interface Location {
  /** Path relative to the documents folder, with `/` as separator. */
  readonly file: string;
  /**
   * Line number, starting at 1. PDF files use page numbers, and DOCX files the numbers of non-empty
   * paragraphs.
   */
  readonly line: number;
}

/** Unit of the numbers in a document's locations. */
export type LocationUnit = 'line' | 'page' | 'paragraph';

/** Units by file extension, if they are not lines. */
const LOCATION_UNITS: Readonly<Record<string, LocationUnit>> = { pdf: 'page', docx: 'paragraph' };

/** Formats a location for a citation: `notes.md#L7`, `contract.pdf p. 2`, `minutes.docx para. 12`. */
export function locatorOf({ file, line }: Location): string {
  const place = locationUnitOf(file);
  if (place === 'page') return `${file} p. ${line}`;
  return place === 'paragraph' ? `${file} para. ${line}` : `${file}#L${line}`;
}

/** Returns the unit of the numbers in a file's locations. */
export function locationUnitOf(file: string): LocationUnit {
  const extension = extensionOf(file);
  return (Object.hasOwn(LOCATION_UNITS, extension) ? LOCATION_UNITS[extension] : undefined) ?? 'line';
}

/** Returns the extension in lower case without the dot, or an empty string. */
export function extensionOf(file: string): string {
  return /[^/]\.([^./]{1,16})$/.exec(file)?.[1]?.toLowerCase() ?? '';
}
