import { z } from 'zod';
import { CadreError } from '../../../../core/errors/failures';
import type { AgentContext } from '../../../../activities/agent-context';
import { defineAgent } from '../../../../activities/define-agent';
import type { AgentKnowledge } from '../../../../activities/crdt/learning';
import { runInWorkerThread } from '../worker-thread-pool';
import type { FindPassagesResult, PassageRequest, ShardFindings } from '../worker-threads/find-passages';
import { countOf } from '../../../../core/text/count-of';
import { indexFolder } from './index-folder';
import {
  docsSchema,
  encodingSchema,
  questionSchema,
  shardFindingsSchema,
  shardSchema,
  statisticsSchema,
} from './schemas';

/** Input of {@link research}. */
export const researchInput = z.object({
  question: questionSchema,
  docs: docsSchema,
  encoding: encodingSchema,
  shard: shardSchema.default({ index: 0, of: 1 }),
  statistics: statisticsSchema.optional(),
  searches: z
    .array(questionSchema)
    .max(4)
    .optional()
    .describe('The question in other words, which the documents may use'),
});

/**
 * Reads one shard of a folder and returns the passages that may answer the question, with their sentences.
 */
export const research = defineAgent({
  name: 'research',
  description: 'Finds the passages of Markdown, text, HTML, PDF and DOCX files that may answer a question',
  skills: ['read', 'search'],
  input: researchInput,
  output: shardFindingsSchema,
  policy: { startToClose: '30 minutes' },
  // Each question adds findings, and nothing relies on the old ones.
  memory: { maxEntries: 2000 },
  async act(request, context) {
    const findings = await findInShard(request, context);
    recordFindings(findings, context);
    return findings;
  },
});

/** Searches a shard for passages on the question. Throws DocumentsUnreadable. */
export async function findInShard(
  request: z.output<typeof researchInput>,
  context: AgentContext,
): Promise<ShardFindings> {
  const result = await search(request, context);
  if (result.kind === 'refused') throw new CadreError('DocumentsUnreadable', result.message);
  const { kind: _, ...findings } = result;
  return findings;
}

/** Records the chosen passages as a decision, and shares them with the other agents. */
export function recordFindings(findings: ShardFindings, { decide, knowledge }: AgentContext): void {
  const files = new Set(findings.candidates.map((candidate) => candidate.file));
  decide({
    type: 'passagesChosen',
    rationale: `${countOf(findings.candidates.length, 'passage')} from ${countOf(files.size, 'file')}`,
    evidence: {
      filesRead: findings.filesRead,
      passagesRead: findings.statistics.passages,
      files: [...files],
    },
  });
  share(findings, knowledge);
}

/** Interval of progress reports in heartbeats, in ms. */
const PROGRESS_INTERVAL = 1000;

async function search(
  request: Omit<PassageRequest, 'index' | 'progress'>,
  { signal, checkpoint }: AgentContext,
): Promise<FindPassagesResult> {
  const progress = new Int32Array(new SharedArrayBuffer(2 * Int32Array.BYTES_PER_ELEMENT));
  const tell = setInterval(() => {
    const [documentsRead = 0, of = 0] = progress;
    checkpoint({ documentsRead, of });
  }, PROGRESS_INTERVAL);
  try {
    return await runInWorkerThread('findPassages', { ...request, index: indexFolder(), progress }, signal);
  } finally {
    clearInterval(tell);
  }
}

/** Number of passages that are shared with other agents, the most relevant first. */
const PASSAGES_SHARED = 20;

/**
 * Adds the best passages and the number of documents read to the shared knowledge, which remains after the
 * task.
 */
function share({ candidates, filesRead, statistics }: ShardFindings, knowledge: AgentKnowledge): void {
  for (const { file, lines, headings } of candidates.slice(0, PASSAGES_SHARED)) {
    knowledge.set('findings').add({ file, lines, heading: headings.at(-1) ?? '' });
  }
  if (filesRead > 0) knowledge.growOnlyCounter('filesRead').increment(filesRead);
  if (statistics.passages > 0) knowledge.growOnlyCounter('passagesRead').increment(statistics.passages);
}
