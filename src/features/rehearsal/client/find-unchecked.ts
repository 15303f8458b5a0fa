/** Finds the parts of a rehearsal that look checked, but are not. */
import { countOf } from '../../../core/text/count-of';
import { type Excuse, type ScoredDifference, matchesField } from './excuse-differences';
import type { ComparedCall } from './read-steps';
import type { PlannedCall } from './rehearsal-records';

type Compared = PlannedCall & ComparedCall;

/** Returns true for the plain text of an answer that no scorer has seen. */
export function isUnscored({ aspect, verdict }: ScoredDifference): boolean {
  return aspect === 'answer' && verdict === undefined;
}

/** Returns a problem for each agent whose answers differ, although no tool call, field or text was compared. */
export function listUncheckedAgents(calls: readonly Compared[], excuse: Excuse): string[] {
  const isUnchecked = (one: ScoredDifference): boolean =>
    isUnscored(one) || excuse(one) === 'prose' || (excuse(one) === 'baseline' && one.verdict === undefined);
  return [...new Set(calls.map(({ ref }) => ref.agent))].flatMap((agent) => {
    const own = calls.filter(({ ref }) => ref.agent === agent);
    const unchecked = own.flatMap(({ differences }) => differences.filter(isUnchecked));
    const skipped = new Set(unchecked.map(({ field }) => field));
    const isChecked = own.some(
      ({ hasToolCalls, outputFields }) => hasToolCalls || outputFields.some((field) => !skipped.has(field)),
    );
    if (isChecked || unchecked.length === 0) return [];
    const { size } = new Set(unchecked.map(({ ref }) => ref));
    const isProse = unchecked.some((one) => excuse(one) === 'prose');
    return [
      `${countOf(size, 'answer')} of ${agent ?? 'the agent'} ${size === 1 ? 'differs' : 'differ'}, and no field or text was compared. Pass \`--judge\` or \`--scorer\`${isProse ? ' instead of `--prose`' : ''}`,
    ];
  });
}

/** Returns a warning if changed texts of write tools are excused without a verdict. Such a text can promise anything. */
export function warnOfUnjudgedWrites(differences: readonly ScoredDifference[], excuse: Excuse): string[] {
  const unjudged = differences.filter(
    (one) => one.kind === 'writes' && one.verdict === undefined && excuse(one) !== undefined,
  );
  if (unjudged.length === 0) return [];
  const fields = [...new Set(unjudged.flatMap(({ field }) => field ?? []))].sort().join(', ');
  const isProse = unjudged.some((one) => excuse(one) === 'prose');
  return [
    `No judge has read the changed texts of write tools: ${fields}. To check their meaning, pass \`--judge\` or \`--scorer\`${isProse ? ' instead of `--prose`' : ''}`,
  ];
}

/** Returns a warning for each name in `prose` that matches no text of the compared answers. */
export function listUnusedProse(calls: readonly Compared[], prose: readonly string[] = []): string[] {
  if (calls.length === 0) return [];
  const fields = [...new Set(calls.flatMap(({ textFields }) => textFields))].sort();
  return prose
    .filter((name) => !fields.some((field) => matchesField(name, field)))
    .map(
      (name) =>
        `\`--prose ${name}\` matches no text field of the compared answers, which have ${fields.join(', ') || 'none'}. Numbers, booleans, choices and ids always count`,
    );
}
