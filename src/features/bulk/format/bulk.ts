/** The lines of the preview and the report of an action by selection. */
import { countOf } from '../../../core/text/count-of';
import { oneLine } from '../../../core/text/one-line';
import { formatChangedCalls } from '../../../format/changed-calls';
import type { AnyAction, BulkItem, BulkPreview, BulkReport, BulkStatus, LeftItem } from '../core/bulk';

const MESSAGE_SHOWN = 300;
/** Number of ended tasks that are shown. A selection can have thousands, and none of them waits. */
const ENDED_SHOWN = 10;

const LEFT: Readonly<Record<LeftItem['reason'], string>> = {
  ended: 'These have ended, so no step waits for a retry:',
  refused: 'Left alone:',
  unreadable: 'These may or may not match, and are left alone:',
  needsDecision: 'Left alone, because a person must decide each one:',
};

const WORDS = {
  retry: { item: 'step', requested: 'retried', unneeded: 'no longer waiting' },
  cancel: { item: 'task', requested: 'asked to stop', unneeded: 'already stopping or ended' },
  dismiss: { item: 'turn', requested: 'dismissed', unneeded: 'already ended' },
  accept: { item: 'step', requested: 'accepted', unneeded: 'no longer waiting' },
} as const;

/** The totals come last, next to the command. */
export function formatBulkPreview({ action, items, left }: BulkPreview<AnyAction>): string[] {
  const groups = Object.entries(LEFT).flatMap(([reason, title]) => {
    const all = left.filter((one) => one.reason === reason);
    const shown = reason === 'ended' ? all.slice(-ENDED_SHOWN) : all;
    const hidden = all.length - shown.length;
    return [
      ...formatSection(title, shown),
      ...(hidden > 0 ? [`  and ${hidden} older ones, which --json lists`] : []),
    ];
  });
  const total = formatTotal(action, items);
  return [
    ...formatSection(`To ${action}:`, items),
    ...groups,
    `${total}${left.length === 0 ? '' : `. Left alone: ${left.length}`}.`,
  ];
}

function formatTotal(action: AnyAction, items: readonly BulkItem[]): string {
  if (items.length === 0) return `The selection has nothing to ${action}`;
  const tasks = countOf(new Set(items.map(({ id }) => id)).size, 'task');
  const their = items.length === 1 ? 'its' : 'their';
  return {
    retry: `This retries ${countOf(items.length, 'step')} of ${tasks}`,
    cancel: `This cancels ${tasks} and undoes ${their} steps, except those of batches`,
    dismiss: `This ends ${countOf(items.length, 'turn')}, refuses ${their} open calls and keeps ${their} work`,
    accept: `This continues ${tasks} with the results of the old inputs, and repeats no call`,
  }[action];
}

export function formatBulkReport(report: BulkReport<AnyAction>): string[] {
  const { action, items, counts } = report;
  const withStatus = (status: BulkStatus): BulkItem[] => items.filter((one) => one.status === status);
  return [
    ...formatSection('Left alone, because they have changed since the preview:', withStatus('changed')),
    ...formatSection('These requests have failed:', withStatus('failed')),
    `${formatBulkCounts(report)}.`,
    ...(action === 'retry' && counts.requested > 0 ? ['Steps that fail again return to `cadre inbox`.'] : []),
  ];
}

export function formatBulkCounts({ action, items, counts }: BulkReport<AnyAction>): string {
  const all = countOf(items.length, WORDS[action].item);
  const others = (['unneeded', 'changed', 'failed', 'pending'] as const).filter((one) => counts[one] > 0);
  return [
    `${counts.requested} of ${all} ${formatStatus(action, 'requested')}`,
    ...others.map((status) => `${counts[status]} ${formatStatus(action, status)}`),
  ].join(', ');
}

export function formatStatus(action: AnyAction, status: BulkStatus): string {
  return {
    requested: WORDS[action].requested,
    unneeded: WORDS[action].unneeded,
    changed: 'changed since the preview',
    failed: 'failed',
    pending: 'not tried',
  }[status];
}

function formatSection(title: string, items: readonly BulkItem[]): string[] {
  const lines = items.flatMap(({ id, message, command, changedCalls = [] }) => [
    message === undefined ? `  ${id}` : `  ${id}  ${oneLine(message, MESSAGE_SHOWN)}`,
    ...formatChangedCalls(changedCalls).map((line) => `    ${line}`),
    ...(command === undefined ? [] : [`    → ${command}`]),
  ]);
  return lines.length === 0 ? [] : [title, ...lines];
}
