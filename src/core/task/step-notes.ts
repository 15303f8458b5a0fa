/**
 * Describes what the state of a step does not say: that its model did not end cleanly, or that its agent was replaced.
 * The texts have only declared names and counts. The command line, the workbench and Temporal's Web UI share them.
 */
import { callStep } from '../delegation/call-tree';
import { formatEndings } from '../delegation/report-line';
import type { CallCount, WorkReport } from '../delegation/work-report';
import { displayAgent } from '../naming/display-names';
import { isDismissed } from '../thread/dismissal';
import { type Compensation, isLate } from '../saga/compensation-stack';
import type { Step } from './plan';
import { isOnStack, isReplaced, listReplacedAgents } from './replacement';
import { type TaskState, assignmentOf, isOpen, stepState } from '../event-log/state';

export const UNDO_STATES = {
  running: 'being undone',
  retry: 'being undone',
  undone: 'undone',
  failed: 'cannot be undone',
  skipped: 'not undone (skipped)',
} as const satisfies Record<Compensation['kind'], string>;

/** Returns the mark of an undo that is not part of the task's end. The state knows a late undo only until it ends. */
export function formatUndoTiming(state: TaskState, undo: Compensation): string {
  if (isLate(state, undo)) return ' (late)';
  return undo.early ? ' (early)' : '';
}

/** Returns the word that replaces "completed" if the step's model did not finish its work. */
export function formatEnding(state: TaskState, step: string): string | undefined {
  if (isDismissed(state, step)) return 'dismissed';
  const report = readReport(state, step);
  if (report?.cutOff !== undefined) return 'cut off';
  if (report?.silent) return 'fell silent';
  return 'skipped' in stepState(state, step) ? 'skipped' : undefined;
}

/** Returns a text such as `stopped at its step limit (search: 4 done; book: 1 failed)`. */
export function formatWorkReport(report: WorkReport): string {
  const counts = report.calls.map(formatOutcomes).join('; ');
  return counts === '' ? formatEndings(report) : `${formatEndings(report)} (${counts})`;
}

/** A model reads a reused call as done. A person needs to know how often the tool has run. */
function formatOutcomes(count: CallCount): string {
  const { name = 'other tools', done = 0, reused = 0, failed = 0, refused = 0, stopped = 0 } = count;
  const numbers = { done: done - reused, reused, failed, refused: refused - stopped, stopped };
  const shown = Object.entries(numbers).flatMap(([word, number]) => (number > 0 ? `${number} ${word}` : []));
  return `${name}: ${shown.join(', ')}`;
}

/** Returns one note per replaced agent of the step, and one each for a stop, a late undo and an ending that was not clean. */
export function listStepNotes(state: TaskState, step: string): string[] {
  const report = readReport(state, step);
  const current = assignmentOf(state, step)?.agent;
  const replacements = listReplacedAgents(state, step).map(
    ({ agent }) => `${current} replaced ${displayAgent(agent)}${formatReplacedWork(state, step, agent)}`,
  );
  const stoppedBy = callStep(state, step)?.call?.stoppedBy;
  const hasLateUndo = state.lateUndos?.some((undo) => undo.step === step) && isOpen(state.phase);
  return [
    ...replacements,
    ...(stoppedBy === undefined ? [] : [`stopped by ${stoppedBy === 'person' ? 'a person' : 'its signal'}`]),
    ...(hasLateUndo ? ['the undo is late: the task cannot end before it'] : []),
    ...(report === undefined ? [] : [formatWorkReport(report)]),
  ];
}

/** Returns the text of an attempt's summary in the Web UI. The replacement comes first, because long summaries are cut. */
export function formatActSummary(state: TaskState, { id, instruction }: Step): string {
  const replaced = listReplacedAgents(state, id).map(({ agent }) => agent);
  if (replaced.length === 0) return instruction;
  return `replaces ${replaced.join(', ')}${instruction === '' ? '' : `: ${instruction}`}`;
}

/** Returns the same for the compensation of the work that `agent` did in the step. */
export function formatUndoSummary(state: TaskState, { id, instruction }: Step, agent: string): string {
  const isEarlier = listReplacedAgents(state, id).some((one) => one.agent === agent);
  return isEarlier ? `undo the work of the replaced agent ${agent}` : `undo ${instruction}`.trim();
}

function formatReplacedWork(state: TaskState, step: string, agent: string): string {
  const undo = state.compensations?.findLast((one) => one.step === step && one.agent === agent);
  if (undo?.kind === 'failed') return `, whose work ${UNDO_STATES.failed}`;
  if (undo !== undefined) return `, whose work is ${UNDO_STATES[undo.kind]}`;
  const isDue =
    isOpen(state.phase) && isOnStack(state, { step, agent }) && isReplaced(state, { step, agent });
  return isDue ? ', whose work will be undone' : '';
}

function readReport(state: TaskState, step: string): WorkReport | undefined {
  const now = stepState(state, step);
  return now.kind === 'completed' ? now.report : undefined;
}
