/**
 * Undoes the steps of a task in the reverse order of their starts. Cancellations do not stop it. A
 * compensation that runs out of attempts waits for a person, while `timed-undos.ts` tries it again.
 */
import {
  ActivityCancellationType,
  CancellationScope,
  condition,
  isCancellation,
  proxyActivities,
  workflowInfo,
} from '@temporalio/workflow';
import { discardReason } from '../../core/engine/ending';
import { undoAction } from '../../core/engine/next-actions';
import {
  type StepToUndo,
  compensateRequest,
  stepToUndo,
  undoRequest,
  mapRequest,
} from '../../core/engine/requests';
import type { Envelope } from '../../core/attempt/envelope';
import { failureDetails, failureInfo, recordedOfFailure } from '../../core/errors/failure-info';
import { type FailureInfo, isHandedBack } from '../../core/errors/failures';
import { type HandedBack, readHandedBack } from '../../core/attempt/handed-back';
import { allowedAttempts } from '../../core/attempt/missed-retries';
import { omitUndefined } from '../../core/values/omit-undefined';
import { heartbeatTimeoutOf } from '../../core/attempt/policy';
import { agentQueue, compensateActivityName } from '../../core/naming/names';
import { jsonBytes } from '../../core/values/json';
import type { Step } from '../../core/task/plan';
import { type StackEntry, UndoOrder, entryKey } from '../../core/saga/compensation-stack';
import {
  type CompensateRequest,
  type UndoOutcome,
  type UndoneStep,
  stepSummary,
} from '../../core/task/activity-payloads';
import { failedUndoEvents, undoEvents } from '../../core/event-log/step-events';
import { policyOf, undoStep } from '../../core/event-log/state';
import { formatUndoSummary } from '../../core/task/step-notes';
import { callAgent } from '../task/agent-call';
import type { HumanInput } from '../task/human-input';
import { handingBackMissed } from '../task/missed-retries';
import { retryPolicy } from '../task/retry-policy';
import type { TaskRecord } from '../event-log/task-record';
import { storedActivityId } from '../opaque-ids';
import { runMap } from '../run/map-step';
import { isDiscardedEntry } from '../../core/task/replacement';
import { countUndoAttempts, mayRetryOnTimer } from '../../core/saga/failed-undos';
import { TimedUndos, cancelOnSkip } from './timed-undos';

type CompensateActivities = Record<
  string,
  (envelope: Envelope, request: CompensateRequest) => Promise<UndoOutcome>
>;

/**
 * Computes the input of a compensation in workflow code, if another agent runs it. Never rejects with a
 * failure that would end the workflow.
 */
export type InputOfUndoing = (step: Step, undoes: UndoneStep) => Promise<unknown>;

/** The steps to undo, and why. */
interface Unwinding {
  readonly early?: true;
  readonly reasonOf: (entry: StackEntry) => FailureInfo;
  readonly inputOf: InputOfUndoing | undefined;
  /** Progress of the compensations that were handed back, by `entryKey`. */
  readonly handedBack: Map<string, HandedBack>;
}

/**
 * Maximum number of parallel compensations. It keeps the response to a workflow task under Temporal's 4 MB.
 */
export const COMPENSATIONS_IN_FLIGHT = 100;
/** Limit for the inputs that workflow code computes, per batch. */
const INPUTS_MAXIMUM_BYTES = 1024 * 1024;

/**
 * Runs all compensations on the stack. Resolves when each one is done or skipped. Rejects if `inputOf`
 * rejects.
 */
export async function unwind(
  task: TaskRecord,
  humanInput: HumanInput,
  reason: FailureInfo,
  inputOf?: InputOfUndoing,
): Promise<void> {
  await runCompensations(task, humanInput, { includes: () => true, reasonOf: () => reason, inputOf });
}

/**
 * Undoes failed and cancelled steps that the workflow continued without, their calls, and the work of replaced agents.
 * Called before the workflow completes.
 */
export async function undoGivenUp(
  task: TaskRecord,
  humanInput: HumanInput,
  inputOf?: InputOfUndoing,
): Promise<void> {
  // No step is running any more, so this includes steps that were cancelled while they waited.
  const includes = (entry: StackEntry): boolean => isDiscardedEntry(task.state, entry);
  const reasonOf = (entry: StackEntry): FailureInfo => discardReason(task.state, entry);
  if (task.state.stack?.some(includes))
    await runCompensations(task, humanInput, { includes, reasonOf, inputOf });
}

