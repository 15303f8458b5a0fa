import { byCodeUnit } from '../../../../core/values/by-code-unit';
import type { ListedDocument } from '../documents/document';
import type { IndexedFolder } from '../documents/indexed-folder';
import { work } from '../documents/shards';
import type { Question } from '../text/question';
import type { PassageStatistics } from '../text/rank';
import { PassageCounter, StatisticsCounter } from './passage-counter';
import { fnvHash } from '../../../../core/values/fnv-hash';

const SAMPLE = 128;
/** Maximum cost of reading the sample, in bytes of Markdown. This takes about half a second. */
const SAMPLE_WORK = 4 * 1024 * 1024;
/**
 * Number of documents that are not measured, since the first ones take longer until the code is optimised.
 */
const WARM_UP = 32;

/**
 * Returns ranking statistics for a folder. Reads all documents if there are few, otherwise a sample chosen by
 * a hash of the paths. The result depends only on the folder, so all shards rank in the same way.
 */
export async function sampleStatistics(
  question: Question,
  documents: readonly ListedDocument[],
  folder: IndexedFolder,
): Promise<Sample> {
  const counter = new PassageCounter(question);
  const sum = new StatisticsCounter(question);
  const parsed = { work: 0, seconds: 0 };
  let done = 0;
  for (const document of sampleOf(documents)) {
    if (done > 0 && done + work(document) > SAMPLE_WORK) continue;
    done += work(document);
    const before = folder.parsed;
    const began = performance.now();
    const indexed = await folder.read(document.file);
    if (folder.parsed > Math.max(before, WARM_UP)) {
      parsed.work += work(document);
      parsed.seconds += (performance.now() - began) / 1000;
    }
    if (indexed.kind === 'skipped') continue;
    sum.add(counter.count(document.file, indexed));
  }
  return { statistics: sum.sum(), parsed };
}

/** Result of reading a sample of documents. */
export interface Sample {
  readonly statistics: PassageStatistics & { readonly containing: number[] };
  /** Time for parsing documents that were not in the index, and their cost in bytes of Markdown. */
  readonly parsed: { readonly work: number; readonly seconds: number };
}

function sampleOf(documents: readonly ListedDocument[]): ListedDocument[] {
  if (documents.length <= SAMPLE) return [...documents];
  return documents
    .map((document) => ({ document, rank: fnvHash(document.file) }))
    .sort((left, right) => left.rank - right.rank || byCodeUnit(left.document.file, right.document.file))
    .slice(0, SAMPLE)
    .map(({ document }) => document);
}
