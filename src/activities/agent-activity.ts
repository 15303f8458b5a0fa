import { Context } from '@temporalio/activity';
import { omitErrorFields } from '../core/error-fields';
import { failureInfo } from '../core/failure-info';
import { type Envelope, idempotencyKey } from '../core/envelope';
import { orAborted } from '../core/or-aborted';
import type { Operation } from '../core/crdt/replica';
import { actInput, inputSteps } from '../core/task/step-inputs';
import type {
  ActOutcome,
  ActRequest,
  CompensateRequest,
  StepInputs,
  UndoOutcome,
  UndoneStep,
} from '../core/task/activity-payloads';
import { usageField } from '../core/usage';
import { ballotOf } from '../core/task/vote';
import type { ArtifactStore } from '../storage/artifact-store';
import { Attempt, type AttemptStart } from './attempt/attempt';
import type { PartWriters } from './part-writers';
import { asAgentError } from './agent-error';
import type { OpenModelAccess } from './attempt/attempt-models';
import type { Breakers } from './breaker/breakers';
import type { Budgets } from './budget/budgets';
import { callStores } from './calls/call-stores';
import { confirmRetry } from './attempt/confirm-retry';
import { runGuarded } from './breaker/guard';
import type { AnyAgent, Undo } from './define-agent';
import type { Learning } from './knowledge/learning';
import { startLearning } from './knowledge/learning';
import type { Memory } from './knowledge/memory';
import { withLateResult } from './attempt/blocked-event-loop';
import { StoreRetries } from './attempt/store-retries';
import { actionUndone } from './once';
import type { EffectLedger } from '../storage/effect-ledger';
import { load, loadAll, store } from '../storage/stored-values';
import { INLINE_MAXIMUM_BYTES, isArtifactReference } from '../core/stored';
import { isParsed } from './attempt/parsed-values';
import { validate } from './validate';
import { AgentCalls, SUSPENDED } from './delegation/agent-calls';
import { observeAttempt } from './telemetry/observe-attempt';

/** Temporal activity that runs an agent. It has the agent's name. */
export type AgentActivity = (envelope: Envelope, request: ActRequest) => Promise<ActOutcome>;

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
  /** Absent: agents run without circuit breakers. */
  readonly breakers?: Breakers | undefined;
  /** Absent: `context.model`, `context.embeddingModel` and `context.tool` throw. */
  readonly models?: OpenModelAccess | undefined;
  /** Absent: no budget applies. */
  readonly budgets?: Budgets | undefined;
  /** Absent: agents have no knowledge and store none. */
  readonly memory?: Memory | undefined;
  /** Absent: live output is not stored. */
  readonly streams?: PartWriters | undefined;
  /** Maximum lifetime of the worker in ms. Absent: no limit. */
  readonly lifetime?: number | undefined;
  /** True if steps wait for a store that is down. Absent: the outage fails the attempt. */
  readonly waitsForStores?: true | undefined;
}

/**
 * Makes the activity of `agent`. It loads and checks the input, runs the agent, then checks and stores the
 * output.
 */
export function agentActivity(agent: AnyAgent, around: AgentDependencies): AgentActivity {
  const { agents, artifacts, memory } = around;
  return (envelope, request) => {
    const learning = learningOf(agent, envelope, request, memory);
    const answers = isStep(envelope, request) ? (request.answers ?? []) : undefined;
    const delegation =
      agents &&
      answers &&
      new AgentCalls(envelope.step, request.called ?? [], () => inputSteps(request)[0], {
        agents,
        artifacts,
      });
    return runAttempt(
      agent,
      envelope,
      { ...request, learning, answers, delegation },
      around,
      async (attempt) => {
        const { ballot, undoes } = request;
        const stored = attempt.context.artifacts;
        const input =
          undoes === undefined
            ? await inputOf(request, stored)
            : await inputToUndo(envelope, request, undoes, stored);
        const checked = await (undoes === undefined ? checkedInput : recordedInput)(agent, input);
        const acting = actOn(agent, checked, attempt);
        const output = await (delegation?.untilSuspended(acting) ?? acting);
        if (delegation !== undefined && output === SUSPENDED) return suspend(attempt, delegation);
        if (ballot !== undefined) {
          const made = await callReport(attempt, request.inlineMaximum);
          return { output: { value: ballotOf(output, ballot.choices) }, ...made };
        }
        const { operations } = learning;
        await memory?.checkRoom(agent, envelope.root, operations);
        return outcomeOf(attempt, agent, output, request, operations);
      },
    );
  };
}

/** Ends an attempt that waits for other agents. It does not count, and the next one gets its checkpoint. */
async function suspend(attempt: Attempt, delegation: AgentCalls): Promise<ActOutcome> {
  const asked = attempt.asked();
  if (asked !== undefined) throw asked;
  attempt.abort(new Error('The step waits for the agents that it called'));
  const suspension = { ...(await delegation.suspension()), handedBack: attempt.kept() };
  return { output: { value: null }, suspension, ...usageField(await attempt.report()) };
}

