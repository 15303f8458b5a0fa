/** Reads the parts of a workbook's XML that its library does not report. */

export interface NumberFormat {
  readonly id: number;
  /** Empty for a built-in format. */
  readonly code: string;
}

/** Returns the number format of each cell style. A cell has the index of its style in the attribute `s`. */
export function listNumberFormats(styles: string): NumberFormat[] {
  // Conditional formats come later, and may use the same ids.
  const codes = new Map(
    splitElements(styles, 'numFmt')
      .map((format) => [readAttribute(format, 'numFmtId'), readAttribute(format, 'formatCode')] as const)
      .toReversed(),
  );
  const [cellStyles = ''] = splitElements(styles, 'cellXfs');
  return splitElements(cellStyles, 'xf').map((style) => {
    const id = readAttribute(style, 'numFmtId');
    return { id: Number(id), code: codes.get(id) ?? '' };
  });
}

/** Returns the text from the attributes of each element with this `tag` up to the next such element. */
export function splitElements(xml: string, tag: string): string[] {
  return xml.split(new RegExp(`<(?:\\w+:)?${tag}(?=[\\s/>])`)).slice(1);
}

export function readAttribute(element: string, name: string): string | undefined {
  return new RegExp(`^[^<>]*\\s${name}="([^"]*)"`).exec(element)?.[1];
}
