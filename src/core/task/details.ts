import { findRepeatedStep } from '../event-log/standing-effects';
import { ANSWERS } from './approval';
import type { AskedQuestion } from './questions';
import { formatWaits, waitsFor } from '../breaker/refusal';
import { countOf } from '../text/count-of';
import { WEB_UI_END, asCode, escaped, escapedLine } from '../text/details-text';
import type { FailureInfo, FailureType } from '../errors/failures';
import { assertNever } from '../values/json';
import { oneLine } from '../text/one-line';
import type { Step } from './plan';
import { type Resolution, hasFailedUndo } from '../saga/compensation-stack';
import { UNDO_IS_LATE, findAskingUndo, mayRelease } from '../saga/late-undos';
import { findAcceptObstacle } from '../delegation/acceptance';
import { isTaskFull, waitsAtLimit } from '../delegation/full-task';
import {
  type StepState,
  type TaskPhase,
  type TaskState,
  actorOf,
  isOpen,
  isUnwinding,
  pivotPassed,
  planStep,
  stepState,
} from '../event-log/state';
import {
  formatCallState,
  formatOpenOriginal,
  formatRepeat,
  formatIdle,
  inCallOrder,
  openWaits,
  sendCommand,
  formatWait,
  formatUndoneWork,
  formatWork,
} from '../delegation/call-format';
import { formatProgress } from './progress';
import { hasEnded } from '../delegation/call-tree';
import { BallotBox } from './ballot-box';
import { formatEnding, listStepNotes, formatUndoTiming } from './step-notes';
import { SAVE_STEP } from '../crdt/saving/saves';
import { findUndoExtent, isTakenBack } from '../saga/take-back';
import { displayMessage, displayStep } from '../naming/display-names';
import { isDismissed } from '../thread/dismissal';
import { listBlockingUndos, listOpenUndos } from '../saga/undo-waits';
import { findFailedUndo, isOfEarlierAgent } from '../saga/failed-undos';
import { formatWarning, listResultWarnings } from './result-warnings';
import { formatNoteCount, listNotes } from '../event-log/task-notes';
import { escapeBidi } from '../text/escape-bidi';

const ROWS_MAXIMUM = 20;
const NOTES_SHOWN = 10;
/** Maximum length of a question that is shown on one line. */
const QUESTION_SHOWN = 200;
/** Number of hash digits shown. They are enough to tell inputs apart. */
const HASH_SHOWN = 12;

/**
 * Returns a task's goal, progress and plan as short Markdown for the Web UI's current details. `id` is the
 * workflow id for the commands that a person can type. Default: the id of the task's first execution.
 */
export function taskDetails(
  state: TaskState,
  id: string = idOf(state),
  ballots: BallotBox = new BallotBox(),
): string {
  const steps = inCallOrder(state);
  const progress = formatProgress(state);
  const status = `${formatStatus(state)}${formatLeader(state)}${progress === undefined ? '' : ` · ${progress}`}`;
  const lines = [`**${escapedLine(state.goal)}**`, '', escaped(status)];
  if (steps.length > 0) lines.push('', '| step | agent | instruction | state |', '|---|---|---|---|');
  for (const step of shownSteps(state, steps)) {
    const name = step.call === undefined ? step.id : `${step.call.by} → ${step.id}`;
    const words = `${formatCallState(state, step) ?? formatEnding(state, step.id) ?? formatStep(stepState(state, step.id))}${formatKind(step)}`;
    lines.push(
      `| ${escaped(name)} | ${actorOf(state, step)} | ${escapedLine(step.instruction)} | ${escaped(words)} |`,
    );
  }
  if (steps.length > ROWS_MAXIMUM) lines.push('', `and ${steps.length - ROWS_MAXIMUM} more steps`);
  lines.push(
    ...noteLines(state, steps, ballots),
    ...warningLines(state),
    ...compensationLines(state),
    ...askingLines(state, id),
    ...messageLines(state, id),
    ...boardLines(state),
  );
  return [...lines, WEB_UI_END].join('\n');
}

