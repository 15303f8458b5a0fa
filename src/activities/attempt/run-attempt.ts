/** One attempt of a step or a compensation, from top to bottom. Tasks and batch rows both run it. */
import { type Envelope, idempotencyKey } from '../../core/attempt/envelope';
import { orAborted } from '../../core/time/or-aborted';
import type { ActRequest } from '../../core/task/activity-payloads';
import type { ArtifactStore } from '../../storage/artifact-store';
import { Attempt } from './attempt';
import type { AttemptAccess, AttemptLimits, AttemptStart } from './attempt-options';
import type { PartWriters } from '../streams/part-writers';
import type { OpenModelAccess } from './attempt-models';
import type { Breakers } from '../breaker/breakers';
import type { Budgets, OnBusy } from '../budget/budgets';
import { confirmRetry } from './confirm-retry';
import { type AttemptedStep, getsExtraAttempts } from './extra-attempts';
import { runGuarded } from '../breaker/guard';
import type { AnyAgent } from '../define-agent';
import type { Memory } from '../crdt/memory';
import { StoreRetries } from './store-retries';
import { writeResults } from './unwritten-results';
import { actionUndone, isLateEffect } from '../saga/once';
import type { EffectLedger } from '../../storage/ledger/effect-ledger';
import { observeAttempt } from '../telemetry/observe-attempt';
import type { AttemptScope } from './scope';
import { reuseBlockedResult } from './blocked-event-loop';
import type { RecordCache } from '../../storage/calls/record-cache';
import type { ThrottlePermit, Throttles } from '../throttle';
import { isModelAgent, recordsAllWork } from '../definition/model-agent-mark';
import type { Task } from '../tasks/define-task';
import type { JobAccess } from '../job-access';
import { type NoteStore, openAttemptNote } from './attempt-note';
import { SUSPENDED } from '../delegation/agent-calls';
import { type RepeatUndo, undoLateAttempt } from './undo-late-attempt';
import type { Boards } from '../board/find-board';

/** Time in ms after which a voter reports an outage, well before the default time limit of its vote. */
const VOTER_WAIT = 10_000;
/** Wait for a budget or a throttle in ms, after which a step may have been cancelled, or have lost part of its grace. */
const NOTABLE_WAIT = 250;

/** Stores for the values and effects of agents. */
export interface AgentStores {
  readonly artifacts: ArtifactStore;
  readonly ledger: EffectLedger;
}

/**
 * Dependencies that all agent activities of a worker share. Without a server, the optional ones are absent.
 */
export interface AgentDependencies extends AgentStores {
  /** The team, by name. Absent: agents cannot call other agents. */
  readonly agents?: ReadonlyMap<string, AnyAgent>;
  /** The tasks that agents can call, by name. Default: none. */
  readonly tasks?: ReadonlyMap<string, Task> | undefined;
  /** Absent: agents run without circuit breakers. */
  readonly breakers?: Breakers | undefined;
  /** Absent: agents run without throttles. */
  readonly throttles?: Throttles | undefined;
  /** Absent: `context.model`, `context.embeddingModel` and `context.tool` throw. */
  readonly models?: OpenModelAccess | undefined;
  /** Absent: no budget applies. */
  readonly budgets?: Budgets | undefined;
  /** Absent: agents have no knowledge and store none. */
  readonly memory?: Memory | undefined;
  /** @internal The first reads of knowledge in a test's task, which has no folder for them. Absent: each attempt reads again. */
  readonly firstReads?: Map<string, unknown> | undefined;
  /** Absent: live output is not stored. */
  readonly streams?: PartWriters | undefined;
  /** Absent: each attempt reads all records of its conversation. */
  readonly cache?: RecordCache | undefined;
  /** Absent: agents cannot start background jobs. */
  readonly jobs?: JobAccess | undefined;
  /** @internal Absent: only the steps of rows and local runs have a board. */
  readonly boards?: Boards | undefined;
  /** @internal Absent: an attempt that returns after its undo only logs a warning. */
  readonly repeatUndo?: RepeatUndo | undefined;
  /** @internal Absent: all attempts keep their heartbeat timeout if the worker dies. */
  readonly notes?: NoteStore | undefined;
  /** Maximum lifetime of the worker in ms, including its grace. Absent: no limit. */
  readonly lifetime?: number | undefined;
  /** Aborts when the worker begins to stop. Running attempts then have its grace to end. */
  readonly stopping?: AbortSignal | undefined;
  /** True if steps wait for a store that is down. Absent: the outage fails the attempt. */
  readonly waitsForStores?: true | undefined;
  /** @internal True if model agents can get extra attempts in an outage. Absent in test helpers. */
  readonly grantsExtraAttempts?: boolean | undefined;
  /** True if no later attempt follows, as in `callAgent`. A failure then has no note of the records. */
  readonly isOnlyAttempt?: true | undefined;
  /** Closed while the worker cannot reach its store. Absent: the work stays on this worker. */
  readonly storeGate?: { readonly isOpen: boolean; assertOpen(): void } | undefined;
}

