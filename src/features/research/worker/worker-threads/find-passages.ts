import { isCadreError } from '../../../../core/errors/failures';
import { byCodeUnit } from '../../../../core/values/by-code-unit';
import type { Note } from '../documents/document';
import type { IndexedDocument } from '../documents/indexed-document';
import { IndexedFolder, indexIn } from '../documents/indexed-folder';
import { type Listing, listDocuments } from '../documents/list-documents';
import { extensionOf } from '../documents/locator';
import type { Shard } from '../documents/shards';
import { type Question, parseQuestion } from '../text/question';
import type { PassageStatistics, RankedText } from '../text/rank';
import { type Candidate, byPlace } from './candidate';
import { PassageCounter, StatisticsCounter } from './passage-counter';
import { sampleStatistics } from './sample-statistics';
import { TopPassages } from './top-passages';

/** Findings of one shard on a question. */
export interface ShardFindings {
  readonly filesRead: number;
  /** Sorted by file and position. */
  readonly candidates: Candidate[];
  /** Statistics of all passages in the shard, not only of the candidates. */
  readonly statistics: PassageStatistics & { readonly containing: number[] };
  readonly notes: Note[];
  /** Number of further notes that were left out. */
  readonly notesOmitted: number;
  /** Number of files in unsupported formats, by extension. */
  readonly otherFormats: Record<string, number>;
}

export type FindPassagesResult =
  ({ readonly kind: 'found' } & ShardFindings) | { readonly kind: 'refused'; readonly message: string };

/** Arguments of {@link findPassages}. */
export interface PassageRequest {
  readonly question: string;
  readonly docs: string;
  readonly encoding?: string | undefined;
  readonly shard: Shard;
  /** Statistics for ranking, the same for all shards of a folder. Default: those of a sample of the shard. */
  readonly statistics?: PassageStatistics | undefined;
  /** Rephrased questions. Their best passages become candidates too. Default: none. */
  readonly searches?: readonly string[] | undefined;
  /** Folder of the index. Default: no index is used. */
  readonly index?: string | undefined;
  /** Progress as two numbers: documents read, and total number of documents. */
  readonly progress?: Int32Array;
}

export const NOTES_MAXIMUM = 20;

/** Reads the documents of a shard and returns the passages that mention concepts of the question. */
export async function findPassages(request: PassageRequest): Promise<FindPassagesResult> {
  try {
    const listing = listDocuments(request.docs, request.shard);
    return { kind: 'found', ...(await searchShard(request, listing)) };
  } catch (error) {
    if (isCadreError(error)) return { kind: 'refused', message: error.message };
    throw error;
  }
}

async function searchShard(request: PassageRequest, listing: Listing): Promise<ShardFindings> {
  const { progress = new Int32Array(2) } = request;
  const question = parseQuestion(request.question);
  const index = await indexIn(request.index);
  const folder = new IndexedFolder(listing.root, index, Date.now, request.encoding);
  const fits = request.statistics?.containing.length === question.concepts.length;
  const statistics =
    (fits ? request.statistics : undefined) ??
    (await sampleStatistics(question, listing.documents, folder)).statistics;
  const others = [];
  for (const text of request.searches ?? []) {
    const other = parseQuestion(text);
    const sampled = await sampleStatistics(other, listing.documents, folder);
    others.push({ counter: new PassageCounter(other), top: new TopPassages(other, sampled.statistics) });
  }
  const search = new ShardSearch(question, statistics, others);
  const notes = [...listing.notes];
  let filesRead = 0;
  progress[1] = listing.documents.length;
  for (const { file } of listing.documents) {
    const document = await folder.read(file);
    progress[0] = (progress[0] ?? 0) + 1;
    if (document.kind === 'skipped') {
      notes.push({ file, problem: document.problem });
      continue;
    }
    filesRead++;
    if (document.flaw !== undefined) notes.push({ file, problem: document.flaw });
    if (!search.add(file, document)) notes.push({ file, problem: 'contains no sentence that can be cited' });
  }
  index?.flush();
  const sorted = notes.sort((left, right) => byCodeUnit(left.file, right.file));
  return {
    filesRead,
    ...search.finish(),
    notes: sorted.slice(0, NOTES_MAXIMUM),
    notesOmitted: Math.max(0, sorted.length - NOTES_MAXIMUM),
    otherFormats: countExtensions(listing.others),
  };
}

/** A search with a rephrased question. */
interface OtherSearch {
  readonly counter: PassageCounter;
  readonly top: TopPassages;
}

class ShardSearch {
  private readonly counter: PassageCounter;
  private readonly sum: StatisticsCounter;
  private readonly top: TopPassages;

  constructor(
    question: Question,
    statistics: PassageStatistics,
    private readonly others: readonly OtherSearch[],
  ) {
    this.counter = new PassageCounter(question);
    this.sum = new StatisticsCounter(question);
    this.top = new TopPassages(question, statistics);
  }

  /** Adds a document. Returns true if it has a sentence that can be cited. */
  add(file: string, document: IndexedDocument): boolean {
    const passages = this.counter.count(file, document);
    this.sum.add(passages);
    passages.forEach((passage, at) => {
      if (isCandidate(passage, document, at)) this.top.add({ ...passage, file, document, at });
    });
    for (const { counter, top } of this.others) {
      counter.count(file, document).forEach((passage, at) => {
        const asked = passages[at];
        if (asked === undefined || !isCandidate(passage, document, at)) return;
        top.add({ ...passage, file, document, at, asked });
      });
    }
    return document.spans.some((span) => span.sentences > 0);
  }

  finish(): Pick<ShardFindings, 'candidates' | 'statistics'> {
    const found = [this.top, ...this.others.map(({ top }) => top)].flatMap((top) => top.candidates());
    const byStart = new Map(found.map((one) => [`${one.file}\n${one.lines[0]}\n${one.lines[1]}`, one]));
    const candidates = this.others.length === 0 ? found : [...byStart.values()].sort(byPlace);
    return { candidates, statistics: this.sum.sum() };
  }
}

function isCandidate({ counts }: RankedText, document: IndexedDocument, at: number): boolean {
  return document.spans[at]?.sentences !== 0 && counts.some((count) => count > 0);
}

function countExtensions(files: readonly string[]): Record<string, number> {
  const counts = new Map<string, number>();
  for (const file of files) counts.set(extensionOf(file), (counts.get(extensionOf(file)) ?? 0) + 1);
  return Object.fromEntries([...counts].sort(([left], [right]) => byCodeUnit(left, right)));
}
