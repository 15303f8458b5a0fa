/** The look of a state: a colour and a sign, so that nobody needs to tell colours apart. */
import { waitsFor } from '../../../../core/breaker/refusal';
import type { JSX } from 'preact';
import type { TaskSummary } from '../../../../client/task/list-tasks';
import {
  type StepState,
  type TaskPhase,
  type TaskState,
  isOpen,
  planStep,
  stepState,
} from '../../../../core/event-log/state';
import { formatCallState, formatIdle } from '../../../../core/delegation/call-format';
import { callStep, callersOf, isStopped } from '../../../../core/delegation/call-tree';
import { localTime } from '../data/local-time';
import { formatUndo } from '../../../../format/undo';
import { type UndoExtent, findUndoExtent } from '../../../../core/saga/take-back';
import { formatEnding } from '../../../../core/task/step-notes';
import { isDismissed } from '../../../../core/thread/dismissal';
import { isOfEarlierAgent } from '../../../../core/saga/failed-undos';
import { listResultWarnings } from '../../../../core/task/result-warnings';
import { countOf } from '../../../../core/text/count-of';

export type Tone = 'idle' | 'busy' | 'asks' | 'done' | 'partial' | 'bad' | 'undone' | 'stopped';

const SIGNS: Readonly<Record<Tone, string>> = {
  idle: '○',
  busy: '◐',
  asks: '?',
  done: '✓',
  partial: '!',
  bad: '✕',
  undone: '↶',
  stopped: '–',
};

export function Sign({ tone }: { readonly tone: Tone }): JSX.Element {
  return (
    <span class={`sign ${tone}`} aria-hidden="true">
      {SIGNS[tone]}
    </span>
  );
}

/** A state as a coloured label. */
export function Badge({ tone, text }: { readonly tone: Tone; readonly text: string }): JSX.Element {
  return (
    <span class={`badge ${tone}`}>
      <Sign tone={tone} />
      {text}
    </span>
  );
}

const PHASES = {
  planning: ['busy', 'planning'],
  running: ['busy', 'running'],
  aggregating: ['busy', 'collecting the result'],
  cancelling: ['undone', 'is stopping'],
  compensating: ['undone', 'undoes its steps'],
  awaitingApproval: ['asks', 'waits for your approval'],
  awaitingAnswer: ['asks', 'waits for your answer'],
  needsAttention: ['asks', 'waits for your decision'],
  completed: ['done', 'completed'],
  failed: ['bad', 'failed'],
  compensated: ['undone', 'failed and undone'],
  cancelled: ['stopped', 'cancelled'],
  terminated: ['bad', 'terminated'],
} as const satisfies Record<TaskPhase['kind'], readonly [Tone, string]>;

export function phaseLook({ kind }: TaskPhase): { tone: Tone; text: string } {
  const [tone, text] = PHASES[kind];
  return { tone, text };
}

/** Returns the look of a task: its waits if no agent has work, otherwise its phase. */
export function taskLook(state: TaskState): { tone: Tone; text: string } {
  const undone = findUndoExtent(state);
  if (undone !== undefined)
    return undoneLook(state.phase.kind === 'compensated' ? 'failed' : state.phase.kind, undone);
  if (state.phase.kind === 'completed' && isDismissed(state)) return { tone: 'stopped', text: 'dismissed' };
  const warnings = listResultWarnings(state);
  if (warnings !== undefined) return warningsLook(warnings.length);
  const text = formatIdle(state, localTime);
  return text === undefined ? phaseLook(state.phase) : { tone: 'idle', text };
}

/** `ending`: how the task ended. A completed one was undone on request. */
function undoneLook(ending: string, extent: UndoExtent): { tone: Tone; text: string } {
  const text = extent === 'partly' ? 'partly undone' : 'undone';
  return {
    tone: extent === 'partly' ? 'partial' : 'undone',
    text: ending === 'completed' ? text : `${ending} and ${text}`,
  };
}

function warningsLook(count: number): { tone: Tone; text: string } {
  return { tone: 'partial', text: `completed, ${countOf(count, 'warning')}` };
}