/** The parts in which a step and a compensation differ. */
export interface AttemptWork<Output, Result> {
  readonly agent: AnyAgent;
  readonly envelope: Envelope;
  readonly start: AttemptStart & Pick<ActRequest, 'undoable'>;
  readonly access: Pick<AttemptAccess, 'learning' | 'delegation' | 'openBoard'>;
  /** Loads the input, and runs the agent's `act` or `compensate`. Calls `onStart` just after it has called that function. */
  act(attempt: Attempt, onStart: () => void): Promise<Output>;
  /** Stores the output, and returns the result of the activity. */
  store(attempt: Attempt, output: Output): Promise<Result>;
}

/** Throws the failure that the task records. */
async function runAttempt<Output, Result>(
  scope: AttemptScope,
  work: AttemptWork<Output, Result>,
  dependencies: AgentDependencies,
): Promise<Result> {
  const { agent, envelope, start } = work;
  const { breakers, budgets, throttles, lifetime } = dependencies;
  // A compensation starts again without a pause, and only a limited number of times.
  const storeGate = envelope.kind === 'act' ? dependencies.storeGate : undefined;
  const { name, throttle } = agent;
  const onBusy: OnBusy = (busy) => attempt.handBack.leaveBusyAccount(busy);
  const charge = budgets?.openCharge(agent, envelope, scope.signal, scope.rowCalls?.draws, onBusy);
  // A compensation does not ask the breaker.
  const guard = envelope.kind === 'act' ? breakers?.findGuard(agent) : undefined;
  const callGuard = isModelAgent(agent) ? guard : undefined;
  const step: AttemptedStep = { agent, task: scope.task, envelope, handling: start.failureHandling };
  const limits: AttemptLimits = {
    charge,
    callGuard,
    getsExtraAttempts: () => getsExtraAttempts(step, dependencies),
  };
  const { attempt, ledger, storeRetries } = openAttempt(scope, work, dependencies, limits);
  let permit: ThrottlePermit | undefined;
  let hasStarted = false;
  const onStart = (): void => {
    hasStarted = true;
    permit?.reportStart();
  };
  // After an agent's own code has started, it may have done work that no store knows of.
  // Only the code before `once` or a recorded call must be safe to repeat.
  if (storeRetries !== undefined && storeGate !== undefined)
    storeRetries.mayLeave = () =>
      !storeGate.isOpen && (!hasStarted || isModelAgent(agent) || attempt.records.isUsed);
  const isUndoable = agent.compensate !== undefined || start.undoable === true;
  const undoAgain = async (returned?: { readonly output: Output }): Promise<void> => {
    if (!isUndoable || envelope.kind !== 'act') return;
    const late = {
      step: envelope.step,
      agent: name,
      action: actionKey(envelope),
      ...(returned && { returned }),
    };
    const { artifacts } = attempt.context;
    await undoLateAttempt(scope, late, {
      artifacts,
      ledger: dependencies.ledger,
      repeatUndo: dependencies.repeatUndo,
    });
  };
  const act = async (): Promise<Output> => {
    let output: Output;
    try {
      output = await attempt.records.waitForCalls(work.act(attempt, onStart));
    } catch (error) {
      if (isLateEffect(error)) await undoAgain();
      throw error;
    }
    // The task does not wait for an attempt that has timed out or was cancelled, and may have undone its step.
    if (scope.signal.aborted || attempt.timeLeft <= 0)
      await undoAgain(output === SUSPENDED ? undefined : { output });
    return output;
  };
  const actAndStore = async (): Promise<Result> => {
    permit?.begin();
    return work.store(attempt, await attempt.clock.withinCallLimit(act()));
  };
  // A function is killed at its time limit. An agent that ignores its signal must not keep it running until then.
  const run = (): Promise<Result> =>
    lifetime === undefined ? actAndStore() : orAborted(actAndStore(), scope.signal);
  try {
    // A step can still arrive through a poll that was open when the store failed. The results it carries must stay with it.
    const unwritten = start.handedBack?.unwritten;
    if (unwritten === undefined) storeGate?.assertOpen();
    else
      await writeResults(
        unwritten,
        { artifacts: attempt.context.artifacts, ledger },
        storeRetries?.unwritten,
      );
    const waitBegan = performance.now();
    // 1. The budget counts the step. Each model call later reserves its own cost.
    await charge?.begin();
    // 2. The throttle comes before the breaker, which would count the wait as part of the call.
    if (throttle !== undefined) permit = await throttles?.acquire({ name, throttle }, envelope, attempt);
    if (performance.now() - waitBegan > NOTABLE_WAIT && !scope.isLocal) {
      // The calls of a model agent pass the gate one by one. Other agents may write at once.
      if (!recordsAllWork(agent)) await attempt.gate.confirmWrite();
      if (dependencies.stopping?.aborted) attempt.handBack.leaveWorker();
    }
    // 3. The tombstone comes after both, because the step may have been undone while they answered.
    await checkTombstone(envelope, isUndoable, ledger);
    // 4. The breaker admits the step, or later each call of a model agent.
    // 5. The agent acts, and its output is stored.
    if (guard === undefined || callGuard !== undefined) return await run();
    const rest = permit === undefined ? scope : { ...scope, timeLimit: attempt.timeLeft };
    return await runGuarded(guard, rest, attempt, start.handedBack?.waited === true, run);
  } catch (error) {
    attempt.records.keepInCache();
    if (permit?.lost !== undefined) throw await attempt.toFailure(permit.lost);
    throw await attempt.toFailure(callGuard === undefined ? error : await attempt.guard.classify(error));
  } finally {
    permit?.release();
    await attempt.flushStream();
    attempt.stop();
  }
}

