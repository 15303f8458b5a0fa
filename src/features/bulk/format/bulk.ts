/** The lines of the preview and the report of a retry or a cancellation by selection. */
import { countOf } from '../../../core/count-of';
import { oneLine } from '../../../core/one-line';
import type { BulkAction, BulkItem, BulkPreview, BulkReport, BulkStatus, LeftItem } from '../core/bulk';

const MESSAGE_SHOWN = 300;
/** Number of ended tasks that are shown. A selection can have thousands, and none of them waits. */
const ENDED_SHOWN = 10;

const LEFT: Readonly<Record<LeftItem['reason'], string>> = {
  ended: 'These have ended, so no step waits for a retry:',
  refused: 'Left alone:',
  unreadable: 'These may or may not match, and are left alone:',
  needsDecision: 'Left alone, because a person must decide each one:',
};

/** The totals come last, next to the command. */
export function formatBulkPreview({ action, items, left }: BulkPreview): string[] {
  const groups = Object.entries(LEFT).flatMap(([reason, title]) => {
    const all = left.filter((one) => one.reason === reason);
    const shown = reason === 'ended' ? all.slice(-ENDED_SHOWN) : all;
    const hidden = all.length - shown.length;
    return [
      ...formatSection(title, shown),
      ...(hidden > 0 ? [`  and ${hidden} older ones, which --json lists`] : []),
    ];
  });
  const tasks = countOf(new Set(items.map(({ id }) => id)).size, 'task');
  const total =
    items.length === 0
      ? `The selection has nothing to ${action}`
      : action === 'retry'
        ? `This retries ${countOf(items.length, 'step')} of ${tasks}`
        : `This cancels ${tasks} and undoes ${items.length === 1 ? 'its' : 'their'} steps, except those of batches`;
  return [
    ...formatSection(`To ${action}:`, items),
    ...groups,
    `${total}${left.length === 0 ? '' : `. Left alone: ${left.length}`}.`,
  ];
}

export function formatBulkReport(report: BulkReport): string[] {
  const { action, items, counts } = report;
  const withStatus = (status: BulkStatus): BulkItem[] => items.filter((one) => one.status === status);
  return [
    ...formatSection('Left alone, because they have changed since the preview:', withStatus('changed')),
    ...formatSection('These requests have failed:', withStatus('failed')),
    `${formatBulkCounts(report)}.`,
    ...(action === 'retry' && counts.requested > 0 ? ['Steps that fail again return to `cadre inbox`.'] : []),
  ];
}

export function formatBulkCounts({ action, items, counts }: BulkReport): string {
  const all = countOf(items.length, action === 'retry' ? 'step' : 'task');
  const others = (['unneeded', 'changed', 'failed', 'pending'] as const).filter((one) => counts[one] > 0);
  return [
    `${counts.requested} of ${all} ${formatStatus(action, 'requested')}`,
    ...others.map((status) => `${counts[status]} ${formatStatus(action, status)}`),
  ].join(', ');
}

export function formatStatus(action: BulkAction, status: BulkStatus): string {
  return {
    requested: action === 'retry' ? 'retried' : 'asked to stop',
    unneeded: action === 'retry' ? 'no longer waiting' : 'already stopping or ended',
    changed: 'changed since the preview',
    failed: 'failed',
    pending: 'not tried',
  }[status];
}

function formatSection(title: string, items: readonly BulkItem[]): string[] {
  const lines = items.flatMap(({ id, message, command }) => [
    message === undefined ? `  ${id}` : `  ${id}  ${oneLine(message, MESSAGE_SHOWN)}`,
    ...(command === undefined ? [] : [`    → ${command}`]),
  ]);
  return lines.length === 0 ? [] : [title, ...lines];
}