/** Returns the steps that fit into the table. In a task with calls, open steps and then the latest ones have priority. */
function shownSteps(state: TaskState, steps: readonly Step[]): Step[] {
  if (state.calls === undefined) return steps.slice(0, ROWS_MAXIMUM);
  const open = steps.filter(({ id }) => !hasEnded(state, id) && stepState(state, id).kind !== 'cancelled');
  const shown = [...new Set([...open, ...steps.toReversed()])].slice(0, ROWS_MAXIMUM);
  return steps.filter((step) => shown.includes(step));
}

/** Lists replacements, endings that were not clean, and spoiled ballots. These lines have no text of a model. */
function noteLines(state: TaskState, steps: readonly Step[], ballots: BallotBox): string[] {
  const lines = steps.flatMap(({ id }) => {
    const spoiled = ballots
      .list(id)
      .filter((ballot) => ballot.type === 'ballotSpoiled')
      .map(({ agent, failure }) => `${agent} spoiled its ballot (${failure.type})`);
    return [...listStepNotes(state, id), ...spoiled].map((note) => `- ${escaped(`${id}: ${note}`)}`);
  });
  if (lines.length === 0) return [];
  const more = lines.length - ROWS_MAXIMUM;
  return ['', ...lines.slice(0, ROWS_MAXIMUM), ...(more > 0 ? [`- and ${more} more`] : [])];
}

function warningLines(state: TaskState): string[] {
  const warnings = listResultWarnings(state);
  if (warnings === undefined) return [];
  const lines = warnings.slice(0, ROWS_MAXIMUM).map((warning) => `- ${escaped(formatWarning(warning))}`);
  const more = warnings.length - ROWS_MAXIMUM;
  if (more > 0) lines.push(`- and ${more} more`);
  return ['', '**Warnings**', '', ...lines];
}

function messageLines(state: TaskState, id: string): string[] {
  const lines = openWaits(state).flatMap((wait) =>
    wait.message === undefined
      ? []
      : [`- ${escaped(formatWait(wait))}: ${asCode(sendCommand(id, wait.message))}`],
  );
  return lines.length === 0 ? [] : ['', ...lines.slice(0, ROWS_MAXIMUM)];
}

/** Lists the latest notes of the board. */
function boardLines(state: TaskState): string[] {
  const notes = listNotes(state);
  if (notes === undefined) return [];
  const lines = notes.slice(-NOTES_SHOWN).map(({ step, value, withdrawn }) => {
    const mark = withdrawn ? ' (**withdrawn**)' : '';
    return `- ${escapedLine(step)}${mark}: ${escapedLine(escapeBidi(JSON.stringify(value)))}`;
  });
  const rest = notes.length > NOTES_SHOWN ? `. These are the latest ${NOTES_SHOWN}.` : '';
  const title = `**Board**: ${formatNoteCount(notes)}${rest}`;
  return ['', title, '', ...lines];
}

function compensationLines(state: TaskState): string[] {
  const { compensations = [] } = state;
  if (compensations.length === 0) return [];
  const rows = compensations.slice(0, ROWS_MAXIMUM).map((one) => {
    const why =
      one.kind === 'failed'
        ? escapedLine(one.failure.message)
        : one.kind === 'skipped'
          ? escapedLine(one.note)
          : '';
    const agent = isOfEarlierAgent(state, one) ? `${one.agent} (replaced)` : one.agent;
    return `| ${escaped(one.step)} | ${agent} | ${one.outcome} | ${one.kind}${formatUndoTiming(state, one)}${why === '' ? '' : `: ${why}`} |`;
  });
  return ['', '| undone step | agent | outcome | state |', '|---|---|---|---|', ...rows];
}