/** Runs {@link runAttempt} in a span, unless an earlier attempt has left its result or the server refuses a retry. */
export function observeAndRunAttempt<Output, Result>(
  scope: AttemptScope,
  work: AttemptWork<Output, Result>,
  dependencies: AgentDependencies,
): Promise<Result> {
  const { agent, envelope, start } = work;
  return reuseBlockedResult(scope, agent.name, async () => {
    await confirmRetry(scope, start);
    const limited = { ...scope, timeLimit: Math.min(scope.timeLimit, start.perCall?.time ?? Infinity) };
    const observed = { agent: agent.name, envelope, handedBack: start.handedBack };
    return observeAttempt(scope, observed, () => runAttempt(limited, work, dependencies));
  });
}

/** Makes the agent's context, and starts the heartbeats. Its stores and the returned ledger wait through an outage. */
function openAttempt(
  scope: AttemptScope,
  { agent, envelope, start, access }: Omit<AttemptWork<unknown, unknown>, 'act' | 'store'>,
  dependencies: AgentDependencies,
  limits: AttemptLimits,
): { attempt: Attempt; ledger: EffectLedger; storeRetries: StoreRetries | undefined } {
  const { artifacts, ledger, breakers, streams, lifetime, models, waitsForStores, cache, jobs } =
    dependencies;
  // If two agents tried the step, the compensating agent runs once for each. Its effects are recorded
  // separately.
  const actor = start.undoes === undefined ? agent.name : `${agent.name}/${start.undoes.agent}`;
  const storeRetries = waitsForStores && new StoreRetries(scope, start.ballot && VOTER_WAIT);
  const effects = { agent: actor, ledger: storeRetries?.ledger(ledger) ?? ledger };
  // A compensation or a code agent would repeat its unrecorded writes, and a local activity cannot change its worker.
  const leavesBetweenCalls = recordsAllWork(agent) && envelope.kind === 'act' && !scope.isLocal;
  const attempt = new Attempt(scope, envelope, {
    start,
    limits,
    stores: {
      artifacts: storeRetries?.artifacts(artifacts) ?? artifacts,
      effects,
      streams,
      cache,
      storeRetries,
      isOnlyAttempt: dependencies.isOnlyAttempt,
    },
    access: {
      ...access,
      jobs,
      // Voters and compensations cannot ask.
      asksBeforeWrites: start.answers !== undefined,
      models: {
        open: models,
        findGuard: async (model) => breakers?.findModelGuard(model, agent, envelope.kind),
      },
    },
    worker: {
      lifetime,
      stopping: leavesBetweenCalls ? dependencies.stopping : undefined,
      note: openAttemptNote(scope, { agent, envelope, start }, dependencies.notes),
    },
  });
  return { attempt, ledger: effects.ledger, storeRetries };
}

/**
 * Marks an action as undone (a tombstone in the ledger) before its compensation runs. Throws ActionUndone for
 * an attempt of the action that starts after that. If nothing can undo the action, the ledger is not asked.
 */
async function checkTombstone(envelope: Envelope, undoable: boolean, ledger: EffectLedger): Promise<void> {
  const action = actionKey(envelope);
  if (envelope.kind === 'undo') return ledger.tombstone(action);
  if (undoable && (await ledger.isTombstoned(action))) throw actionUndone(action);
}

/** Returns the idempotency key of the step's `act`, also for its compensation. */
export function actionKey(envelope: Envelope): string {
  return envelope.action ?? idempotencyKey({ ...envelope, kind: 'act' });
}
