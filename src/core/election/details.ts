import { WEB_UI_END, escaped, utc } from '../text/details-text';
import type { ElectionState, PastTerm, TermEnd } from './election';

const ROWS_MAXIMUM = 10;

/** Returns the current and past leaders as short Markdown for the Web UI's current details. */
export function electionDetails({ term, leader, past }: ElectionState): string {
  const present =
    leader === undefined
      ? `**No leader**: term ${term} waits for a candidate`
      : `**${escaped(leader.identity)}** leads in term ${term}, since ${utc(leader.since)}`;
  const lines = [present];
  if (past.length > 0) lines.push('', '| term | leader | until | ended |', '|---|---|---|---|');
  for (const ended of past.slice(0, ROWS_MAXIMUM)) {
    lines.push(
      `| ${ended.term} | ${escaped(ended.leader ?? '–')} | ${utc(ended.to)} | ${escaped(formatTermEnd(ended))} |`,
    );
  }
  return [...lines, WEB_UI_END].join('\n');
}

/** Returns how a term ended, as a short text for a table. */
export function formatTermEnd({ how, reason }: Pick<PastTerm, 'how' | 'reason'>): string {
  return reason === undefined ? HOW[how] : `${HOW[how]}: ${reason.replace(/[\s|]+/g, ' ')}`;
}

const HOW = {
  resigned: 'resigned',
  steppedDown: 'stepped down',
  lostHeartbeat: 'lost its heartbeat',
  cancelled: 'cancelled',
  failed: 'failed',
} as const satisfies Record<TermEnd, string>;
