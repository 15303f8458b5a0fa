import { isCadreError } from '../../../../core/errors/failures';
import type { ListedDocument } from '../documents/document';
import { IndexedFolder, indexIn } from '../documents/indexed-folder';
import { type Listing, listDocuments } from '../documents/list-documents';
import { type PlannedShard, planShards, work } from '../documents/shards';
import { parseQuestion } from '../text/question';
import type { PassageStatistics } from '../text/rank';
import { sampleStatistics } from './sample-statistics';

/** Overview of the documents for a question. */
export interface Survey {
  readonly documents: number;
  /** Number of files in unsupported formats. */
  readonly others: number;
  /** Empty if there are no documents. */
  readonly shards: readonly PlannedShard[];
  /** Statistics that all shards use for ranking. */
  readonly statistics: PassageStatistics & { readonly containing: number[] };
  /** Approximate number of documents that are not in the index. */
  readonly unindexed: number;
  /** Estimated reading time of one worker in seconds. */
  readonly seconds: number;
}

export type SurveyResult =
  ({ readonly kind: 'surveyed' } & Survey) | { readonly kind: 'refused'; readonly message: string };

/**
 * Default times in seconds, used if the sample is too small: per indexed document, and per byte of Markdown
 * that is not indexed.
 */
const SECONDS_A_DOCUMENT = 0.0002;
const SECONDS_A_BYTE = 1.5e-7;
/** Minimum cost of the parsed sample for a reliable measurement, in bytes of Markdown. */
const MEASURED_MINIMUM = 128 * 1024;

/** Lists the documents in a folder, divides them into shards, and estimates the reading time. */
export async function survey(request: {
  readonly question: string;
  readonly docs: string;
  readonly encoding?: string | undefined;
  readonly index?: string | undefined;
  /** Number of shards that are read concurrently. */
  readonly atOnce: number;
}): Promise<SurveyResult> {
  try {
    const listing = listDocuments(request.docs);
    return { kind: 'surveyed', ...(await surveyOf(request, listing)) };
  } catch (error) {
    if (isCadreError(error)) return { kind: 'refused', message: error.message };
    throw error;
  }
}

async function surveyOf(
  { question, index: cache, atOnce, encoding }: Parameters<typeof survey>[0],
  { root, documents, others }: Listing,
): Promise<Survey> {
  const index = await indexIn(cache);
  const indexed = Math.min(documents.length, index?.count(root) ?? 0);
  const folder = new IndexedFolder(root, index, Date.now, encoding);
  const { statistics, parsed } = await sampleStatistics(parseQuestion(question), documents, folder);
  index?.flush();
  const measured = parsed.work >= MEASURED_MINIMUM ? parsed.seconds / parsed.work : SECONDS_A_BYTE;
  const unindexed = documents.length - indexed;
  const share = unindexed / Math.max(1, documents.length);
  const seconds = share * totalWork(documents) * measured + documents.length * SECONDS_A_DOCUMENT;
  return {
    documents: documents.length,
    others: others.length,
    shards: documents.length === 0 ? [] : planShards(documents),
    statistics,
    unindexed,
    seconds: seconds / atOnce,
  };
}

function totalWork(documents: readonly ListedDocument[]): number {
  return documents.reduce((sum, document) => sum + work(document), 0);
}
