import { decodeText } from '../../../../util/files/decode-text';
import type { Block, ReadDocument } from './document';
import { readDocx } from './docx';
import { extensionOf } from './locator';
import { readHtml } from './html';
import { readMarkdown } from './markdown';
import { readPdf } from './pdf';
import { readPlainText } from './plain-text';

/** A supported document format. */
export interface Format {
  /** Converts the content of a file to blocks. Must not throw for any content. */
  readonly read: (bytes: Buffer, encoding?: string) => ReadDocument | Promise<ReadDocument>;
  /** Maximum size. Larger files are skipped. */
  readonly maximumBytes: number;
  /** Parsing time relative to Markdown of the same size. */
  readonly effort: number;
}

const MEGABYTE = 1024 * 1024;
const MARKDOWN = text(readMarkdown);
const PLAIN_TEXT = text(readPlainText);
const HTML = text(readHtml);

/** Supported formats by file extension. */
const FORMATS: Readonly<Record<string, Format>> = {
  md: MARKDOWN,
  markdown: MARKDOWN,
  mdx: MARKDOWN,
  txt: PLAIN_TEXT,
  text: PLAIN_TEXT,
  html: HTML,
  htm: HTML,
  pdf: { read: readPdf, maximumBytes: 32 * MEGABYTE, effort: 4 },
  docx: { read: readDocx, maximumBytes: 32 * MEGABYTE, effort: 4 },
};

/** Parses the content of a document. The extension of `file` selects the parser. `encoding`: that of its folder. */
export async function parseDocument(file: string, bytes: Buffer, encoding?: string): Promise<ReadDocument> {
  const format = formatOf(file);
  if (format === undefined) return { kind: 'skipped', problem: 'not a supported format' };
  if (bytes.byteLength === 0) return { kind: 'skipped', problem: 'is empty' };
  return format.read(bytes, encoding);
}

function text(reader: (text: string) => Block[]): Format {
  return {
    read: (bytes, encoding) => readText(bytes, reader, encoding),
    maximumBytes: 8 * MEGABYTE,
    effort: 1,
  };
}

function readText(bytes: Buffer, reader: (text: string) => Block[], folderEncoding?: string): ReadDocument {
  const decoded = decodeText(bytes, { folderEncoding });
  if (decoded.kind === 'text') return { kind: 'read', blocks: reader(decoded.text) };
  const remedy =
    decoded.kind === 'invalid' ? ': save it as UTF-8, or state its encoding with --encoding' : '';
  return { kind: 'skipped', problem: decoded.problem + remedy };
}

export function isReadable(file: string): boolean {
  return formatOf(file) !== undefined;
}

/** Returns the format for a file's extension, or undefined if it is not supported. */
export function formatOf(file: string): Format | undefined {
  const extension = extensionOf(file);
  return Object.hasOwn(FORMATS, extension) ? FORMATS[extension] : undefined;
}
