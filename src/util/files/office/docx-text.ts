import { notInstalled } from '../../not-installed';
import { checkPeerVersion } from '../../peer-version';

/** Converts through HTML, because mammoth's plain text lacks footnotes and line breaks. */
export async function readDocxText(buffer: Buffer, name: string): Promise<string> {
  checkPeerVersion('mammoth', name, 'InputInvalid');
  const mammoth = await import(/* turbopackOptional: true */ 'mammoth').catch(notInstalled('mammoth', name));
  const { DomUtils, parseDocument } = await import('htmlparser2');
  const convertImage = mammoth.images.imgElement(() => Promise.resolve({ src: '' }));
  const { value } = await mammoth.convertToHtml({ buffer }, { convertImage });
  const html = value
    .replace(/(?:<\/p>)?<\/t[dh]>(<\/tr>)?/g, (_, rowEnd?: string) => (rowEnd === undefined ? '\t' : '\n'))
    .replace(/<\/(?:p|h\d|li)>|<[ou]l>/g, '$&\n')
    .replaceAll('<br />', '\n');
  return DomUtils.textContent(parseDocument(html));
}
