import { z } from 'zod';
import { EXPECTED_ENCODING, isEncoding } from '../../../../util/files/decode-text';
import type { Shard } from '../documents/shards';
import type { Analysis } from '../worker-threads/analyse';
import type { ShardFindings } from '../worker-threads/find-passages';

/**
 * Schemas of the data that the built-in agents pass to each other. Their types are defined in the code that
 * creates the data.
 */

export const questionSchema = z.string().trim().min(1);
export const docsSchema = z.string().min(1);
export const encodingSchema = z.string().refine(isEncoding, `Expected ${EXPECTED_ENCODING}`).optional();

const note = z.object({ file: z.string(), problem: z.string() });
/** Line number. PDF files use page numbers, and DOCX files paragraph numbers. */
const line = z.int().min(1);
const count = z.int().min(0);
const under = z.string().optional();
const quote = z.object({ text: z.string(), file: z.string(), line, under });
const formats = z.record(z.string(), count);

export const shardSchema = z
  .object({
    index: count,
    of: z.int().min(1),
    from: z.string().optional(),
    before: z.string().optional(),
  })
  .describe(
    'A share of the documents, by path: from `from` up to but not including `before`',
  ) satisfies z.ZodType<Shard>;

export const statisticsSchema = z
  .object({
    passages: count,
    words: count,
    containing: z.array(count),
    documents: z.array(count).optional(),
    about: z.array(count).optional(),
  })
  .describe(
    'Ranking statistics: the number of passages, of their words, and of passages and documents that mention each concept',
  );

export const shardFindingsSchema = z.object({
  filesRead: count,
  candidates: z.array(
    z.object({
      file: z.string(),
      lines: z.tuple([line, line]),
      headings: z.array(z.string()),
      words: count,
      counts: z.array(z.number().min(0)),
      sentences: z.array(
        z.object({ text: z.string(), line, kind: z.enum(['paragraph', 'item', 'row']), under }),
      ),
    }),
  ),
  statistics: statisticsSchema,
  notes: z.array(note),
  notesOmitted: count.default(0),
  otherFormats: formats,
}) satisfies z.ZodType<ShardFindings>;

const claim = quote.extend({ says: z.string() });

export const analysisSchema = z.object({
  parts: z.array(z.string()),
  findings: z.array(quote.extend({ part: count, support: z.array(quote) })),
  differences: z.array(
    z.object({ kind: z.enum(['number', 'negation', 'opposite']), left: claim, right: claim }),
  ),
  gaps: z.array(
    z.object({ part: z.string(), missing: z.array(z.string()), closest: z.array(quote).optional() }),
  ),
  unmatched: z.array(z.string()).optional(),
  filesRead: count,
  notes: z.array(note),
  otherFormats: formats,
}) satisfies z.ZodType<Analysis>;

export const reportSchema = z.object({
  report: z.string().describe('Markdown'),
  sentences: count,
  citations: count,
  cited: z.array(quote).describe('All cited sentences, in their order in the report'),
  unconfirmed: z.array(quote).describe('Citations that were no longer found in their source'),
});
