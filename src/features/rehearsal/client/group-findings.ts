import { countOf } from '../../../core/count-of';
import type { CallRef } from '../call/types';
import type { Difference } from './compare-answers';
import type { CallGroup } from './rehearsal';

export interface Finding extends Pick<Difference, 'shape' | 'summary'> {
  readonly ref: CallRef;
}

const GROUPS_PER_SHAPE = 4;

/** Groups equal findings. If a shape has many variants, as with order ids, its rare ones form one group. */
export function groupFindings(findings: readonly Finding[]): CallGroup[] {
  return groupBy(findings, 'shape')
    .flatMap((ofShape) => {
      const variants = groupBy(ofShape, 'summary');
      if (variants.length <= GROUPS_PER_SHAPE) return variants.map((one) => mergeVariants([one]));
      const common = variants.slice(0, GROUPS_PER_SHAPE - 1).filter(({ length }) => length > 1);
      return [...common.map((one) => mergeVariants([one])), mergeVariants(variants.slice(common.length))];
    })
    .sort((a, b) => b.steps - a.steps);
}

export function countSteps(calls: readonly { readonly ref: CallRef }[]): number {
  return new Set(calls.map(({ ref }) => `${ref.task}\n${ref.step}`)).size;
}

function mergeVariants(variants: readonly (readonly Finding[])[]): CallGroup {
  const all = variants.flat();
  const others = variants.length === 1 ? '' : ` (and ${countOf(variants.length - 1, 'other variant')})`;
  return {
    summary: `${all[0]?.summary}${others}`,
    steps: countSteps(all),
    calls: [...new Set(all.map(({ ref }) => ref))],
  };
}

/** Returns the largest group first. */
function groupBy(findings: readonly Finding[], field: 'shape' | 'summary'): Finding[][] {
  const groups = new Map<string, Finding[]>();
  for (const finding of findings) {
    const group = groups.get(finding[field]) ?? [];
    groups.set(finding[field], group);
    group.push(finding);
  }
  return [...groups.values()].sort((a, b) => b.length - a.length);
}
