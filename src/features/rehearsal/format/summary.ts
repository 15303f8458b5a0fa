/** The words of a report, for the command line and the workbench. The report itself is never shortened. */
import { oneLine } from '../../../core/text/one-line';
import type { CallGroup, ExcusedGroup, RehearsalComparison } from '../client/rehearsal';
import { formatChange, formatValue } from '../core/format-change';
import { formatCount } from './cost';

/** Groups under one heading. */
export interface GroupSection {
  readonly title: string;
  readonly groups: readonly CallGroup[];
}

const VALUE_LENGTH = 40;
const SUMMARY_LENGTH = 300;
/** Number of equal characters that are shown before the first difference in a long value. */
const LEAD_LENGTH = 10;
const VERBS = [
  ['writes', 'write'],
  ['reads', 'read'],
  ['texts', 'answer'],
] as const;
const EXCUSES: Readonly<Record<ExcusedGroup['reason'], string>> = {
  judge: 'the judge or scorer accepts the text',
  prose: 'the field is named as prose',
  baseline: 'the wording also varies in the baseline',
  order: 'only the order of reads differs',
};

/** Returns the summary on one line. Long values are shown from their first difference. */
export function shortenSummary({ summary, field, changes: [example] = [] }: CallGroup): string {
  if (field === undefined || example === undefined) return oneLine(summary, SUMMARY_LENGTH);
  const [old, now] = [formatValue(example.before), formatValue(example.after)];
  let equal = 0;
  while (equal < old.length && old[equal] === now[equal]) equal += 1;
  const shorten = (text: string): string =>
    oneLine(equal > VALUE_LENGTH - LEAD_LENGTH ? `…${text.slice(equal - LEAD_LENGTH)}` : text, VALUE_LENGTH);
  const short = summary
    .split(formatChange(example.before, example.after))
    .join(`${shorten(old)} → ${shorten(now)}`);
  return oneLine(short, SUMMARY_LENGTH);
}

/** Returns the differences that count. */
export function listChangedSections(comparison: RehearsalComparison): GroupSection[] {
  return VERBS.map(([kind, verb]) => ({
    title: `${formatCount(comparison[kind].steps, 'step')} would ${verb} differently`,
    groups: comparison[kind].groups,
  })).filter(({ groups }) => groups.length > 0);
}

export function listExcusedSections({ excused = [] }: RehearsalComparison): GroupSection[] {
  return Object.entries(EXCUSES)
    .map(([reason, cause]) => ({
      title: `Excused, because ${cause}`,
      groups: excused.filter((group) => group.reason === reason),
    }))
    .filter(({ groups }) => groups.length > 0);
}

/** Returns undefined if a difference counts, or if nothing was compared. */
export function formatSame({ compared, changed }: RehearsalComparison): string | undefined {
  if (compared === 0 || changed > 0) return undefined;
  return `No differences that count in ${formatCount(compared, 'compared answer')}`;
}

export function formatUnscored(count: number): string {
  return `Not compared: ${formatCount(count, 'answer')} with another text, which counts only with \`--judge\` or \`--scorer\``;
}