async function runCompensations(
  task: TaskRecord,
  humanInput: HumanInput,
  steps: Omit<Unwinding, 'handedBack'> & { readonly includes: (entry: StackEntry) => boolean },
): Promise<void> {
  const unwinding: Unwinding = { ...steps, handedBack: new Map() };
  await CancellationScope.nonCancellable(async () => {
    const order = new UndoOrder((task.state.stack ?? []).filter(steps.includes));
    const timed = TimedUndos.of(task);
    for (;;) {
      if (timed.isOverruled) await condition(() => !timed.isOverruled);
      const action = undoAction(task.state, order);
      if (action === undefined) return;
      if (action.kind === 'undo') {
        const entries = action.entries.filter((entry) => !task.runningUndos.has(entryKey(entry)));
        if (entries.length === 0) {
          // Early undos of these entries still run.
          await Promise.race(task.runningUndos.values());
          continue;
        }
        const batch = await prepared(task, entries.slice(0, COMPENSATIONS_IN_FLIGHT), unwinding);
        const [only] = batch;
        // Most sagas undo one step at a time, so avoid `Promise.all`: each promise costs 0.1 ms of the
        // worker's CPU.
        await (only !== undefined && batch.length === 1
          ? undo(task, only, unwinding)
          : Promise.all(batch.map((one) => undo(task, one, unwinding))));
      } else {
        const resolutions = action.steps.map((step) => humanInput.resolution(step));
        for (const one of task.state.compensations ?? [])
          if (one.kind === 'failed') retryOnTimer(task, one, unwinding);
        await Promise.race(resolutions);
      }
    }
  });
}

/** Tries a failed compensation again from time to time, with one attempt each, if that can help. */
export function retryOnTimer(
  task: TaskRecord,
  { step, agent }: StackEntry,
  unwinding: Omit<Unwinding, 'handedBack'>,
): void {
  const entry = { step, agent };
  TimedUndos.of(task).watch(entry, async (earlier) => {
    const attemptsUsed = countUndoAttempts(task.state, entry) + earlier;
    const handedBack = new Map<string, HandedBack>([[entryKey(entry), { attemptsUsed, called: true }]]);
    const timed = { ...unwinding, handedBack };
    const [one] = await prepared(task, [entry], timed);
    // A person may have decided while workflow code computed the input.
    if (one !== undefined && mayRetryOnTimer(task.state, entry))
      await cancelOnSkip(task, entry, () => undo(task, { ...one, isTimed: true }, timed));
  });
}

/** Runs one compensation, and records its outcome. Rejects if `inputOf` rejects. */
export async function undoEntry(task: TaskRecord, entry: StackEntry, unwinding: Unwinding): Promise<void> {
  for (const one of await prepared(task, [entry], unwinding)) await undo(task, one, unwinding);
}

/** A compensation that is ready to start. */
interface Prepared extends StepToUndo {
  readonly envelope: Envelope;
  /** Input for the other agent that undoes the step, if there is one. */
  readonly input: unknown;
  /** True if workflow code computed `input`. */
  readonly madeByCode: boolean;
  /** Progress of an activity that was handed back. */
  readonly handedBack: HandedBack | undefined;
  readonly isTimed?: true;
}

/**
 * Prepares the first of `entries` whose inputs together fit one workflow task, at least one. Rejects if
 * `inputOf` rejects.
 */
async function prepared(
  task: TaskRecord,
  entries: readonly StackEntry[],
  unwinding: Unwinding,
): Promise<Prepared[]> {
  const batch: Prepared[] = [];
  let bytes = 0;
  for (const entry of entries) {
    const { planned, undoes } = stepToUndo(task.state, entry, unwinding.reasonOf(entry));
    const { compensate } = planned;
    // An error in this code is a bug in the workflow. History has no event of this compensation yet, so the
    // task can be retried.
    const made = compensate && unwinding.inputOf ? await unwinding.inputOf(planned, undoes) : undefined;
    const input = made ?? (compensate ? compensate.input : undefined);
    bytes += jsonBytes(input);
    if (batch.length > 0 && bytes > INPUTS_MAXIMUM_BYTES) break;
    const madeByCode = unwinding.inputOf !== undefined && input !== undefined;
    const envelope = {
      ...task.envelope(entry.step, 'undo', entry.agent),
      ...omitUndefined({ early: unwinding.early }),
    };
    const handedBack = unwinding.handedBack.get(entryKey(entry));
    batch.push({ planned, undoes, envelope, input, madeByCode, handedBack });
  }
  return batch;
}

