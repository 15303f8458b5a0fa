/**
 * A pass gives the function of a task its new results, and returns its new calls. History stores only the
 * outcome of a pass, so the outcome has everything that the log needs.
 */
import type { FailureInfo } from '../errors/failures';
import type { Stored } from '../values/stored';
import type { Suspension } from '../task/activity-payloads';
import type { TaskEvent } from '../event-log/event';
import type { RunValue } from '../streams/entry';
import type { AgentStep, Step } from '../task/plan';
import { type TaskState, stepState } from '../event-log/state';
import { failureEvent, suspensionEvent } from '../event-log/step-events';
import { omitUndefined } from '../values/omit-undefined';
import { awaitedMessages, callRecord, inputOfCall } from './call-results';
import { callerState, callsOf, isClosed, isStopped, openCalls } from './call-tree';
import { listUndoableCalls } from './race-losers';
import { abortEvents } from './stop-requests';
import { type CallRecord, type CallerState, RUN_STEP, type TaskMessage } from './types';
import { type TaskScope, scopeOf } from '../task/task-scope';
import { type SourceField, withSource } from '../source/error-source';

export interface PassRequest {
  /** In ms since 1970. */
  readonly now: number;
  /** The token of the last pass, if a worker may still have the suspended function. Otherwise its past. */
  readonly from: string | Replay;
  /** Calls with a new result, in the order in which they ended. */
  readonly ended: readonly CallRecord[];
  readonly messages: readonly TaskMessage[];
  /** Present for a called task: the number of the task's steps, which limits the size of inline values. */
  readonly position?: number;
}

/** The data with which a function runs from its start to the point at which it was suspended. */
export interface Replay extends CallerState, TaskScope {
  readonly task: string;
  /** Present for a called task: its step, and the first step whose untrusted output may be in its input. */
  readonly called?: { readonly step: string; readonly untrusted?: string };
  /** Present for a called task if the workflow has the key of a queue: its hash. */
  readonly queue?: string;
  /** True if the workflow holds no key yet, and can wait for one. */
  readonly canQueue?: boolean;
  /** Present for a job or a row of `map` whose input may contain untrusted text. */
  readonly untrusted?: string;
  readonly input?: Stored;
  readonly parses?: true;
  /** Present in the first pass of a scheduled task: the real time. Its clock begins earlier if it starts late. */
  readonly startedAt?: number;
  readonly seed: string;
  readonly calls: readonly CallRecord[];
}

/** The use of a message: the step that got it, or the reason why it does not match the schema. */
export type Receipt = { readonly id: string; readonly step: string; readonly problem?: string };

export interface PassOutcome extends SourceField {
  /** Present if the function has streamed in this pass. */
  readonly streamed?: Stored<readonly RunValue[]>;
  /** Present if the worker does not know the token. The pass has done nothing. */
  readonly missed?: true;
  /** Hash of the key that a called task needs before it starts. The pass has done nothing. */
  readonly needsKey?: string;
  readonly receipts?: readonly Receipt[];
  readonly suspension?: Suspension;
  /** Open calls whose signals have aborted. */
  readonly aborted?: readonly string[];
  readonly token?: string;
  /** Present if the function returned. */
  readonly output?: Stored;
  /** Present if the function threw, or does not repeat its calls. */
  readonly failure?: FailureInfo;
}

