/** The line with which a model learns how its delegate ended. It is the last line of the result, outside the untrusted marks. */
import { countOf } from '../text/count-of';
import {
  CALL_OUTCOMES,
  type CallCount,
  type CutOff,
  type StepReport,
  type StepReports,
  type WorkReport,
} from './work-report';
import { ACCOUNT_START, type Account, formatAccount } from './account';

export const CUT_OFFS: Readonly<Record<CutOff, string>> = {
  maxSteps: 'stopped at its step limit',
  sameCalls: 'stopped because it repeated the same calls',
  refusedCalls: 'stopped because its calls were refused or repeated',
  repairs: 'stopped after unusable answers',
  taskFull: 'stopped because the task had no room for more steps',
};
const SILENT = 'gave no answer';
const SKIPPED = 'was skipped by a person';
const IDLE = 'began no write in this call';
const TOOK_OVER = 'took over from';
const UNFINISHED = 'had calls that did not succeed';

const NAME = '[\\w./-]{1,80}';
const PHRASES = [...Object.values(CUT_OFFS), SILENT, SKIPPED, IDLE, TOOK_OVER, UNFINISHED].join('|');
const START = `\\[(?:${NAME}(?:, working for ${NAME},)? (?:${PHRASES})|${ACCOUNT_START})`;
const LINE = `\\n${START}[^\\n]*\\]`;
const IMITATION = new RegExp(START.replaceAll(' ', '\\s+'), 'i');
const LAST_LINE = new RegExp(`^${LINE}$`);
/** Matches the lines of reports in a text that quotes results. */
export const REPORT_LINES = new RegExp(`${LINE}(?=\\n|$)`, 'g');

/** Returns `result` with the line for `reports` and `account`, or unchanged if they are empty. */
export function addReportLine(result: string, reports: StepReports | undefined, account?: Account): string {
  const { listed = [], more } = reports ?? {};
  const sentences = account === undefined ? [] : formatAccount(account);
  const parts = [
    ...listed.map(formatReport),
    ...(more === undefined ? [] : [`[${countOf(more, 'more step')} did not end cleanly.]`]),
    ...(sentences.length === 0 ? [] : [`[${sentences.join(' ')}]`]),
  ];
  return parts.length === 0 ? result : `${result}\n${parts.join(' ')}`;
}

function formatReport({
  agent,
  caller,
  replaced,
  skipped,
  cutOff,
  silent,
  idle,
  calls,
  partial,
}: StepReport): string {
  const facts = [
    replaced && `${TOOK_OVER} ${replaced}`,
    skipped && SKIPPED,
    cutOff && CUT_OFFS[cutOff],
    silent && SILENT,
    idle && IDLE,
  ].filter((fact) => fact !== undefined);
  const subject = caller === undefined ? agent : `${agent}, working for ${caller},`;
  const sentences = [
    `${subject} ${facts.length === 0 ? UNFINISHED : facts.join(' and ')}`,
    ...calls.map(formatCount),
    ...(partial ? ['Its first calls are not counted'] : []),
  ];
  return `[${sentences.join('. ')}.]`;
}

/** Returns how the model of a step has ended, without a subject. */
export function formatEndings({ cutOff, silent }: WorkReport): string {
  const facts = [cutOff && CUT_OFFS[cutOff], silent && SILENT].filter((fact) => fact !== undefined);
  return facts.length === 0 ? UNFINISHED : facts.join(' and ');
}

export function formatCount(count: CallCount): string {
  const numbers = CALL_OUTCOMES.filter((one) => count[one] !== undefined).map(
    (one) => `${count[one]} ${one}`,
  );
  return `${count.name ?? 'other tools'}: ${numbers.join(', ')}`;
}

/** Returns true if `text` has a part that a model could take for a report. */
export function imitatesReport(text: string): boolean {
  return IMITATION.test(text);
}

/** Returns a result without its report, and the line of that report with its line break, or an empty text. */
export function splitReportLine(result: string): readonly [text: string, line: string] {
  const start = result.lastIndexOf('\n');
  const hasLine = start >= 0 && LAST_LINE.test(result.slice(start));
  return hasLine ? [result.slice(0, start), result.slice(start)] : [result, ''];
}