/** Runs one compensation and records its outcome. Never rejects. */
async function undo(task: TaskRecord, one: Prepared, { handedBack, early }: Unwinding): Promise<void> {
  const { planned, undoes } = one;
  const { agent, outcome } = undoes;
  const { id: step, compensate } = planned;
  const entry = { step, agent };
  handedBack.delete(entryKey(entry));
  if (!one.isTimed) TimedUndos.of(task).forget(entry);
  task.record({ type: 'compensationScheduled', step, agent, outcome, ...omitUndefined({ early }) });
  try {
    const done = await (compensate
      ? undoByOtherAgent(task, compensate.agent, one)
      : undoByOwnAgent(task, one));
    for (const event of undoEvents(entry, done)) task.record(event);
  } catch (error) {
    // A skip has cancelled this timed try, so the compensation stays skipped.
    if (isCancellation(error) && CancellationScope.current().consideredCancelled) return;
    const failure = failureInfo(error);
    if (isHandedBack(failure)) handedBack.set(entryKey(entry), readHandedBack(failureDetails(error)));
    else
      for (const event of failedUndoEvents(task.state, entry, failure, recordedOfFailure(error)))
        task.record(event);
  }
}

/** Runs the `compensate` function of the agent that did the step. */
function undoByOwnAgent(task: TaskRecord, one: Prepared): Promise<unknown> | undefined {
  const { planned: step } = one;
  if (step.map !== undefined)
    return runMap(one.envelope, mapRequest(task.state, step, step.map, one.undoes.outcome));
  const { agent } = one.undoes;
  const policy = policyOf(task.state, agent);
  if (policy?.compensation === undefined) return undefined;
  const { compensation } = policy;
  const { handedBack } = one;
  const name = compensateActivityName(agent);
  const activities = proxyActivities<CompensateActivities>({
    taskQueue: agentQueue(workflowInfo().taskQueue, policy),
    activityId: storedActivityId(chooseActivityId(task, one)),
    startToCloseTimeout: compensation.startToClose,
    heartbeatTimeout: heartbeatTimeoutOf(compensation),
    retry: retryPolicy(compensation.retry, handedBack?.attemptsUsed),
    cancellationType: ActivityCancellationType.WAIT_CANCELLATION_COMPLETED,
    summary: stepSummary({ id: step.id, instruction: formatUndoSummary(task.state, step, agent) }),
  });
  const request = {
    ...compensateRequest(task.state, one),
    ...omitUndefined({ handedBack }),
    ...allowedAttempts(compensation, handedBack),
  };
  return handingBackMissed(
    request,
    (activities[name] as CompensateActivities[string])(one.envelope, request),
  );
}

/** Calls the other agent that undoes the step. */
function undoByOtherAgent(task: TaskRecord, agent: string, one: Prepared): Promise<unknown> {
  const { planned: step, input, madeByCode, handedBack } = one;
  return callAgent(task, step, {
    agent,
    envelope: one.envelope,
    activityId: chooseActivityId(task, one),
    instruction: formatUndoSummary(task.state, step, one.undoes.agent),
    request: {
      ...undoRequest(task.state, one, input),
      ...(madeByCode ? { madeByCode } : {}),
      ...omitUndefined({ handedBack }),
    },
  });
}

/** Open activities need different ids, and the late undo of a replaced agent may overlap with that of its replacement. */
function chooseActivityId(
  { state }: TaskRecord,
  { planned: { id }, undoes: { agent }, isTimed }: Prepared,
): string {
  // A task has only one timed try at a time. No agent has this name.
  if (isTimed) return `${undoStep(id)}/_timed`;
  const others = (state.compensations ?? []).filter((one) => one.step === id && one.agent !== agent);
  const overlaps = others.some(({ early, kind }) => early && kind === 'running');
  return overlaps ? `${undoStep(id)}/${agent}` : undoStep(id);
}
