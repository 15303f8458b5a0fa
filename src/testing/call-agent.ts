import { randomUUID } from 'node:crypto';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { agentActivity, checkInput, compensateActivity } from '../activities/agent-activity';
import type { AgentContext } from '../activities/agent-context';
import { type Answer, readQuestion } from '../activities/questions/ask';
import type { Agent, AnyAgent, Undo } from '../activities/define-agent';
import { rebindModels } from '../activities/attempt/attempt-models';
import { openModelAccess } from '../models/frameworks/open-model-access';
import type { Decision } from '../core/event-log/decision';
import type { Envelope } from '../core/attempt/envelope';
import { CadreError, type FailureInfo, inputInvalid } from '../core/errors/failures';
import type { ActOutcome, ActRequest, CompensateRequest, StepInputs } from '../core/task/activity-payloads';
import { type ArtifactStore, FileArtifactStore } from '../storage/artifact-store';
import type { EffectLedger } from '../storage/ledger/effect-ledger';
import type { Stored } from '../core/values/stored';
import type { ModelUsage } from '../core/budget/usage';
import { Replica } from '../knowledge/replica';
import { refuseUnknownOptions } from '../core/errors/ignored-options';
import { warnOfIgnored } from '../util/warn-of-options';
import { MemoryLedger } from '../storage/ledger/memory-ledger';
import { omitUndefined } from '../core/values/omit-undefined';
import { type TaskScope, readScope } from '../core/task/task-scope';
import type { AgentStores } from '../activities/attempt/run-attempt';
import { resolveAgents } from '../activities/team/define-team';
import { LocalSaves, memoryOf } from './save-knowledge';
import { copyData } from '../util/copy-data';
import { runInContext } from '../util/sdk-internals/sdk-activity';
import { openLoneBoard } from './lone-board';
import { createTestActivity } from './test-activity';

/** Root of the idempotency keys in tests. */
export const TEST_ROOT = 'test/run';

/** Context of the agent in {@link callAgent} and {@link compensateAgent}. All fields are optional. */
export interface CallOptions extends TaskScope {
  readonly goal?: string;
  /** Keeps `goal` out of prompts, as in a task that is started by its name. */
  readonly generatedGoal?: true;
  readonly instruction?: string;
  /** Ids of the steps whose outputs are part of the input. Default: none. */
  readonly inputFrom?: readonly string[];
  /** Number of the attempt. Default 1. */
  readonly attempt?: number;
  readonly lastCheckpoint?: unknown;
  /** Term of the leader. Default 1. */
  readonly term?: number;
  /** Cancels the attempt when it aborts, as if the task was cancelled. */
  readonly signal?: AbortSignal;
  /**
   * Store for artifacts and recorded calls. Calls with the same store are attempts of the same step, so a
   * later one does not repeat the recorded `context.calls`. Default: files in the temporary folder, and
   * separate records for each call.
   */
  readonly artifacts?: ArtifactStore;
  /**
   * Records of effects. Calls with the same ledger are attempts of the same step or its compensation.
   * Default: a new ledger in memory.
   */
  readonly ledger?: EffectLedger;
  /** Number of times that a person resolved the step with `retry`. Default 0. */
  readonly resolutions?: number;
  /** Shared knowledge at the start. Default: none. */
  readonly knowledge?: Replica;
  /**
   * Answers to the agent's questions by the question's name, as text or as an object with further fields. A
   * question without an answer ends the attempt with QuestionAsked.
   */
  readonly answers?: Readonly<Record<string, string | (Pick<Answer, 'answer'> & Partial<Answer>)>>;
}

const CALL_OPTIONS = {
  goal: true,
  context: true,
  tenant: true,
  generatedGoal: true,
  instruction: true,
  inputFrom: true,
  attempt: true,
  lastCheckpoint: true,
  term: true,
  signal: true,
  artifacts: true,
  ledger: true,
  resolutions: true,
  knowledge: true,
  answers: true,
} as const;

export interface CallResult<Output> {
  readonly output: Output;
  readonly decisions: readonly Decision[];
  /** Shared knowledge after the call. */
  readonly knowledge: Replica['knowledge'];
  /** Values that the agent passed to `context.checkpoint`, in order. */
  readonly checkpoints: readonly unknown[];
  /** Usage and cost of the agent's calls, by model. */
  readonly usage: readonly ModelUsage[];
}

/**
 * Runs one attempt of an agent as a worker would, but without a server. Validates input and output, and
 * provides a real context. Rejects with the error that the activity would fail with.
 */
export async function callAgent<Input, Output>(
  agent: Agent<Input, Output>,
  input: Input,
  options: CallOptions = {},
): Promise<CallResult<Output>> {
  refuseUnknownOptions('callAgent', options, CALL_OPTIONS);
  const checkpoints: unknown[] = [];
  const watched: AnyAgent = {
    ...(resolveAgents([agent])[0] ?? agent),
    act: (checked: Input, context) =>
      agent.act(
        checked,
        rebindModels({
          ...context,
          inputFrom: options.inputFrom ?? [],
          checkpoint: keep(context, checkpoints),
          ask: answering(context, options.answers),
        }),
      ),
  };
  // Keeps the whole output inline, where the test can read it.
  const request: ActRequest = { ...inputsOf(input, options), inlineMaximum: Infinity };
  const known = Replica.create('agent');
  if (options.knowledge !== undefined) known.merge(options.knowledge.delta());
  const stores = storesOf(options);
  const outcome: ActOutcome = await attempt(
    agentActivity(watched, {
      ...stores,
      memory: memoryOf(known),
      models: openModelAccess,
      boards: { open: openLoneBoard },
      isOnlyAttempt: true,
    }),
    'act',
    request,
    options,
  );
  const steps = [{ step: 'step', ...omitUndefined({ knowledge: outcome.knowledge }) }];
  await new LocalSaves(known, stores.artifacts).save({ agents: [{ agent: agent.name, steps }] }, true);
  return {
    output: (outcome.output as { value: Output }).value,
    decisions: inlineOf(outcome.decisions) ?? [],
    knowledge: known.knowledge,
    checkpoints,
    usage: outcome.usage ?? [],
  };
}

