/** Describes calls and waits for the command line, the workbench and Temporal's Web UI. */
import { utc } from '../text/details-text';
import type { Step } from '../task/plan';
import { type TaskState, isOpen, stepState, rootOfStep, type StepState } from '../event-log/state';
import { hasEnded, isClosed, openCalls, subtreeOf } from './call-tree';
import type { Wait } from './types';
import { isWaiting } from './waits';
import { mapBatchId } from './map';
import { displayStep, displayAgent } from '../naming/display-names';
import { listAwaitedUndos, listBlockingUndos } from '../saga/undo-waits';
import { isCancelling, isOfEarlierAgent } from '../saga/failed-undos';
import type { StackEntry } from '../saga/compensation-stack';

const NAMES_SHOWN = 4;

/** Formats a time in ms since 1970. */
type FormatTime = (time: number) => string;

/** Returns the first names of a list, and the number of the others. */
export function someOf(names: readonly string[]): string {
  const more = names.length > NAMES_SHOWN ? ` and ${names.length - NAMES_SHOWN} more` : '';
  return `${names.slice(0, NAMES_SHOWN).join(', ')}${more}`;
}

/** Returns the subject and the end of a wait. */
export function formatWait({ message, until }: Wait, format: FormatTime = utc): string {
  const what = message === undefined ? 'sleeps' : `waits for the message "${message}"`;
  return until === undefined ? what : `${what} until ${format(until)}`;
}

/** Returns the reason for which a fork or a replacement asks before a call. Empty without an `earlier` step. */
export function formatRepeat(earlier: string | undefined): string {
  return earlier === undefined ? '' : `, because it may repeat the earlier call ${displayStep(earlier)}`;
}

/** Returns the end of an approval's text in the fork of an open task. */
export function formatOpenOriginal(isOriginalOpen: boolean | undefined): string {
  return isOriginalOpen ? '. The original task may still run it too' : '';
}

/** Names the work that a compensation undoes: its step, and its agent if that was replaced. */
export function formatUndoneWork(state: TaskState, entry: StackEntry): string {
  return formatWork(entry.step, isOfEarlierAgent(state, entry) ? entry.agent : undefined);
}

export function formatWork(step: string, replaced: string | undefined): string {
  return replaced === undefined
    ? displayStep(step)
    : `${displayAgent(replaced)}'s work in step ${displayStep(step)}`;
}

/** Returns undefined if there are no `undos` to wait for. */
export function formatUndoWait(state: TaskState, undos: readonly StackEntry[]): string | undefined {
  if (undos.length === 0) return undefined;
  return `waits for the undo of ${someOf(undos.map((undo) => formatUndoneWork(state, undo)))}`;
}

/**
 * Describes a step that is suspended or waits for an undo, a running map, or a call that a fork has not matched.
 * Returns undefined for any other step.
 */
export function formatCallState(state: TaskState, step: Step, format?: FormatTime): string | undefined {
  const { kind } = stepState(state, step.id);
  if (step.call?.spare) return `${kind === 'completed' ? 'completed, ' : ''}not called again`;
  if (step.call?.mayRepeat !== undefined && kind === 'awaitingApproval')
    return `waits for approval${formatRepeat(step.call.mayRepeat)}`;
  if (step.map !== undefined && kind === 'scheduled' && isOpen(state.phase))
    return `runs the batch ${mapBatchId(step.map, { root: rootOfStep(state, step.id), step: step.id })}`;
  const undoWait = formatUndoWait(state, listAwaitedUndos(state, [step]));
  if (undoWait !== undefined) return undoWait;
  if (kind !== 'suspended') return undefined;
  if (!isOpen(state.phase)) return 'was waiting';
  if (step.wait !== undefined) return formatWait(step.wait, format);
  const open = openCalls(state, step.id).filter(({ id }) => !hasEnded(state, id));
  return open.length === 0
    ? 'ready to continue'
    : `waits for ${someOf(open.map(({ id }) => displayStep(id)))}`;
}

/** Returns the open waits of a task, the latest first. Only the latest wait for each message is included. */
export function openWaits(state: TaskState): Wait[] {
  const { calls, phase, plan } = state;
  if (calls === undefined || !isOpen(phase) || isCancelling(state) || phase.kind === 'compensating')
    return [];
  const waits = new Map<string | Wait, Wait>();
  for (const { id, wait } of (plan?.steps ?? []).toReversed()) {
    if (wait === undefined || !isWaiting(state, id) || isClosed(state, id)) continue;
    if (!waits.has(wait.message ?? wait)) waits.set(wait.message ?? wait, wait);
  }
  return [...waits.values()];
}

/** Describes the waits of a task in which no agent has work. Returns undefined for any other task. */
export function formatIdle(state: TaskState, format?: FormatTime): string | undefined {
  const behind = state.queue?.behind;
  if (behind !== undefined && isOpen(state.phase)) return `waits in its queue for ${behind}`;
  if (state.phase.kind !== 'running') return undefined;
  const undoWait = formatUndoWait(state, listBlockingUndos(state));
  const isAtRest = ({ kind }: StepState): boolean => kind === 'waiting' || IDLE.includes(kind);
  if (undoWait !== undefined && Object.values(state.steps).every(isAtRest)) return undoWait;
  const waits = openWaits(state);
  const isIdle = Object.values(state.steps).every(({ kind }) => IDLE.includes(kind));
  return isIdle && waits.length > 0 ? someOf(waits.map((wait) => formatWait(wait, format))) : undefined;
}

const IDLE: readonly string[] = ['suspended', 'completed', 'failed', 'cancelled'];

/** Returns the steps of a task, each followed by its calls. */
export function inCallOrder(state: TaskState): Step[] {
  return (state.plan?.steps ?? []).flatMap((step) => (step.call ? [] : [step, ...subtreeOf(state, step.id)]));
}

/** Returns the command that sends a message to the task `id`. */
export function sendCommand(id: string, message: string): string {
  return `npx --no-install cadre send ${id} ${message} DATA`;
}