/** A question or decision about a step that waits for a person. */
export type Question =
  /** Asks if the step may run with the input of this hash. */
  | {
      readonly kind: 'approval';
      readonly step: string;
      readonly hash: string;
      /** Present in a fork: the completed step of the original task that this one may repeat. */
      readonly mayRepeat?: string;
      /** Present in the fork of an open task, which may still run the step too. */
      readonly isOriginalOpen?: true;
    }
  /** A question from the step's agent. */
  | ({ readonly kind: 'question'; readonly step: string; readonly until?: number } & AskedQuestion)
  /** Asks what to do with a step, or its compensation, that ran out of attempts. */
  | {
      readonly kind: 'parked';
      readonly step: string;
      readonly failure: FailureInfo;
      readonly undoing: boolean;
      /** Present if the undo concerns the work of this replaced agent, and not that of the step's current agent. */
      readonly replaced?: string;
      readonly answers: readonly Resolution[];
      /** Present if the task's knowledge could not be saved or taken back. `step` is then `knowledge`. */
      readonly isSave?: true;
    };

/** Returns everything that waits for a person, in the order of the steps. */
export function openQuestions(state: TaskState): Question[] {
  if (state.parkedSave !== undefined)
    return [{ kind: 'parked', step: SAVE_STEP, ...state.parkedSave, answers: ONWARD, isSave: true }];
  const undos = listUndoQuestions(state);
  return isUnwinding(state) ? undos : [...undos, ...listStepQuestions(state)];
}

/** Returns the open questions without those of late undos that hold up nothing yet. */
export function listBlockingQuestions(state: TaskState): Question[] {
  const questions = openQuestions(state);
  if (listOpenUndos(state).length === 0) return questions;
  const blocking = listBlockingUndos(state).filter(({ kind }) => kind === 'failed');
  const isBlocking = (step: string): boolean =>
    blocking.some((undo) => undo.step === step) || stepState(state, step).kind === 'parked';
  return questions.filter((question) => !isAboutUndo(question) || isBlocking(question.step));
}

export function isAboutUndo(question: Question): boolean {
  return question.kind === 'parked' && question.undoing;
}

/** Returns the agent whose work the question is about. Empty for a failed save. */
export function findAgentInQuestion(state: TaskState, question: Question): string {
  if (question.kind === 'parked' && question.replaced !== undefined) return question.replaced;
  const step = planStep(state, question.step);
  return step === undefined ? '' : actorOf(state, step);
}

/** A decision names only the step, so the failed undos of one step are asked one at a time. */
function listUndoQuestions(state: TaskState): Question[] {
  const late = findAskingUndo(state);
  return (state.compensations ?? []).flatMap((undo): Question[] => {
    const { step, agent } = undo;
    const hasFailed = undo.kind === 'failed' && undo === findFailedUndo(state, step);
    if (!hasFailed && undo !== late) return [];
    const failure = hasFailed ? undo.failure : UNDO_IS_LATE;
    const answers = [...(hasFailed ? ONWARD : []), ...(mayRelease(state, step) ? ['release' as const] : [])];
    const replaced = isOfEarlierAgent(state, undo) && { replaced: agent };
    return [{ kind: 'parked', step, failure, undoing: true, answers, ...replaced }];
  });
}

function listStepQuestions(state: TaskState): Question[] {
  return Object.entries(state.steps).flatMap(([step, now]): Question[] => {
    if (now.kind === 'awaitingApproval') {
      const mayRepeat = findRepeatedStep(state, step);
      const { isOriginalOpen } = state;
      const reasons = { ...(mayRepeat && { mayRepeat }), ...(isOriginalOpen && { isOriginalOpen }) };
      return [{ kind: 'approval', step, hash: now.hash, ...reasons }];
    }
    if (now.kind === 'asking') {
      const { attemptsUsed: _used, checkpoint: _kept, ...asked } = now;
      return [{ ...asked, kind: 'question', step }];
    }
    // A decision names only the step, so the failed undo of its replaced agent comes first.
    return now.kind === 'parked' && !hasFailedUndo(state, step)
      ? [{ kind: 'parked', step, failure: now.failure, undoing: false, answers: resolutionsFor(state, step) }]
      : [];
  });
}

