import { resolve } from 'node:path';
import { IndexedFolder, indexIn } from '../documents/indexed-folder';
import { documentsRoot } from '../documents/list-documents';

/** A quoted sentence with its location. */
export interface Citation {
  readonly file: string;
  /** See `Location`. */
  readonly line: number;
  readonly text: string;
}

/**
 * Reads the cited files again and returns the citations that are no longer valid, because the file is missing
 * or has another sentence at this location.
 */
export async function checkCitations(request: {
  readonly docs: string;
  readonly encoding?: string | undefined;
  readonly citations: readonly Citation[];
  /** Folder of the index. Default: no index is used. */
  readonly index?: string | undefined;
}): Promise<Citation[]> {
  const index = await indexIn(request.index);
  const folder = new IndexedFolder(rootOf(request.docs), index, Date.now, request.encoding);
  const sentences = new Map<string, ReadonlySet<string>>();
  for (const file of new Set(request.citations.map((citation) => citation.file)))
    sentences.set(file, await sentencesOf(folder, file));
  return request.citations.filter(({ file, line, text }) => {
    return sentences.get(file)?.has(`${line} ${text}`) !== true;
  });
}

function rootOf(docs: string): string {
  try {
    return documentsRoot(docs).root;
  } catch {
    return resolve(docs);
  }
}

async function sentencesOf(folder: IndexedFolder, file: string): Promise<Set<string>> {
  const document = await folder.read(file);
  if (document.kind === 'skipped') return new Set();
  const sentences = document.texts().flatMap((text) => text.sentences);
  return new Set(sentences.map((sentence) => `${sentence.line} ${sentence.text}`));
}
