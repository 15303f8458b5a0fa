/** Maps a position in a block to the file: the text from `offset` on starts at `line` (first line: 1). */
export interface LineStart {
  readonly offset: number;
  readonly line: number;
}

/** Part of a document as plain text, without markup and with whitespace collapsed. */
export interface Block {
  /**
   * `item` is a list item. `row` is a table row with ` | ` between its cells. `label` is code or a table
   * header, which helps to find a passage but is never cited.
   */
  readonly kind: 'heading' | 'paragraph' | 'item' | 'row' | 'label';
  /** 1 to 6 for headings, otherwise 0. */
  readonly level: number;
  readonly text: string;
  /** In ascending order. The first offset is 0. */
  readonly starts: readonly LineStart[];
}

/** A parsed document, or the reason why it was skipped. `flaw` is a problem that the report mentions. */
export type ReadDocument =
  | { readonly kind: 'read'; readonly blocks: readonly Block[]; readonly flaw?: string }
  | {
      readonly kind: 'skipped';
      readonly problem: string;
      /** True if a later attempt may succeed, because an optional package is not installed. */
      readonly passing?: true;
    };

/** Reason why a file or folder was not read, or not completely. */
export interface Note {
  /** Path relative to the documents folder, with `/` as separator. `.` is the folder itself. */
  readonly file: string;
  readonly problem: string;
}

/** A file in a supported format. It has not been opened yet. */
export interface ListedDocument {
  /** Path relative to the documents folder, with `/` as separator. */
  readonly file: string;
  readonly bytes: number;
}

/** Returns the line of the character at `offset`. */
export function lineAt(starts: readonly LineStart[], offset: number): number {
  let low = 0;
  let high = starts.length - 1;
  while (low < high) {
    const middle = (low + high + 1) >> 1;
    if ((starts[middle]?.offset ?? 0) <= offset) low = middle;
    else high = middle - 1;
  }
  return starts[low]?.line ?? 1;
}