/** Returns the knowledge for one attempt. Only attempts that run a step can write to it. */
function learningOf(
  agent: AnyAgent,
  envelope: Envelope,
  request: Pick<ActRequest, 'ballot' | 'undoes'>,
  memory: Memory | undefined,
): Learning {
  const refusal = isStep(envelope, request) ? undefined : READ_ONLY;
  return memory?.learning(agent, envelope.root, refusal) ?? startLearning({ refusal });
}

/** True if the request runs a step. False if it undoes a step or asks for a vote. */
function isStep({ kind }: Envelope, { ballot, undoes }: Pick<ActRequest, 'ballot' | 'undoes'>): boolean {
  return kind === 'act' && ballot === undefined && undoes === undefined;
}

export const READ_ONLY =
  'Only an agent that runs a step can write to its knowledge; agents that undo, vote or lead can only read it';

/** Checks `input`, runs `agent` on it, and returns the checked output. */
export async function runAgent(
  agent: AnyAgent,
  input: unknown,
  attempt: Pick<Attempt, 'context' | 'asked'>,
): Promise<unknown> {
  return actOn(agent, await checkedInput(agent, input), attempt);
}

async function actOn(
  agent: AnyAgent,
  input: unknown,
  attempt: Pick<Attempt, 'context' | 'asked'>,
): Promise<unknown> {
  let output: unknown;
  try {
    output = await agent.act(input, attempt.context);
  } catch (error) {
    throw attempt.asked() ?? asAgentError(error);
  }
  const asked = attempt.asked();
  if (asked !== undefined) throw asked;
  if (isParsed(attempt.context, agent.output, output)) return output;
  return validate(agent.output, output, 'AgentOutputInvalid', `The output of agent "${agent.name}"`);
}

/** Temporal activity that undoes the work of an agent. */
export type CompensateActivity = (envelope: Envelope, request: CompensateRequest) => Promise<UndoOutcome>;

/** Makes the activity that undoes the work of `agent`. */
export function compensateActivity(
  agent: AnyAgent,
  {
    artifacts,
    ledger,
    budgets,
    memory,
    streams,
    lifetime,
    models,
    waitsForStores,
  }: Omit<AgentDependencies, 'breakers'>,
): CompensateActivity {
  return (envelope, request) => {
    const learning = learningOf(agent, envelope, {}, memory);
    return runAttempt(
      agent,
      envelope,
      { ...request, learning },
      { artifacts, ledger, budgets, streams, lifetime, models, waitsForStores },
      async (attempt) => {
        const stored = attempt.context.artifacts;
        const input = await recordedInput(agent, await inputOf(request, stored));
        await agent.compensate?.(await undoOf(envelope, input, request, stored), attempt.context);
        const made = await callReport(attempt, INLINE_MAXIMUM_BYTES);
        return Object.keys(made).length === 0 ? undefined : made;
      },
    );
  };
}

/** Runs one attempt of the activity, or returns the late result of an earlier attempt. */
function runAttempt<Result>(...of: Parameters<typeof runNewAttempt<Result>>): Promise<Result> {
  const [{ name }, envelope, request] = of;
  const { handedBack } = request;
  const activity = Context.current();
  return withLateResult(activity, name, async () => {
    await confirmRetry(activity, request);
    return observeAttempt(activity, { agent: name, envelope, handedBack }, () => runNewAttempt(...of));
  });
}

/**
 * Runs one attempt of `work` and sends heartbeats until it ends. Throws the failure that Temporal records.
 */