/** The call to undo. `reason` is optional. */
export type UndoneCall<Input, Output> = Omit<Undo<Input, Output>, 'reason' | 'action'> & {
  readonly reason?: FailureInfo;
};

/**
 * Runs one attempt of an agent's `compensate` as a worker would, but without a server. With the `ledger` of
 * an earlier `callAgent`, it compensates that step, and later attempts of the step fail with ActionUndone.
 * Rejects with the error that the activity would fail with.
 */
export async function compensateAgent<Input, Output>(
  agent: Agent<Input, Output>,
  { input, outcome, output, reason = { type: 'Error', message: 'a reason' } }: UndoneCall<Input, Output>,
  options: CallOptions = {},
): Promise<void> {
  if (agent.compensate === undefined) {
    throw new CadreError('ConfigInvalid', `Expected agent "${agent.name}" to have \`compensate\``);
  }
  refuseUnknownOptions('compensateAgent', options, CALL_OPTIONS);
  warnOfIgnored('compensateAgent', options, ['answers', 'inputFrom'], 'it applies only to `act`');
  // Reject an invalid input. A worker accepts one that was recorded, but in a test it is a mistake.
  await checkInput(agent, input);
  const request: CompensateRequest = {
    ...inputsOf(input, options),
    outcome,
    ...(output === undefined ? {} : { output: { value: output } }),
    reason,
  };
  const memory = options.knowledge && memoryOf(options.knowledge);
  await attempt(
    compensateActivity(agent, { ...storesOf(options), memory, models: openModelAccess, isOnlyAttempt: true }),
    'undo',
    request,
    options,
  );
}

function inlineOf<Value>(stored: Stored<Value> | undefined): Value | undefined {
  return stored !== undefined && 'value' in stored ? stored.value : undefined;
}

/** Returns the memory of an agent with the knowledge in `replica`. */
export function storesOf({ artifacts, ledger }: CallOptions): AgentStores {
  return {
    artifacts: artifacts ?? new ScratchStore(join(tmpdir(), 'cadre-test-artifacts')),
    ledger: ledger ?? new MemoryLedger(),
  };
}

/** Stores artifacts in a folder that all tests of this machine share, and records of calls only in memory. */
class ScratchStore extends FileArtifactStore {
  private readonly records = new Map<string, Uint8Array>();

  override record(name: string, content: Uint8Array): Promise<Uint8Array> {
    const standing = this.records.get(name) ?? content;
    this.records.set(name, standing);
    return Promise.resolve(standing);
  }

  override recall(name: string): Promise<Uint8Array | undefined> {
    return Promise.resolve(this.records.get(name));
  }
}

function inputsOf(input: unknown, options: CallOptions): StepInputs & { readonly resolutions?: number } {
  const { goal = 'a goal', generatedGoal, instruction = 'an instruction', resolutions } = options;
  return {
    goal,
    instruction,
    input: { $output: 'input' },
    outputs: { input: { value: input } },
    ...omitUndefined({ generatedGoal, resolutions }),
  };
}

async function attempt<Request, Result>(
  activity: (envelope: Envelope, request: Request) => Promise<Result>,
  kind: 'act' | 'undo',
  request: Request,
  { attempt: number = 1, lastCheckpoint, term = 1, signal, ...scope }: CallOptions,
): Promise<Result> {
  const details = lastCheckpoint === undefined ? undefined : { checkpoint: lastCheckpoint };
  const { context, cancel } = createTestActivity({
    attempt: number,
    // With a shared id, a retry would get the late result of an unrelated call.
    activityId: randomUUID(),
    heartbeatDetails: details,
    heartbeatTimeoutMs: 5000,
  });
  if (signal?.aborted) cancel();
  signal?.addEventListener('abort', cancel, { once: true });
  const envelope: Envelope = { root: TEST_ROOT, step: 'step', kind, term, version: 1, ...readScope(scope) };
  return runInContext(context, (given) => activity(envelope, given), request);
}

/** Returns the given answers, and asks all other questions. */
export function answering(context: AgentContext, answers: CallOptions['answers'] = {}): AgentContext['ask'] {
  return async (question) => {
    const { name, options } = readQuestion(question);
    const given = Object.hasOwn(answers, name) ? answers[name] : undefined;
    if (given === undefined) return context.ask(question);
    const said = { by: '', note: '', at: 0, ...(typeof given === 'string' ? { answer: given } : given) };
    if (options?.includes(said.answer) === false) {
      throw inputInvalid(`the answer to "${name}"`, options.join(' or '), said.answer);
    }
    return said;
  };
}

function keep(context: AgentContext, checkpoints: unknown[]): AgentContext['checkpoint'] {
  return (value) => {
    context.checkpoint(value);
    checkpoints.push(copyData(value));
  };
}
