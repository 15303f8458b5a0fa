import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { analyse } from '../../src/features/research/worker/worker-threads/analyse';
import { answer as answerNow } from '../features/research/worker/agents/answer';
import { standsInSource } from '../features/research/worker/agents/stands-in-source';
import { SOAK } from '../support/size';

// Asks questions that the built-in agents must be able to answer, without threads or a server.

interface Golden {
  readonly question: string;
  /** Files that the report must cite. The short answer cites no others. */
  readonly cites: readonly string[];
  readonly differs: readonly (readonly string[])[];
  readonly gaps: readonly string[];
}

const HANDBOOK = join(__dirname, '../../examples/handbook');
const golden = JSON.parse(
  readFileSync(join(__dirname, '../../examples/handbook.questions.json'), 'utf8'),
) as Golden[];

/** Answers by question and number of shards, shared by all tests. */
const answers = new Map<string, ReturnType<typeof answerNow>>();

function answer(...of: Parameters<typeof answerNow>): ReturnType<typeof answerNow> {
  const key = JSON.stringify(of);
  const known = answers.get(key) ?? answerNow(...of);
  answers.set(key, known);
  return known;
}

describe.each(golden)('the handbook on "$question"', ({ question, cites, differs, gaps }) => {
  it('cites the files that hold the answer', async () => {
    const { cited } = await answer(question, HANDBOOK);
    const files = [...new Set(cited.map((quote) => quote.file))];
    expect(files).toEqual(expect.arrayContaining([...cites]));
    expect(files.length === 0).toBe(cites.length === 0);
  });

  it('takes the short answer from one of these files', async () => {
    const { analysis } = await answer(question, HANDBOOK);
    const first = analysis.parts.flatMap(
      (_, part) => analysis.findings.find((one) => one.part === part) ?? [],
    );
    expect(first.filter((finding) => !cites.includes(finding.file))).toEqual([]);
  });

  it('shows all differences between sources, and no others', async () => {
    const { analysis } = await answer(question, HANDBOOK);
    const found = analysis.differences.map(({ left, right }) => [left.says, right.says].sort());
    expect(found).toEqual(differs.map((pair) => [...pair].sort()));
  });

  it('names all parts without an answer, and no others', async () => {
    const { analysis } = await answer(question, HANDBOOK);
    expect(analysis.gaps.map((gap) => gap.part)).toEqual(gaps);
  });

  it('quotes every sentence from the line it cites', async () => {
    const { cited } = await answer(question, HANDBOOK);
    expect(cited.filter((quote) => !standsInSource(HANDBOOK, quote))).toEqual([]);
  });

  it('gives the same report for any number of shards', async () => {
    const whole = await answer(question, HANDBOOK, 1);
    for (const shards of SOAK ? [2, 4, 8, 12] : [4, 12])
      expect((await answer(question, HANDBOOK, shards)).report).toBe(whole.report);
  });

  it('gives the same analysis for any order of the shards', async () => {
    const { analysis, shards } = await answer(question, HANDBOOK, 4);
    expect(analyse({ question, shards: shards.toReversed() })).toEqual(analysis);
  });

  it('is small enough for the history', async () => {
    const { shards } = await answer(question, HANDBOOK);
    for (const shard of shards) expect(JSON.stringify(shard).length).toBeLessThan(24 * 1024);
  });
});

describe('the golden questions', () => {
  it('are at least twelve, and the first shows an agreement, a difference and a gap', async () => {
    expect(golden.length).toBeGreaterThanOrEqual(12);
    const { report } = await answer(golden[0]?.question ?? '', HANDBOOK);
    expect(report.match(/^## .*$/gm)).toEqual([
      '## Short answer',
      '## What the sources agree on',
      '## What one source says',
      '## Sources differ — check',
      '## What the sources do not answer',
      '## Sources',
    ]);
  });

  it('find exactly the two differences that the handbook holds', async () => {
    const found = new Set<string>();
    for (const { question } of golden) {
      const { analysis } = await answer(question, HANDBOOK);
      for (const { left, right } of analysis.differences)
        found.add([left.says, right.says].sort().join(' / '));
    }
    expect([...found].sort()).toEqual(['30 days / 35 days', '30 seconds / 60 seconds']);
  });
});