async function runNewAttempt<Result>(
  agent: AnyAgent,
  envelope: Envelope,
  start: Omit<AttemptStart, 'artifacts'> & Pick<ActRequest, 'undoable'>,
  { artifacts, ledger, breakers, budgets, streams, lifetime, models, waitsForStores }: AgentDependencies,
  work: (attempt: Attempt) => Promise<Result>,
): Promise<Result> {
  // If two agents tried the step, the compensating agent runs once for each. Its effects are recorded
  // separately.
  const actor = start.undoes === undefined ? agent.name : `${agent.name}/${start.undoes.agent}`;
  const activity = Context.current();
  const charge = budgets?.chargeOf(
    agent,
    envelope,
    activity.cancellationSignal,
    callStores.get(activity)?.draws,
  );
  const storeRetries = waitsForStores && new StoreRetries(activity);
  const effects = { agent: actor, ledger: storeRetries?.ledger(ledger) ?? ledger };
  const attempt = new Attempt(activity, envelope, {
    ...start,
    charge,
    streams,
    lifetime,
    artifacts: storeRetries?.artifacts(artifacts) ?? artifacts,
    storeRetries,
    effects,
    models: { open: models, guardOf: async (model) => breakers?.guardOfModel(model, agent, envelope.kind) },
  });
  try {
    await charge?.begin();
    // The step may have been undone while the budget answered, so check this afterwards.
    await checkTombstone(envelope, agent.compensate !== undefined || start.undoable === true, effects.ledger);
    // A function is killed at its time limit. An agent that ignores its signal must not keep the function
    // running until then.
    const run = (): Promise<Result> =>
      lifetime === undefined ? work(attempt) : orAborted(work(attempt), activity.cancellationSignal);
    const guard = envelope.kind === 'act' ? breakers?.guardOf(agent) : undefined;
    if (guard === undefined) return await run();
    const waited = start.handedBack?.waited === true;
    return await runGuarded(guard, activity, attempt, waited, run);
  } catch (error) {
    throw await attempt.failure(error);
  } finally {
    await attempt.flushStream();
    attempt.stop();
  }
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

export function checkedInput(agent: AnyAgent, input: unknown): Promise<unknown> {
  const what = `The input of agent "${agent.name}"`;
  return validate(agent.input, input, 'AgentInputInvalid', what, { showsValues: true });
}

/**
 * Returns the input of an action that is being undone. An older version of the agent may have accepted an
 * input that the current schema rejects. That input is passed on as recorded, because undoing must always be
 * possible.
 */
async function recordedInput(agent: AnyAgent, input: unknown): Promise<unknown> {
  try {
    return await checkedInput(agent, input);
  } catch (error) {
    if (failureInfo(error).type === 'AgentInputInvalid') return input;
    throw error;
  }
}

async function inputOf(request: StepInputs, artifacts: ArtifactStore): Promise<unknown> {
  if (request.input === undefined && request.storedInput !== undefined)
    return load(artifacts, request.storedInput);
  return actInput(request, await loadAll(artifacts, request.outputs));
}

/**
 * Returns the input of an agent that undoes another agent's step: the input in the plan, or else the argument
 * that `compensate` would get.
 */
async function inputToUndo(
  envelope: Envelope,
  request: StepInputs,
  undoes: UndoneStep,
  artifacts: ArtifactStore,
): Promise<unknown> {
  const { step } = envelope;
  const { [step]: done = { value: null }, ...needs } = request.outputs;
  if (request.input !== undefined) {
    return inputOf({ ...request, outputs: { ...needs, [step]: done } }, artifacts);
  }
  const input = await inputOf({ ...request, input: undoes.input, outputs: needs }, artifacts);
  // The agent may send its input to a model.
  return undoOf(envelope, input, { ...undoes, reason: omitErrorFields(undoes.reason) }, artifacts);
}

async function undoOf(
  envelope: Envelope,
  input: unknown,
  { outcome, output, reason }: Pick<UndoneStep, 'outcome' | 'output' | 'reason'>,
  artifacts: ArtifactStore,
): Promise<Undo<unknown, unknown>> {
  return {
    input,
    outcome,
    ...(output === undefined ? {} : { output: await load(artifacts, output) }),
    reason,
    action: actionKey(envelope),
  };
}

function actionKey(envelope: Envelope): string {
  return idempotencyKey({ ...envelope, kind: 'act' });
}

/** Returns the usage of the attempt's calls, and decisions about calls that may have been paid twice. */
async function callReport(
  attempt: Attempt,
  inlineMaximum: number,
): Promise<Pick<ActOutcome, 'usage' | 'decisions'>> {
  const { usage, decisions } = await attempt.report();
  const { artifacts } = attempt.context;
  return {
    ...(decisions.length === 0 ? {} : { decisions: await store(artifacts, decisions, inlineMaximum) }),
    ...usageField({ usage }),
  };
}

async function outcomeOf(
  attempt: Attempt,
  { name }: AnyAgent,
  output: unknown,
  { inlineMaximum, returnMaximum = 0 }: Pick<ActRequest, 'inlineMaximum' | 'returnMaximum'>,
  operations: readonly Operation[],
): Promise<ActOutcome> {
  const { artifacts } = attempt.context;
  const what = `The output of agent "${name}"`;
  const stored = await store(artifacts, output ?? null, inlineMaximum, what);
  const returns = isArtifactReference(stored) && stored.bytes <= returnMaximum;
  const { usage, decisions: repeated } = await attempt.report();
  const decisions = [...repeated, ...attempt.decisions];
  return {
    output: stored,
    ...(returns ? { returned: output } : {}),
    ...(decisions.length === 0 ? {} : { decisions: await store(artifacts, decisions, inlineMaximum) }),
    ...(operations.length === 0 ? {} : { knowledge: await store(artifacts, operations, inlineMaximum) }),
    ...usageField({ usage }),
  };
}