/** Returns the choices for a parked step. */
function resolutionsFor(state: TaskState, step: string): readonly Resolution[] {
  const accept: Resolution[] = findAcceptObstacle(state, step) === undefined ? ['accept'] : [];
  if (pivotPassed(state)) return [...ONWARD, ...accept];
  // Skipping the function `run` ends the task without its result. Only a full task has no better way to keep its work.
  const maySkip = planStep(state, step)?.run === undefined || waitsAtLimit(state, step);
  return maySkip ? ['retry', 'skip', 'fail', ...accept] : ['retry', 'fail', ...accept];
}

/** Returns true if a caller is parked because it does not repeat its calls. It continues after a rollback or `accept`. */
export function isCodeChanged({ type }: FailureInfo): boolean {
  return type === ('CodeChanged' satisfies FailureType);
}

/** Returns why a parked step waits, if that is not the end of its attempts. */
export function formatSpecialWait(failure: FailureInfo): string | undefined {
  if (isTaskFull(failure)) return 'waits at the limit of its task';
  if (failure.changes !== undefined) return 'has changed its calls';
  return isCodeChanged(failure) ? 'waits for a rollback of its code' : undefined;
}

/** Returns the state of work whose undo asks a person. */
function formatUndoProblem({ type }: FailureInfo): string {
  return type === UNDO_IS_LATE.type ? 'is not undone yet' : 'cannot be undone';
}

function formatParked(failure: FailureInfo): string {
  return formatSpecialWait(failure) ?? 'failed for good';
}

/**
 * Returns the text of a question with its possible answers, and the command that answers it. `id` is the
 * task's id.
 */
export function formatQuestion(id: string, question: Question): { text: string; command: string } {
  const { step } = question;
  if (question.kind === 'approval') {
    const reasons = formatRepeat(question.mayRepeat) + formatOpenOriginal(question.isOriginalOpen);
    const text = `${displayStep(step)} asks for approval of its input ${shortHash(question.hash)}${reasons}${formatChoice(ANSWERS)}`;
    return { text, command: answerCommand(id, question) };
  }
  if (question.kind === 'question') {
    const text = `${displayStep(step)} asks: ${oneLine(question.question, QUESTION_SHOWN)}${formatChoice(question.options)}`;
    return { text, command: answerCommand(id, question) };
  }
  const what = question.undoing
    ? formatUndoProblem(question.failure)
    : question.isSave
      ? 'cannot be saved'
      : formatParked(question.failure);
  return {
    text: `${formatWork(step, question.replaced)} ${what}: ${displayMessage(question.failure.message)}${formatChoice(question.answers)}`,
    command: resolveCommand(id, step),
  };
}

/** Returns the possible answers as text to add to a question, or an empty text if any answer is possible. */
export function formatChoice(options: readonly string[] = []): string {
  return options.length === 0 ? '' : ` (${oneLine(options.join(' / '), QUESTION_SHOWN)})`;
}

function askingLines(state: TaskState, id: string): string[] {
  const asked = isOpen(state.phase) ? openQuestions(state) : [];
  if (asked.length === 0) return [];
  const more = asked.length - ROWS_MAXIMUM;
  const lines = asked.slice(0, ROWS_MAXIMUM).map((question) => {
    const { text, command } = formatQuestion(id, question);
    return `- ${escapedLine(text)}: ${asCode(command)}`;
  });
  return ['', ...lines, ...(more > 0 ? [`- and ${more} more`] : [])];
}

/** Returns the first digits of a hash, for display. */
export function shortHash(hash: string): string {
  return hash.slice(0, HASH_SHOWN);
}

/** The part of a question that determines the answer command. */
interface Answerable extends Pick<AskedQuestion, 'hash' | 'from'> {
  readonly step: string;
}

/**
 * Returns the command that answers a step's question. It has no `yes|no`, because a shell would read `|` as a
 * pipe.
 */
export function answerCommand(id: string, { step, hash, from }: Answerable): string {
  const who = from === undefined ? '' : ' --as NAME';
  return `npx --no-install cadre answer ${id} ${step} ANSWER --hash ${shortHash(hash)}${who}`;
}

