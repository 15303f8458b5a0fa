/** Formats the calls and messages of a task for `show`, `state` and `saga show`. */
import { callersOf } from '../../core/delegation/call-tree';
import {
  formatCallState,
  inCallOrder,
  openWaits,
  sendCommand,
  someOf,
  formatWait,
} from '../../core/delegation/call-format';
import { oneLine } from '../../core/one-line';
import type { Compensation } from '../../core/task/compensation-stack';
import { type TaskState, actorOf } from '../../core/task/state';
import type { Output } from '../output';
import { displayAgent, displayStep } from '../../core/display-names';
import { listResultCompensations } from '../../core/task/replacement';

const INSTRUCTION_MAXIMUM_LENGTH = 60;

/** Returns the table of steps, with calls indented below their caller. `stateOf` describes a step that is not suspended. */
export function stepTable(state: TaskState, stateOf: (step: string) => string): string[][] {
  const compensations = new Map(listResultCompensations(state).map((one) => [one.step, one]));
  const rows = inCallOrder(state).map((step) => [
    `${'  '.repeat(callersOf(state, step.id).length)}${displayStep(step.id)}`,
    displayAgent(actorOf(state, step), step),
    withUndoState(formatCallState(state, step) ?? stateOf(step.id), compensations.get(step.id)),
    oneLine(step.instruction, INSTRUCTION_MAXIMUM_LENGTH),
  ]);
  return [['STEP', 'AGENT', 'STATE', 'INSTRUCTION'], ...rows];
}

const UNDO_STATES = {
  running: 'being undone',
  retry: 'being undone',
  undone: 'undone',
  failed: 'cannot be undone',
  skipped: 'not undone (skipped)',
} as const satisfies Record<Compensation['kind'], string>;

/** Replaces the word "completed" with the state of the step's compensation. Other states are kept before it. */
function withUndoState(text: string, compensation: Compensation | undefined): string {
  if (compensation === undefined) return text;
  const undo = UNDO_STATES[compensation.kind];
  return text.startsWith('completed') ? text.replace('completed', undo) : `${text}; ${undo}`;
}

/** Writes the awaited messages, each with the command that sends it, and the unread ones. */
export function writeMessages(id: string, state: TaskState, output: Output): void {
  const { unread = [] } = state.mailbox ?? {};
  for (const wait of openWaits(state)) {
    if (wait.message === undefined || unread.some(({ name }) => name === wait.message)) continue;
    output.line();
    output.line(`${output.paint('yellow', '!')} The task ${formatWait(wait)}`);
    output.line(`  → ${sendCommand(id, wait.message)}`);
  }
  if (unread.length === 0) return;
  output.line();
  output.line(`  unread messages: ${someOf(unread.map(({ name }) => name))}`);
}
