import { extname } from 'node:path';
import { CadreError, isCadreError } from '../../../../core/errors/failures';
import { readDocxText } from '../../../../util/files/office/docx-text';
import { officeParts } from '../../../../util/files/office/office-parts';
import { notInstalled } from '../../../../util/not-installed';
import { firstFew } from '../../../../util/first-few';
import { checkPeerVersion } from '../../../../util/peer-version';
import { MEGABYTE, type Source, readWhole, reasonOf, rowTooLarge } from './source';
import { textOf } from './source-text';

const FORMATS = new Map([
  ['.pdf', pdfText],
  ['.docx', docxText],
]);

/** Returns the text of a PDF, DOCX or text file. Throws InputInvalid and InputTooLarge. */
export async function documentText(source: Source): Promise<string> {
  const { name, bytes } = source;
  const read = FORMATS.get(extname(name).toLowerCase());
  if (read === undefined) return plainText(source);
  const content = Buffer.concat(await readWhole(bytes(), name, 'split the document'));
  const text = await read(content, source).catch((cause: unknown) => {
    if (isCadreError(cause)) throw cause;
    const message = `Cannot read ${name} (${reasonOf(cause)}): save it again without a password, or remove it from the folder`;
    throw new CadreError('InputInvalid', message, { cause });
  });
  if (text.length > MEGABYTE) throw rowTooLarge(name);
  if (text.trim() !== '') return text.trim();
  throw new CadreError(
    'InputInvalid',
    `${name} contains no text and may be a scan: run OCR on it, or remove it from the folder`,
  );
}

async function plainText(source: Source): Promise<string> {
  let text = '';
  for await (const piece of textOf(source)) {
    text += piece.replace(/\r\n?/g, '\n');
    if (text.length > MEGABYTE) throw rowTooLarge(source.name);
  }
  return text;
}

async function pdfText(bytes: Buffer, { name, warn }: Source): Promise<string> {
  checkPeerVersion('unpdf', name, 'InputInvalid');
  // Webpack cannot bundle this package, so a bundle loads it from node_modules.
  const { getDocumentProxy } = await import(/* webpackIgnore: true */ 'unpdf').catch(
    notInstalled('unpdf', name),
  );
  const pdf = await getDocumentProxy(new Uint8Array(bytes), { verbosity: 0 });
  try {
    let text = '';
    const empty: number[] = [];
    for (let number = 1; number <= pdf.numPages && text.length <= MEGABYTE; number++) {
      const { items } = await (await pdf.getPage(number)).getTextContent();
      const page = (items as { str?: string; hasEOL?: boolean }[])
        .map(({ str = '', hasEOL }) => (hasEOL ? `${str}\n` : str))
        .join('');
      if (page.trim() === '') empty.push(number);
      text += `${page}\n\n`;
    }
    if (empty.length > 0) warn(`${name} has pages without text, which may be scans: ${firstFew(empty)}`);
    return text;
  } finally {
    await pdf.loadingTask.destroy();
  }
}

async function docxText(buffer: Buffer, { name }: Source): Promise<string> {
  // Refuses an archive that would exhaust the memory.
  officeParts(buffer, name);
  return readDocxText(buffer, name);
}
