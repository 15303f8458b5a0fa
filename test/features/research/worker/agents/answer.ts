import { composeReport } from '../../../../../src/features/research/worker/agents/report';
import { IndexedFolder, indexIn } from '../../../../../src/features/research/worker/documents/indexed-folder';
import { listDocuments } from '../../../../../src/features/research/worker/documents/list-documents';
import { planShards } from '../../../../../src/features/research/worker/documents/shards';
import { type Analysis, analyse } from '../../../../../src/features/research/worker/worker-threads/analyse';
import {
  type ShardFindings,
  findPassages,
} from '../../../../../src/features/research/worker/worker-threads/find-passages';
import { sampleStatistics } from '../../../../../src/features/research/worker/worker-threads/sample-statistics';
import { parseQuestion } from '../../../../../src/features/research/worker/text/question';
import type { Quote } from '../../../../../src/features/research/worker/worker-threads/find-differences';

/**
 * Answers a question like the built-in agents, without threads, a plan or a server. `index`: folder of the
 * index.
 */
export async function answer(
  question: string,
  docs: string,
  shards?: number,
  index?: string,
): Promise<{ analysis: Analysis; report: string; cited: Quote[]; shards: ShardFindings[] }> {
  const { root, documents } = listDocuments(docs);
  const sampled = await sampleStatistics(
    parseQuestion(question),
    documents,
    new IndexedFolder(root, await indexIn(index)),
  );
  const { statistics } = sampled;
  const found: ShardFindings[] = [];
  for (const { shard } of planShards(documents, shards)) {
    const result = await findPassages({ question, docs, shard, statistics, index });
    if (result.kind === 'refused') throw new Error(result.message);
    found.push(result);
  }
  const analysis = analyse({ question, shards: found, statistics });
  return { analysis, ...composeReport(question, analysis, []), shards: found };
}
