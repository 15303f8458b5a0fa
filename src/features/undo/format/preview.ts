/** The sentences of an undo's preview, for the command line and the workbench. */
import { countOf } from '../../../core/text/count-of';
import type { StayReason, UndoItem, UndoPreview } from '../core/preview';
import { displayAgent, displayStep } from '../../../core/naming/display-names';
import { tenantOfTarget } from '../../../core/crdt/saving/saves';

const FILES = 'the changes to the files of the workspace';

const STAYS: Readonly<Record<StayReason, (item: UndoItem) => string>> = {
  step: (item) => `${formatItem(item)}: it has no \`compensate\`, or a person has skipped it`,
  tool: ({ name, count }) => `${countOf(count, 'call')} of the tool ${name}: it has no \`compensate\``,
  shared: (item) => `${formatItem(item)}: it belongs to the task that was forked`,
  knowledge: ({ name }) =>
    `some knowledge that ${displayAgent(name)} has saved: logs, grow-only types, removals or saves of an earlier release`,
  pivot: ({ count }) => `${countOf(count, 'row')} past the pivot`,
  tooLarge: ({ count }) => `${countOf(count, 'row')} whose input is too large for a task`,
  expired: ({ count }) => `${countOf(count, 'row')} whose task has expired or whose records are lost`,
};

export function formatItem({ name, step, count, subject }: UndoItem): string {
  if (subject === 'files') return FILES;
  const ofRows = step === undefined ? '' : ` in the rows of ${step}`;
  const tenant = subject === 'knowledge' ? tenantOfTarget(name) : undefined;
  if (tenant !== undefined) return `the knowledge that was saved for the tenant ${tenant}${ofRows}`;
  if (subject === 'knowledge') return `the knowledge that ${displayAgent(name)} has saved${ofRows}`;
  if (subject === 'memory') return `what was saved in the memory of users${ofRows}`;
  if (step === undefined) return `${countOf(count, 'step')} of ${displayAgent(name)}`;
  return step === name || displayAgent(name) !== name ? displayStep(step) : `${displayStep(step)} (${name})`;
}

export function formatStaying(item: UndoPreview['stays'][number]): string {
  if (item.subject === 'files') return `${FILES}: a later turn has changed files too`;
  return STAYS[item.reason](item);
}

/** Returns the warnings of the preview of one task, turn or batch. */
export function listWarnings(preview: UndoPreview): string[] {
  return [formatForks(preview) ?? [], preview.warnings?.map(({ message }) => message) ?? []].flat();
}

export function formatForks({ forks }: UndoPreview): string | undefined {
  if (forks.length === 0) return undefined;
  return `These forks rely on effects that will be undone: ${forks.join(', ')}`;
}
