import { oneLine } from '../../../../core/text/one-line';
import { optionalPackage } from '../../../../util/optional-package';
import { blocksOfLines } from './pdf-layout';
import { type PdfItem, type PdfLine, linesOfItems } from './pdf-lines';
import type { Block, ReadDocument } from './document';

type Unpdf = Awaited<ReturnType<typeof loadUnpdf>>;

const PAGES_MAXIMUM = 5000;
const RANGES_MAXIMUM = 10;
const PROBLEM_MAXIMUM_LENGTH = 120;

/** Reads a PDF with the optional dependency unpdf. Line numbers are page numbers, starting at 1. */
export async function readPdf(bytes: Buffer): Promise<ReadDocument> {
  const found = await optionalPackage('unpdf', loadUnpdf);
  if (found.kind === 'skipped') return found;
  try {
    return await readPages(found.module, bytes);
  } catch (error) {
    return { kind: 'skipped', problem: problemOf(error) };
  }
}

const loadUnpdf = () => import('unpdf');

async function readPages(
  { getDocumentProxy }: Pick<Unpdf, 'getDocumentProxy'>,
  bytes: Buffer,
): Promise<ReadDocument> {
  // Pass a copy, since the library takes ownership of the memory.
  const pdf = await getDocumentProxy(new Uint8Array(bytes), { verbosity: 0 });
  try {
    const lines: PdfLine[] = [];
    const pages = Math.min(pdf.numPages, PAGES_MAXIMUM);
    for (let number = 1; number <= pages; number++) {
      const page = await pdf.getPage(number);
      const { items } = await page.getTextContent();
      lines.push(...linesOfItems(number, items as PdfItem[]));
      page.cleanup();
    }
    const blocks = blocksOfLines(lines);
    if (blocks.length === 0) return { kind: 'skipped', problem: 'contains no text; its pages may be images' };
    const unread = pdf.numPages - pages;
    const flaws = describeEmptyPages(blocks, pages);
    if (unread > 0) flaws.push(`${unread} pages after page ${pages} are not read`);
    return { kind: 'read', blocks, ...(flaws.length > 0 ? { flaw: flaws.join('; ') } : {}) };
  } finally {
    await pdf.loadingTask.destroy();
  }
}

/** Returns a note if pages have no text other than a header, footer or page number. */
function describeEmptyPages(blocks: readonly Block[], pages: number): string[] {
  const read = new Set(blocks.flatMap(({ starts }) => starts.map(({ line }) => line)));
  const ranges: string[] = [];
  for (let page = 1; page <= pages; page++) {
    if (read.has(page)) continue;
    const first = page;
    while (page < pages && !read.has(page + 1)) page++;
    ranges.push(first === page ? `${page}` : `${first}-${page}`);
  }
  if (ranges.length === 0) return [];
  const list =
    ranges.slice(0, RANGES_MAXIMUM).join(', ') + (ranges.length > RANGES_MAXIMUM ? ' and others' : '');
  return [`has no text on ${pages - read.size === 1 ? 'page' : 'pages'} ${list}; scanned pages are not read`];
}

/**
 * Describes a parser error. Checks the name and not the class, since a process may have loaded several copies
 * of the library.
 */
function problemOf(error: unknown): string {
  if (!(error instanceof Error)) return 'is damaged';
  if (error.name === 'PasswordException') return 'is protected by a password';
  return `is damaged: ${oneLine(error.message, PROBLEM_MAXIMUM_LENGTH)}`;
}