/** Returns the command that resolves a step or compensation that ran out of attempts. */
export function resolveCommand(id: string, step: string): string {
  return `npx --no-install cadre answer ${id} ${step} ANSWER --note "..."`;
}

/** Choices if the step can no longer fail. */
export const ONWARD: readonly Resolution[] = ['retry', 'skip'];

/**
 * Returns the workflow id of the execution that the state began in: the part of its root before the run id.
 */
function idOf({ root }: TaskState): string {
  return root.slice(0, Math.max(0, root.lastIndexOf('/')));
}

/** Returns whether the task waits for the leader, or the leader's term. */
function formatLeader({ phase, term }: TaskState): string {
  if (phase.kind === 'planning' || phase.kind === 'aggregating') return ' · with the leader';
  return term === 0 ? '' : ` · term ${term}`;
}

/** Returns the task's status as a short text for a table. */
export function formatStatus(state: TaskState): string {
  const { phase } = state;
  const isPartly = findUndoExtent(state) === 'partly';
  if (isTakenBack(state)) return isPartly ? 'partly undone' : 'undone';
  if (isPartly && phase.kind === 'compensated') return `failed and partly undone: ${phase.failure.type}`;
  if (isPartly) return 'cancelled and partly undone';
  if (phase.kind === 'completed' && isDismissed(state)) return 'dismissed';
  if (phase.kind !== 'needsAttention') return formatIdle(state) ?? formatPhase(phase);
  if (state.parkedSave?.undoing === false) return 'needs attention: cannot save its knowledge';
  if (phase.failure.type === UNDO_IS_LATE.type)
    return `needs attention: the undo of ${displayStep(phase.step)} is late`;
  const undo = findFailedUndo(state, phase.step);
  if (undo !== undefined) return `needs attention: cannot undo ${formatUndoneWork(state, undo)}`;
  return `needs attention: ${state.parkedSave ? `cannot undo ${displayStep(phase.step)}` : `${displayStep(phase.step)} ${formatParked(phase.failure)}`}`;
}

/** Returns the phase as a short text for a table. */
export function formatPhase(phase: TaskPhase): string {
  switch (phase.kind) {
    case 'failed':
      return `failed: ${phase.failure.type}`;
    case 'compensated':
      return `failed and undone: ${phase.failure.type}`;
    case 'needsAttention':
      return `needs attention: ${displayStep(phase.step)}`;
    case 'awaitingApproval':
      return `awaits approval of ${displayStep(phase.step)}`;
    case 'awaitingAnswer':
      return `awaits an answer to ${displayStep(phase.step)}`;
    case 'terminated':
      return phase.how === 'timedOut' ? 'timed out' : 'terminated';
    case 'planning':
    case 'running':
    case 'aggregating':
    case 'cancelling':
    case 'compensating':
    case 'completed':
    case 'cancelled':
      return phase.kind;
    default:
      return assertNever(phase);
  }
}

function formatKind({ kind }: Step): string {
  return kind === undefined ? '' : ` (${kind})`;
}

function formatStep(step: StepState): string {
  switch (step.kind) {
    case 'failed':
    case 'parked':
      return `${step.kind}: ${step.failure.type}`;
    case 'awaitingApproval':
      return 'waits for approval';
    case 'asking':
      return `asks: ${oneLine(step.question, 120)}`;
    case 'refused':
      return `${formatWaits(step)} ${Math.ceil(step.retryAfter / 1000)} s for ${oneLine(waitsFor(step), 120)}`;
    case 'scheduled':
      return 'running';
    case 'voting':
      return `${countOf(step.ballots.length, 'ballot')} cast`;
    case 'arbitrating':
      return step.failure === undefined ? 'undecided, with the leader' : `failed: ${step.failure.type}`;
    case 'waiting':
    case 'completed':
    case 'suspended':
    case 'cancelled':
      return step.kind;
    default:
      return assertNever(step);
  }
}