export function passRequest(
  state: TaskState,
  step: AgentStep,
  {
    now,
    token,
    reassigns,
    canQueue,
    scheduledAt,
  }: {
    readonly now: number;
    readonly token: string | undefined;
    readonly reassigns: boolean;
    readonly canQueue?: boolean;
    /** The time at which the clock of `run` begins, unless it has already begun. Default: `now`. */
    readonly scheduledAt?: number | undefined;
  },
): PassRequest {
  const open = openCalls(state, step.id);
  const order = new Map(state.calls?.ended.map((id, position) => [id, position]));
  const undoable = listUndoableCalls(state);
  const toRecord = (call: Step): CallRecord => ({
    ...callRecord(state, call, reassigns),
    ...(undoable.has(call.id) && { undoable: true }),
  });
  const ended = open
    .map(toRecord)
    .filter(({ result }) => result !== undefined)
    .sort((a, b) => (order.get(a.id) ?? 0) - (order.get(b.id) ?? 0));
  const isSuspended = token !== undefined && stepState(state, step.id).kind === 'suspended';
  const seed = state.calls?.seed ?? state.root;
  const start =
    scheduledAt === undefined || step.call ? { since: now } : { since: scheduledAt, startedAt: now };
  const from = isSuspended
    ? token
    : {
        task: step.agent,
        ...omitUndefined({
          input: inputOfCall(step),
          parses: step.run?.parses,
          untrusted: (state.mapped ?? state).untrusted,
        }),
        ...scopeOf(state),
        seed: step.call ? `${seed}/${step.id}` : seed,
        ...(step.call && { called: { step: step.id, ...omitUndefined({ untrusted: step.call.untrusted }) } }),
        ...(step.call && omitUndefined({ queue: state.queue?.key, canQueue })),
        ...(callerState(state, step.id) ?? { ...start, delivered: [] }),
        calls: callsOf(state, step.id).map(toRecord),
      };
  const position = step.call && state.plan?.steps.length;
  return { now, from, ended, messages: awaitedMessages(state, open), ...omitUndefined({ position }) };
}

/** Returns true for a called task that its caller no longer waits for. A pass that was under way has no effect. */
export function isAbandoned(state: TaskState, step: string): boolean {
  return isClosed(state, step) || isStopped(state, step) || stepState(state, step).kind === 'cancelled';
}

/** Returns the events of a pass of `step`, in order. */
export function passEvents(
  state: TaskState,
  step: string,
  { streamed, ...outcome }: PassOutcome,
): TaskEvent[] {
  const events = isOver(state, step) ? [] : listOutcomeEvents(state, step, outcome);
  // A parked function repeats its pass, and streams the same values again.
  if (streamed === undefined || events.some(({ type }) => type === 'stepParked')) return events;
  const first = events.find((event) => 'step' in event && event.step === step);
  return events.map((event) => (event === first ? { ...event, streamed } : event));
}

/** Returns true if a pass that was under way has no effect. A person may have ended `run` at the task's limit. */
function isOver(state: TaskState, step: string): boolean {
  return stepState(state, step).kind === 'completed' || (step !== RUN_STEP && isAbandoned(state, step));
}

function listOutcomeEvents(
  state: TaskState,
  step: string,
  { receipts = [], aborted = [], suspension, output, failure, needsKey, ...thrown }: PassOutcome,
): TaskEvent[] {
  if (needsKey !== undefined) return state.queue ? [] : [{ type: 'queueRequested', key: needsKey }];
  const events = receipts.flatMap((receipt) => receiptEvents(state, receipt));
  if (suspension !== undefined) {
    const event = suspensionEvent(state, step, suspension);
    events.push(event);
    if (event.type !== 'stepSuspended') return events;
  }
  events.push(...abortEvents(state, aborted));
  if (output !== undefined) events.push({ type: 'stepCompleted', step, output });
  if (failure !== undefined) events.push(withSource(failureEvent(state, step, failure), thrown));
  return events;
}

/** Returns the events of a pass that could not run. The function is not at fault, so the task is not undone. */
export function lostPassEvents(state: TaskState, step: string, failure: FailureInfo): TaskEvent[] {
  return isOver(state, step) ? [] : [{ type: 'stepParked', step, failure }];
}

function receiptEvents({ mailbox }: TaskState, { id, step, problem }: Receipt): TaskEvent[] {
  const message = mailbox?.unread.find((one) => one.id === id);
  if (message === undefined) return [];
  const { name, data } = message;
  if (problem !== undefined) return [{ type: 'messageRejected', step, id, name, problem }];
  return [
    { type: 'messageRead', step, id, name },
    { type: 'stepCompleted', step, output: data },
  ];
}
