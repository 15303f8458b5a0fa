import { copyFileSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { locatorOf } from '../../../../../src/features/research/worker/documents/locator';
import { optionalPackage } from '../../../../../src/util/optional-package';
import { blocksOfLines } from '../../../../../src/features/research/worker/documents/pdf-layout';
import { runInWorkerThread } from '../../../../../src/features/research/worker/worker-thread-pool';
import { removeTemporaryFolders, temporaryFolder } from './temporary-folder';

// Reads files with the real packages, in worker threads, because Jest cannot load a dependency of unpdf. Run
// `npm run build` first.

const FIXTURES = join(__dirname, 'fixtures');
const whole = { index: 0, of: 1 };
const { signal } = new AbortController();

afterAll(removeTemporaryFolders);

async function search(docs: string, question: string) {
  const found = await runInWorkerThread('findPassages', { question, docs, shard: whole }, signal);
  if (found.kind === 'refused') throw new Error(found.message);
  const sentences = found.candidates.flatMap(({ file, sentences: all }) =>
    all.map((one) => ({ ...one, file })),
  );
  return { ...found, sentences };
}

const bytesOf = (file: string): Buffer => readFileSync(join(FIXTURES, file));

describe('a PDF', () => {
  it('is cited by the page on which the sentence starts', async () => {
    const { sentences } = await search(FIXTURES, 'Which policy does the company show for the ferry?');
    const found = sentences.find(({ text }) => text.includes('insures'));
    expect(found?.text).toBe(
      'The company insures the ferry against fire and against collision, and it shows the policy to the harbour office every spring.',
    );
    expect(locatorOf(found ?? { file: '', line: 0 })).toBe('lease.pdf p. 1');
    const { sentences: ending } = await search(FIXTURES, 'How does the berth lease end, with what notice?');
    expect(ending).toContainEqual({
      file: 'lease.pdf',
      line: 2,
      kind: 'paragraph',
      text: 'Either party ends the berth lease with a notice of nine months in writing.',
    });
  });

  it('has headings by letter size and items by bullets, without running headers', async () => {
    const { candidates } = await search(FIXTURES, 'Who repairs the quay walls of the harbour?');
    const passage = candidates.find(({ headings }) => headings.includes('Repairs'));
    expect(passage?.headings).toEqual(['Berth lease', 'Repairs']);
    expect(passage?.sentences.map(({ kind, text }) => [kind, text])).toEqual([
      ['item', 'The harbour office repairs the quay walls at its own cost.'],
      ['item', 'The ferry company repairs what its ferry has damaged at the berth.'],
    ]);
    expect(JSON.stringify(candidates)).not.toContain('version 3');
  });

  it('that cannot be read is mentioned in a note', async () => {
    const docs = temporaryFolder({
      'cut.pdf': bytesOf('lease.pdf').subarray(0, 600),
      'empty.pdf': '',
      'locked.pdf': bytesOf('locked.pdf'),
      'pictures.pdf': bytesOf('pictures.pdf'),
      'text.pdf': 'not a PDF at all',
    });
    const { filesRead, notes } = await search(docs, 'Why?');
    expect(filesRead).toBe(0);
    expect(notes).toEqual([
      { file: 'cut.pdf', problem: 'is damaged: Invalid PDF structure.' },
      { file: 'empty.pdf', problem: 'is empty' },
      { file: 'locked.pdf', problem: 'is protected by a password' },
      { file: 'pictures.pdf', problem: 'contains no text; its pages may be images' },
      { file: 'text.pdf', problem: 'is damaged: Invalid PDF structure.' },
    ]);
  });

  it('names its pages without text', async () => {
    const { notes } = await search(temporaryFolder({ 'a.pdf': bytesOf('partly-scanned.pdf') }), 'Why?');
    expect(notes).toEqual([
      { file: 'a.pdf', problem: 'has no text on pages 2-3, 5; scanned pages are not read' },
    ]);
  });

  it('leaves out headers and footers of several lines, so that a sentence continues over pages', () => {
    const line = (page: number, y: number, text: string) => ({ page, y, text, size: 10, spans: [] });
    const pages = ['A tug may leave', 'only if the wind', 'is below six knots.'].flatMap((text, index) => [
      line(index + 1, 760, 'Harbour rules'),
      line(index + 1, 700, text),
      line(index + 1, 52, 'Printed copies do not count'),
      line(index + 1, 40, `Page ${index + 1} of 3`),
    ]);
    expect(blocksOfLines(pages).map(({ text }) => text)).toEqual([
      'A tug may leave only if the wind is below six knots.',
    ]);
  });

  it('continues paragraphs over columns and pages, and separates other blocks', () => {
    const line = (page: number, y: number, text: string) => ({ page, y, text, size: 10, spans: [] });
    const blocks = blocksOfLines([
      line(1, 700, 'The first column ends in the'),
      line(1, 688, 'middle of'),
      line(1, 700, 'a sentence. It ends there.'),
      line(1, 660, 'This is another paragraph.'),
      line(2, 700, 'And this one begins a page.'),
    ]);
    expect(blocks.map(({ text }) => text)).toEqual([
      'The first column ends in the middle of a sentence. It ends there.',
      'This is another paragraph.',
      'And this one begins a page.',
    ]);
  });
});

describe('a DOCX file', () => {
  it('is cited by paragraph, not counting empty ones, with a table row as one', async () => {
    const { sentences } = await search(FIXTURES, 'How often is the crane inspected, and what does it lift?');
    const cited = sentences.filter(({ file }) => file === 'minutes.docx');
    expect(cited.map((one) => [locatorOf(one), one.text])).toEqual([
      ['minutes.docx para. 2', 'The board of the harbour met on the second of May in the old customs house.'],
      ['minutes.docx para. 3', 'The crane is inspected by an engineer from outside every six months.'],
      ['minutes.docx para. 4', 'Crane | The north crane lifts forty tonnes at most'],
      ['minutes.docx para. 5', 'Tug | The small tug tows ships of ninety metres'],
      ['minutes.docx para. 6', 'The next meeting of the board takes place in the second week of July.'],
    ]);
  });

  it('that cannot be read is mentioned in a note', async () => {
    const other = bytesOf('minutes.docx').toString('latin1').replaceAll('w:body', 'w:bxdy');
    const docs = temporaryFolder({
      'cut.docx': bytesOf('minutes.docx').subarray(0, 600),
      'other.docx': Buffer.from(other, 'latin1'),
      'text.docx': 'not a DOCX file at all, but long enough',
    });
    const { notes } = await search(docs, 'Why?');
    expect(notes.map(({ file, problem }) => [file, problem.replace(/:.*/, '')])).toEqual([
      ['cut.docx', 'is not a DOCX file'],
      ['other.docx', expect.stringMatching(/is damaged|contains no text/)],
      ['text.docx', 'is not a DOCX file'],
    ]);
  });

  it('that unpacks to a very large size is mentioned in a note', async () => {
    const docs = temporaryFolder();
    copyFileSync(join(FIXTURES, 'minutes.docx'), join(docs, 'plain.docx'));
    const bytes = Buffer.from(bytesOf('minutes.docx'));
    bytes.writeUInt32LE(0xf0000000, bytes.indexOf('PK\u0001\u0002') + 24);
    const bomb = temporaryFolder({ 'bomb.docx': bytes });
    expect((await search(docs, 'Why?')).notes).toEqual([]);
    expect((await search(bomb, 'Why?')).notes).toEqual([
      { file: 'bomb.docx', problem: 'unpacks to more than 256 MB' },
    ]);
  });
});

describe('a package that is not installed', () => {
  it.each(['MODULE_NOT_FOUND', 'ERR_MODULE_NOT_FOUND'])('is mentioned in a note (%s)', async (code) => {
    const missing = () => Promise.reject(Object.assign(new Error('Cannot find it'), { code }));
    expect(await optionalPackage('unpdf', missing)).toEqual({
      kind: 'skipped',
      problem: 'requires the package unpdf: npm install "unpdf@^3.1.0"',
      passing: true,
    });
  });

  it('is distinguished from a broken one', async () => {
    await expect(optionalPackage('unpdf', () => Promise.reject(new Error('broken')))).rejects.toThrow(
      'broken',
    );
  });
});
