/**
 * Gives each error of a task one place on its page. A caller's error quotes that of its call. A quotation is removed only
 * if the quoted step has the same text, so a message in any other form stays whole.
 */
import { shortenCallers } from '../core/delegation/call-errors';
import { callStep } from '../core/delegation/call-tree';
import type { FailureInfo } from '../core/errors/failures';
import { type TaskState, stepState } from '../core/event-log/state';

const QUOTATION = /(?:StepFailed: )?Step "([^"]+)" \([^)]*\) failed: /;
const ELLIPSIS = /(?:…|\.\.\.)$/;

export interface SplitError {
  /** The message without the quoted error. Absent if it only passes that error on. */
  readonly own?: string;
  /** The step that shows the quoted error. */
  readonly cause?: string;
}

/** The parts of the page that can show the error of a step. */
export interface VisibleParts {
  /** The steps that have the card of a decision. */
  readonly cards: readonly string[];
  /** The step whose panel is open. */
  readonly panel: string | undefined;
  /** The steps in the list of agents. */
  readonly rows: readonly string[];
}

type ErrorPlace = 'card' | 'task' | 'panel' | 'row';

/** The places of errors by step. Any other step has a short error in its row of the open tab. */
export type ErrorPlaces = ReadonlyMap<string, ErrorPlace>;

export function placeErrors(state: TaskState, { cards, panel, rows }: VisibleParts): ErrorPlaces {
  const places = new Map<string, ErrorPlace>();
  if (panel !== undefined) places.set(panel, 'panel');
  const failure = readTaskFailure(state);
  const { own, cause } = splitError(state, failure?.message ?? '');
  if (cause !== undefined) {
    // Other errors of a task, such as a reached budget, have advice that the step lacks.
    const isPassedOn =
      own === undefined && failure?.type === 'StepFailed' && state.phase.kind !== 'needsAttention';
    if (!isPassedOn) places.set(cause, 'task');
    else if (cause !== panel) places.set(cause, rows.includes(cause) ? 'row' : 'task');
  }
  for (const step of cards) places.set(step, 'card');
  return places;
}

/** Separates a message from the error that it quotes. `caller`: the step that has the message. Absent for the task. */
export function splitError(state: TaskState, message: string, caller?: string): SplitError {
  const match = QUOTATION.exec(message);
  if (match === null) return { own: message };
  const [prefix, step = ''] = match;
  const quoted = readStepFailure(state, step)?.message;
  const isCalled = caller === undefined || callStep(state, step)?.call?.by === caller;
  if (quoted === undefined || !isCalled) return { own: message };
  const before = message.slice(0, match.index);
  const after = skipQuotation(message.slice(match.index + prefix.length), quoted);
  if (after === undefined) return { own: message };
  const inner = splitError(state, quoted, step);
  const cause = inner.own === undefined ? (inner.cause ?? step) : step;
  if (before === '' && after === '') return { cause };
  return { own: `${before}${prefix.replace(/^StepFailed: |: $/g, '')}${after}`, cause };
}

/** Returns the text for a row of `step`. Undefined if another part of the page shows all of `message`. */
export function formatRowError(
  state: TaskState,
  places: ErrorPlaces,
  step: string | undefined,
  message: string,
): string | undefined {
  if (step === undefined && readTaskFailure(state)?.message === message) return undefined;
  const isPlaced =
    step !== undefined && places.has(step) && readStepFailure(state, step)?.message === message;
  return isPlaced ? undefined : splitError(state, message, step).own;
}

export function readTaskFailure({ phase }: TaskState): FailureInfo | undefined {
  return 'failure' in phase ? phase.failure : undefined;
}

export function readStepFailure(state: TaskState, step: string): FailureInfo | undefined {
  const now = stepState(state, step);
  return 'failure' in now ? now.failure : undefined;
}

/** Returns the rest of a text that begins with `quoted`, or with a shortened form of it. */
function skipQuotation(text: string, quoted: string): string | undefined {
  for (const form of [quoted, shortenCallers(quoted)]) {
    if (text.startsWith(form)) return text.slice(form.length);
    if (form.startsWith(text.replace(ELLIPSIS, ''))) return '';
  }
  return undefined;
}
