import { oneLine } from '../../../../core/text/one-line';
import { readHtml } from './html';
import { optionalPackage } from '../../../../util/optional-package';
import type { ReadDocument } from './document';
import { listZipEntries } from '../../../../util/files/office/office-parts';

/** Maximum unpacked size, so that a small archive cannot exhaust the memory. */
const UNPACKED_MAXIMUM_BYTES = 256 * 1024 * 1024;
const PROBLEM_MAXIMUM_LENGTH = 120;
const CELL = /<t[dh]\b[^>]*>[\s\S]*?<\/t[dh]>/g;
const PARAGRAPH = /<(?:p|h[1-6]|li|tr)\b/g;

/**
 * Reads a DOCX file with the optional dependency mammoth. Line numbers are the numbers of paragraphs,
 * headings, list items and table rows, without empty ones.
 */
export async function readDocx(bytes: Buffer): Promise<ReadDocument> {
  const unpacked = listZipEntries(bytes)?.reduce((sum, { originalSize }) => sum + originalSize, 0);
  if (unpacked === undefined) return { kind: 'skipped', problem: 'is not a DOCX file' };
  if (unpacked > UNPACKED_MAXIMUM_BYTES) return { kind: 'skipped', problem: 'unpacks to more than 256 MB' };
  const found = await optionalPackage('mammoth', () => import('mammoth'));
  if (found.kind === 'skipped') return found;
  const { module: mammoth } = found;
  try {
    const image = mammoth.images.imgElement(() => Promise.resolve({ src: '' }));
    const { value } = await mammoth.convertToHtml({ buffer: bytes }, { convertImage: image });
    const blocks = readHtml(linesOf(value));
    return blocks.length === 0 ? { kind: 'skipped', problem: 'contains no text' } : { kind: 'read', blocks };
  } catch (error) {
    const reason = error instanceof Error ? error.message : String(error);
    return { kind: 'skipped', problem: `is damaged: ${oneLine(reason, PROBLEM_MAXIMUM_LENGTH)}` };
  }
}

/** Puts each paragraph of the HTML on its own line, and joins the paragraphs of a table cell. */
function linesOf(html: string): string {
  return html
    .replace(/\n/g, ' ')
    .replace(CELL, (cell) => cell.replace(/<\/?(?:p|ul|ol|li|h[1-6])\b[^>]*>/g, ' '))
    .replace(PARAGRAPH, (tag) => `\n${tag}`)
    .trimStart();
}
