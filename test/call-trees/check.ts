/**
 * Chooses the trees of a run, and reports those that break a rule.
 *
 * - `CADRE_TEST_SEEDS=7,40-60` chooses the seeds.
 * - `CADRE_TEST_TREE` repeats the tree that a failure has printed.
 * - `CADRE_TEST_SHRINK` limits the shrinking of each test's failures, in ms.
 */
import { readSeeds, splitSeeds } from '../support/seeds';
import { type Host, drawTree } from './draw';
import { formatTree } from './format';
import { type Outcome, findViolations } from './rules';
import { type Play, shrink } from './shrink';
import type { Tree } from './tree';

const { CADRE_TEST_SEEDS, CADRE_TEST_TREE, CADRE_TEST_SHRINK = 30_000 } = process.env;

export const HAS_DEFAULT_SEEDS = (CADRE_TEST_SEEDS ?? CADRE_TEST_TREE) === undefined;

/** Returns the rows of `test.each`: the first seed, the last seed and the trees of each test. */
export function chooseTrees(host: Host, count: number, perTest: number): [number, number, Tree[]][] {
  const batches = CADRE_TEST_TREE
    ? [[JSON.parse(CADRE_TEST_TREE) as Tree]]
    : splitSeeds(readSeeds(count), perTest).map((seeds) => seeds.map((seed) => drawTree(seed, host)));
  return batches.map((trees) => [trees[0]?.seed ?? 0, trees.at(-1)?.seed ?? 0, trees]);
}

/** Throws if a tree has broken a rule. `play` runs smaller trees, to find the smallest that breaks it. */
export async function checkOutcomes(outcomes: readonly Outcome[], play: Play): Promise<void> {
  const deadline = Date.now() + Number(CADRE_TEST_SHRINK);
  const reports: string[] = [];
  for (const outcome of outcomes) {
    const [first] = findViolations(outcome);
    if (first !== undefined) reports.push(formatReport(await shrink(outcome, first.rule, play, deadline)));
  }
  if (reports.length > 0)
    throw new Error([`${reports.length} of ${outcomes.length} trees break a rule.`, ...reports].join('\n\n'));
}

/** Shows the first violation of each rule. */
function formatReport(outcome: Outcome): string {
  const { tree } = outcome;
  const violations = findViolations(outcome).filter(
    ({ rule }, index, all) => all.findIndex((other) => other.rule === rule) === index,
  );
  return [
    ...violations.map(({ rule, detail }) => `Seed ${tree.seed} breaks the rule "${rule}".\n  ${detail}`),
    formatTree(tree),
    `CADRE_TEST_TREE='${JSON.stringify(tree)}'`,
  ].join('\n');
}