const STATUSES = {
  running: ['busy', 'running'],
  completed: ['done', 'completed'],
  failed: ['bad', 'failed'],
  cancelled: ['stopped', 'cancelled'],
  terminated: ['bad', 'terminated'],
  timedOut: ['bad', 'timed out'],
} as const satisfies Record<TaskSummary['status'], readonly [Tone, string]>;

/** `failedRows`: of a batch. */
export function summaryLook(
  {
    status,
    needsAttention,
    undo,
    undone,
  }: Pick<TaskSummary, 'status' | 'needsAttention' | 'undo' | 'undone'>,
  failedRows = 0,
): {
  tone: Tone;
  text: string;
} {
  if (needsAttention !== undefined) return { tone: 'asks', text: 'waits for you' };
  if (undone !== undefined && undo !== 'running') return undoneLook(undo ? 'completed' : status, undone);
  const requested = formatUndo(undo);
  if (requested !== undefined) return { tone: 'undone', text: requested };
  if (status === 'completed' && failedRows > 0)
    return { tone: 'partial', text: `${countOf(failedRows, 'row')} failed` };
  const [tone, text] = STATUSES[status];
  return { tone, text };
}

const STEPS = {
  waiting: ['idle', 'waiting'],
  awaitingApproval: ['asks', 'needs approval'],
  asking: ['asks', 'asks you'],
  refused: ['busy', 'waiting'],
  suspended: ['idle', 'waiting'],
  scheduled: ['busy', 'running'],
  voting: ['busy', 'voting'],
  arbitrating: ['busy', 'the leader decides'],
  completed: ['done', 'completed'],
  failed: ['bad', 'failed'],
  parked: ['asks', 'needs you'],
  cancelled: ['stopped', 'cancelled'],
} as const satisfies Record<StepState['kind'], readonly [Tone, string]>;

const ENDED: readonly StepState['kind'][] = ['completed', 'failed', 'cancelled'];
const NOT_BEGUN: readonly StepState['kind'][] = ['waiting', 'awaitingApproval', 'refused'];

/** Returns true from the stop of a call, or of one of its callers, until the call has ended. */
export function isStopping(state: TaskState, step: string): boolean {
  if (!isOpen(state.phase) || ENDED.includes(stepState(state, step).kind)) return false;
  return isStopped(state, step) || callersOf(state, step).some(({ id }) => isStopped(state, id));
}

/** Returns the look of a step. A compensation is more recent than what the step did. */
export function stepLook(state: TaskState, step: string): { tone: Tone; text: string } {
  const undoing = state.compensations?.find(
    (one) => one.step === step && ((one.kind === 'failed' && !one.early) || !isOfEarlierAgent(state, one)),
  );
  if (undoing?.kind === 'undone') return { tone: 'undone', text: 'undone' };
  if (undoing?.kind === 'running' || undoing?.kind === 'retry')
    return { tone: 'undone', text: 'being undone' };
  if (undoing?.kind === 'failed') return { tone: 'asks', text: 'cannot be undone' };
  if (undoing?.kind === 'skipped') return { tone: 'partial', text: 'not undone' };
  if (isStopping(state, step)) return { tone: 'undone', text: 'is stopping' };
  const now = state.steps[step] ?? { kind: 'waiting' };
  if (now.kind === 'completed' && now.skipped !== undefined) return { tone: 'stopped', text: 'skipped' };
  const ending = formatEnding(state, step);
  if (ending !== undefined) return { tone: 'partial', text: ending };
  if (!isOpen(state.phase) && !ENDED.includes(now.kind)) {
    const hasBegun = state.attempted?.[step] === true || !NOT_BEGUN.includes(now.kind);
    return { tone: 'stopped', text: hasBegun ? 'stopped' : 'not run' };
  }
  const [tone, text] = STEPS[now.kind];
  if (now.kind === 'refused') return { tone, text: `waits for ${waitsFor(now)}` };
  const mayWait = now.kind === 'suspended' || now.kind === 'waiting';
  const planned = callStep(state, step) ?? (mayWait ? planStep(state, step) : undefined);
  return { tone, text: (planned && formatCallState(state, planned, localTime)) ?? text };
}
