import { WEB_UI_END, escaped, utc } from '../text/details-text';
import { type ElectionState, type PastTerm, type TermEnd, isAsleep } from './election';

const ROWS_MAXIMUM = 10;

/** Describes an election that sleeps. */
export const NEXT_DECISION_ELECTS = 'the next decision elects a leader';

/** Returns the current and past leaders as short Markdown for the Web UI's current details. */
export function electionDetails(state: ElectionState): string {
  const { past } = state;
  const lines = [formatPresent(state)];
  if (past.length > 0) lines.push('', '| term | leader | until | ended |', '|---|---|---|---|');
  for (const ended of past.slice(0, ROWS_MAXIMUM)) {
    lines.push(
      `| ${ended.term} | ${escaped(ended.leader ?? '–')} | ${utc(ended.to)} | ${escaped(formatTermEnd(ended))} |`,
    );
  }
  return [...lines, WEB_UI_END].join('\n');
}

function formatPresent(state: ElectionState): string {
  const { term, leader } = state;
  if (leader !== undefined)
    return `**${escaped(leader.identity)}** leads in term ${term}, since ${utc(leader.since)}`;
  if (isAsleep(state)) return `**Idle**: ${NEXT_DECISION_ELECTS}`;
  return `**No leader**: term ${term} waits for a candidate`;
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
