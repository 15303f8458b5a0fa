/** Saves the knowledge of a task that ends, and takes saves back. `core/crdt/saving/saves.ts` has the rules. */
import { CancelledFailure } from '@temporalio/common';
import { CancellationScope, proxyLocalActivities, sleep } from '@temporalio/workflow';
import { failureInfo } from '../../core/errors/failure-info';
import { CadreError, type FailureInfo } from '../../core/errors/failures';
import { REMEMBER_ACTIVITY } from '../../core/naming/names';
import {
  type RememberOutcome,
  type RememberRequest,
  type TakeBackOutcome,
  type TakeBackRequest,
  type Unfinished,
  rememberRequest,
  saveEvent,
  savesKnowledge,
  takeBackRequest,
  withoutRowSaves,
} from '../../core/crdt/saving/memory';
import { SAVE_STEP, type SaveSelection, mayContinue, selectAfterFailure } from '../../core/crdt/saving/saves';
import type { TaskState } from '../../core/event-log/state';
import type { HumanInput } from '../task/human-input';
import type { TaskRecord } from '../event-log/task-record';
import { patched } from '../patches';
import { LOCAL_RETRY_THRESHOLD } from '../until-permitted';

type RememberActivities = { [REMEMBER_ACTIVITY](request: object): Promise<object | Unfinished> };

const TEN_ATTEMPTS = { maximumAttempts: 10, maximumInterval: '1 second' } as const;
const UNTIL_SAVED = { maximumInterval: '30 seconds' } as const;
/**
 * Time in ms between two checks of a replica that has not processed a save. It grows slowly, so that a task ends soon
 * after the replica recovers: it is 5 s after a minute, and 22 s after 20 minutes.
 */
const CHECK_INTERVAL = { first: 100, increase: 200 };
/** The Web UI truncates summaries at 200 bytes. */
const SUMMARY_MAXIMUM_LENGTH = 180;

/** Returns true if the task must keep its lock until it has saved, so that the next holder reads its changes. */
export function savesUnderLock(state: TaskState): boolean {
  const request = state.locked && rememberRequest(state);
  const isSaving = (request !== undefined && savesKnowledge(request)) || state.rowSaves !== undefined;
  return state.locked === true && isSaving && patched('saves-under-lock');
}

/**
 * Saves the decisions and changes of a task that completes. Returns undefined if there are none, so that the workflow
 * awaits nothing. Rejects with KnowledgeFull, or if the task is cancelled while the save waits for a person.
 */
export function saveCompleted(task: TaskRecord, humanInput: HumanInput): Promise<void> | undefined {
  return rememberRequest(task.state) && save(task, humanInput, undefined);
}

/** Saves what a failed task keeps, and takes back what it must not keep. */
export async function saveFailed(
  task: TaskRecord,
  humanInput: HumanInput,
  reason: FailureInfo,
): Promise<void> {
  if (rememberRequest(task.state) !== undefined) await save(task, humanInput, reason);
  await takeBackSaves(task, humanInput, selectAfterFailure(task.state, reason));
}

/** Takes back the selected saves. Returns undefined if there are none. */
export function takeBackSaves(
  task: TaskRecord,
  humanInput: HumanInput,
  selected: SaveSelection,
): Promise<void> | undefined {
  const takeBack = async (): Promise<void> => {
    for (;;) {
      const request = takeBackRequest(task.state, selected) as TakeBackRequest;
      const outcome = await callUntilFinished<TakeBackOutcome>(
        request,
        'take back the saved knowledge',
        true,
      );
      task.record(saveEvent(task.state, outcome));
      if (task.state.parkedSave === undefined) return;
      await humanInput.resolution(SAVE_STEP);
    }
  };
  return takeBackRequest(task.state, selected) && CancellationScope.nonCancellable(takeBack);
}

/** `reason`: undefined if the task completes. */
async function save(
  task: TaskRecord,
  humanInput: HumanInput,
  reason: FailureInfo | undefined,
): Promise<void> {
  const completes = reason === undefined;
  for (;;) {
    const request = makeRequest(task, reason);
    const failure = await CancellationScope.nonCancellable(() => trySave(task, request));
    if (failure === undefined || request.isLast) return;
    if (task.state.parkedSave === undefined) {
      if (completes) throw new CadreError('KnowledgeFull', failure.message);
      return;
    }
    await CancellationScope.nonCancellable(() => humanInput.resolution(SAVE_STEP));
    if (completes && task.state.cancellation !== undefined) throw new CancelledFailure('Workflow cancelled');
  }
}

function makeRequest(task: TaskRecord, reason: FailureInfo | undefined): RememberRequest {
  const { state, startedAt, admittedAt } = task;
  const completes = reason === undefined;
  const whole = rememberRequest(state) as RememberRequest;
  const isAtBudget = !completes && mayContinue(state, reason);
  const request = completes || isAtBudget ? whole : withoutRowSaves(whole);
  const isCancelled = !completes && state.cancellation !== undefined;
  const isLast = state.saving?.isSkipped === true || isCancelled || !savesKnowledge(request);
  return {
    ...request,
    startedAt: admittedAt ?? startedAt,
    ...(completes && { completion: { startedAt } }),
    ...(isAtBudget && { mayContinue: true }),
    ...(isLast && { isLast }),
  };
}

/** Records the outcome of one try. Returns its failure if the task has to react. */
async function trySave(task: TaskRecord, request: RememberRequest): Promise<FailureInfo | undefined> {
  const summary = `tell ${request.agents.map(({ agent }) => agent).join(', ')}`;
  try {
    const outcome = await callUntilFinished<RememberOutcome>(request, summary, savesKnowledge(request));
    task.record(saveEvent(task.state, outcome));
    return outcome.failed?.failure;
  } catch (error) {
    // Only a request without knowledge, or a history of an earlier release, gets here.
    task.record({ type: 'rememberFailed', failure: failureInfo(error) });
    return undefined;
  }
}

/** `outlastsOutages`: the activity is retried without a limit. It returns the failures that a retry cannot fix. */
async function callUntilFinished<Outcome>(
  request: object,
  summary: string,
  outlastsOutages: boolean,
): Promise<Outcome> {
  const { [REMEMBER_ACTIVITY]: call } = proxyLocalActivities<RememberActivities>({
    startToCloseTimeout: '30 seconds',
    retry: { initialInterval: 100, ...(outlastsOutages ? UNTIL_SAVED : TEN_ATTEMPTS) },
    localRetryThreshold: LOCAL_RETRY_THRESHOLD,
    summary: summary.slice(0, SUMMARY_MAXIMUM_LENGTH),
  });
  let outcome = await call(request);
  for (let checks = 1, from = 0; 'isUnfinished' in outcome; checks += 1) {
    const { from: reached = 0 } = outcome;
    if (reached > from) [checks, from] = [1, reached];
    const interval = CHECK_INTERVAL.first + (checks - 1) * CHECK_INTERVAL.increase;
    // The timer frees this workflow's slot, which the replica may be waiting for.
    await sleep(interval, { summary: 'wait for the replica' });
    outcome = await call({ ...request, checks, from });
  }
  return outcome as Outcome;
}
