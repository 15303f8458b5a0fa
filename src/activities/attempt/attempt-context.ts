/** Makes the context that an agent gets. If the attempt lacks an ability, the context has a function that refuses it. */
import { type Envelope, idempotencyKey } from '../../core/attempt/envelope';
import { spendingOf } from '../../core/budget/budget';
import { CadreError } from '../../core/errors/failures';
import type { Decision } from '../../core/event-log/decision';
import { goalFields } from '../../core/task/goal';
import { inputSteps } from '../../core/task/step-inputs';
import { readScope, scopeFields } from '../../core/task/task-scope';
import { isRecord } from '../../core/values/json';
import { omitUndefined } from '../../core/values/omit-undefined';
import { makeGetterAdder } from '../../util/make-getter-adder';
import type { AgentContext } from '../agent-context';
import { type Ask, makeAsk, refuseQuestion } from '../questions/ask';
import type { RecordedCalls } from '../calls/call';
import { Learning, NO_KNOWLEDGE } from '../crdt/learning';
import { refuseCall } from '../delegation/agent-calls';
import { refuseVotersCall, refuseVotersQuestion } from '../election/role-limits';
import { logQuestion } from '../questions/log-question';
import { guardRepeatedUndo } from '../saga/guard-repeated-undo';
import type { PartWriter } from '../streams/part-writer';
import { StepAnswers } from '../questions/step-answers';
import { observedCall } from '../telemetry/observe-calls';
import type { AttemptBasis } from './attempt-basis';
import { type ContextModels, type ModelAttempt, bindModels } from './attempt-models';
import type { AttemptStart } from './attempt-options';
import type { AttemptRecords } from './attempt-records';
import { type StepAccess, attachAttemptState } from './attempt-state';
import { copyData } from '../../util/copy-data';
import { NO_BOARD } from '../board/board';
import { StepBoard } from '../board/step-board';

const NOTHING_KEPT = 'Only an agent that runs a step can write to its knowledge';

const withSignal = makeGetterAdder('signal');

interface ContextSources {
  readonly attempt: StepAccess['attempt'] & ModelAttempt & { readonly decisions: Decision[] };
  readonly records: AttemptRecords;
  readonly partWriter: PartWriter | undefined;
}

export function makeAttemptContext(
  basis: AttemptBasis,
  { attempt, records, partWriter }: ContextSources,
): AgentContext {
  const { scope, envelope, start, stores, access, worker, heartbeat } = basis;
  const { task } = scope;
  const { caller, conversation, workspace, resolutions = 0 } = start;
  const { delegation, learning = new Learning(NO_KNOWLEDGE, NOTHING_KEPT) } = access;
  const bind = (copy: () => AgentContext): ContextModels =>
    bindModels(access.models ?? {}, attempt, scope, start.handedBack?.waited === true, copy);
  const tracked = <Result>(work: () => Promise<Result>): Promise<Result> =>
    delegation?.uninterrupted(work) ?? work();
  const calls: RecordedCalls = {
    run: (call) =>
      records.running.track(call.name, (markNested) => {
        const observed = observedCall(call);
        return tracked(() =>
          records.calls.run({ ...observed, run: markNested(observed.run.bind(observed)) }),
        );
      }),
    ...(scope.rowCalls?.isSteerable === false ? {} : { progress: () => records.calls.progress() }),
  };
  const board =
    access.openBoard &&
    new StepBoard(
      access.openBoard,
      { action: idempotencyKey(envelope), step: envelope.step, agent: stores.effects?.agent ?? '' },
      {
        calls,
        readSignal: () => basis.controller.signal,
        isFirst: () => attempt.isFirst,
        isInsideRecord: () => records.recorder?.isInsideCallback === true,
      },
    );
  const fields: Omit<AgentContext, 'signal'> = {
    ...goalFields(start),
    instruction: start.instruction,
    inputFrom: listInputSteps(envelope, start),
    step: envelope.step,
    ...(caller === undefined || delegation === undefined
      ? {}
      : omitUndefined({ caller, conversation, workspace })),
    task,
    ...scopeFields(envelope),
    parent: { task, ...spendingOf(envelope.budget ?? { lines: [] }), ...readScope(envelope) },
    idempotencyKey: start.firstAction ?? idempotencyKey(envelope),
    term: envelope.term,
    attempt: basis.number,
    resolutions,
    lastCheckpoint: copyData(heartbeat.lastCheckpoint),
    checkpoint: (value) => heartbeat.checkpoint(value),
    heartbeat: () => heartbeat.send(),
    stream: partWriter?.stream ?? (() => undefined),
    once: (name, run, options) =>
      records.running.track(name, (markNested) => {
        const once = records.openOnce(attempt.context.ask);
        const exit = records.gate.enter();
        // `once` reports a `run` that is no function.
        const effect = () => once(name, typeof run === 'function' ? markNested(run) : run, options);
        return tracked(() => (worker.note?.runEffect(effect) ?? effect()).finally(exit));
      }),
    calls,
    ...bind(() => attempt.context),
    call: delegation?.call ?? (start.ballot ? refuseVotersCall : refuseCall),
    ask: makeStepAsk(basis, attempt),
    decide: (decision) => void attempt.decisions.push(checkDecision(decision)),
    knowledge: learning.knowledge,
    board: board
      ? { post: (value) => tracked(() => board.post(value)), read: () => tracked(() => board.read()) }
      : NO_BOARD,
    artifacts: stores.artifacts,
    log: scope.log,
  };
  const context = withSignal(fields, () => basis.controller.signal);
  guardRepeatedUndo(context, envelope, attempt);
  return attachAttemptState(context, {
    scope,
    learning,
    board,
    runTool: (branch, run) => (records.recorder ? records.recorder.runTool(branch, run) : run()),
    jobs: access.jobs,
    ...(access.asksBeforeWrites && { asksBeforeWrites: true }),
    ...(access.models?.open && { bindModels: bind }),
    ...(stores.effects && { step: { agent: stores.effects.agent, delegation, attempt } }),
  });
}

function makeStepAsk({ scope, envelope, start, stores }: AttemptBasis, attempt: ModelAttempt): Ask {
  const { answers, storedAnswers, resolutions } = start;
  if (answers === undefined) return start.ballot ? refuseVotersQuestion : refuseQuestion;
  const { root, step } = envelope;
  const { artifacts } = stores;
  return makeAsk({
    answers: new StepAnswers({ artifacts, root, step, answers, storedAnswers, resolutions }),
    artifacts,
    kept: () => attempt.kept(),
    end: (asked) => attempt.end(asked),
    onAsked: (question) => void logQuestion({ task: scope.task, log: scope.log, artifacts }, question),
  });
}

/** Returns the steps whose outputs are in the agent's input. */
function listInputSteps(
  { kind, step }: Envelope,
  { input, outputs = {}, madeByCode, untrusted, undoes }: AttemptStart,
): readonly string[] {
  const isOfUndone = kind === 'undo' && (undoes === undefined || input === undefined);
  return inputSteps({
    input,
    outputs,
    ...omitUndefined({ madeByCode, untrusted }),
    undone: isOfUndone ? step : undefined,
  });
}

function checkDecision(decision: Decision): Decision {
  if (
    isRecord(decision) &&
    typeof decision['type'] === 'string' &&
    typeof decision['rationale'] === 'string'
  ) {
    return copyData({ ...decision });
  }
  throw new CadreError(
    'AgentOutputInvalid',
    `Expected a decision to be { type: string, rationale: string, evidence? }, got ${JSON.stringify(decision)?.slice(0, 80)}`,
  );
}
