import { countOf } from '../../../core/text/count-of';
import { omitUndefined } from '../../../core/values/omit-undefined';
import type { CallRef } from '../call/types';
import type { Difference } from './compare-answers';
import type { CallGroup } from './rehearsal';

export interface Finding
  extends Pick<Difference, 'shape' | 'summary' | 'field' | 'change'>,
    Partial<Pick<Difference, 'aspect'>> {
  readonly ref: CallRef;
}

const GROUPS_PER_SHAPE = 4;
const RANKS = { value: 0, order: 1, facts: 2, presence: 3, wording: 4, answer: 5 } as const;

/** Groups findings by field or by tools. Numbers, booleans, choices and ids come first, then the larger groups. */
export function groupFindings(findings: readonly Finding[]): CallGroup[] {
  return groupBy(findings, 'shape')
    .flatMap((ofShape) => {
      const rank = RANKS[ofShape[0]?.aspect ?? 'value'];
      return splitShape(ofShape).map((variants) => ({ rank, group: mergeVariants(variants) }));
    })
    .sort((a, b) => a.rank - b.rank || b.group.steps - a.group.steps)
    .map(({ group }) => group);
}

export function countSteps(calls: readonly { readonly ref: CallRef }[]): number {
  return new Set(calls.map(({ ref }) => `${ref.task}\n${ref.step}`)).size;
}

/** The variants of a text form one group. If another shape has many variants, as with order ids, its rare ones do. */
function splitShape(findings: readonly Finding[]): Finding[][][] {
  const variants = groupBy(findings, 'summary');
  if (findings.some(({ field, aspect }) => field !== undefined && aspect !== 'value')) return [variants];
  if (variants.length <= GROUPS_PER_SHAPE) return variants.map((one) => [one]);
  const common = variants.slice(0, GROUPS_PER_SHAPE - 1).filter(({ length }) => length > 1);
  return [...common.map((one) => [one]), variants.slice(common.length)];
}

/** The example of a number is its largest change. */
function mergeVariants(variants: readonly (readonly Finding[])[]): CallGroup {
  const all = variants.flat().sort((a, b) => measureChange(b) - measureChange(a));
  const others = variants.length === 1 ? '' : ` (and ${countOf(variants.length - 1, 'other variant')})`;
  const changes = all.flatMap(({ ref, change }) => (change ? [{ call: ref, ...change }] : []));
  return {
    summary: `${all[0]?.summary}${others}`,
    steps: countSteps(all),
    calls: [...new Set(all.map(({ ref }) => ref))],
    ...omitUndefined({ field: all[0]?.field }),
    ...(changes.length > 0 && { changes }),
  };
}

function measureChange({ change: { before, after } = {} }: Finding): number {
  return typeof before === 'number' && typeof after === 'number' ? Math.abs(after - before) : 0;
}

/** Returns the largest group first. */
function groupBy(findings: readonly Finding[], field: 'shape' | 'summary'): Finding[][] {
  const groups = Map.groupBy(findings, (finding) => finding[field]);
  return [...groups.values()].sort((a, b) => b.length - a.length);
}
