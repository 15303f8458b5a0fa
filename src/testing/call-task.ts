import { CancelledFailure } from '@temporalio/common';
import { MockActivityEnvironment } from '@temporalio/testing';
import { DefaultLogger } from '@temporalio/worker';
import { agentsByName } from '../activities/agents-by-name';
import { Budgets } from '../activities/budget/budgets';
import type { AnyAgent } from '../activities/define-agent';
import type { CadreConfig } from '../activities/define-config';
import { loadLearned } from '../activities/knowledge/remember';
import { LocalRun } from '../activities/local-run/local-run';
import { localTeam } from '../activities/local-run/local-team';
import { rebindModels } from '../activities/model-access/attempt-models';
import { openModelAccess } from '../models/frameworks/open-model-access';
import { checkedPolicies } from '../activities/pin';
import { planOf } from '../activities/tasks/define-task';
import { taskNamed, tasksByName } from '../activities/tasks/tasks-by-name';
import { makeMessage } from '../client/send-message';
import { type Budget, readBudget } from '../core/budget/budget';
import { resultOutput, timeLimitReached } from '../core/engine/ending';
import { CadreError, inputInvalid, isCadreError } from '../core/failures';
import type { TaskEvent } from '../core/task/event';
import { goalOf } from '../core/task/input';
import { rememberRequest } from '../core/task/memory';
import type { Plan } from '../core/task/plan';
import { startEvents } from '../core/task/start-events';
import type { InputOfTask, ResultOfTask, TypedTask } from '../core/typed-task';
import { Replica } from '../knowledge/replica';
import { storeFiles } from '../storage/files/store-file';
import { load } from '../storage/stored-values';
import { warnOfIgnored, warnOfUnknown } from '../storage/warn-of-options';
import { importConfig, resolveConfig } from '../workers/config';
import { type CallOptions, TEST_ROOT, answering, memoryOf, storesOf } from './call-agent';
import { memoryAccounts } from './local-task/memory-accounts';
import { MemoryRecord } from './local-task/memory-record';
import { outcomeError } from './local-task/outcome-error';
import { functionPlan } from '../activities/run/function-plan';
import { FunctionCache } from '../activities/run/function-cache';
import { TIMER_MAXIMUM } from '../activities/local-run/work';
import { PERSON } from '../core/names';
import { readScope } from '../core/context/task-scope';

/** Options of {@link callTask}. All fields are optional. */
export interface CallTaskOptions
  extends Pick<CallOptions, 'answers' | 'artifacts' | 'ledger' | 'signal' | 'context' | 'tenant'> {
  /** The configuration, or the path of its file. Default: the file in the working directory. */
  readonly config?: string | CadreConfig;
  /**
   * Runs the task as a worker does: it retries (without pauses), reassigns, undoes, applies daily budgets and
   * rejects with a TaskFailedError. Default false: the first failure of an agent ends the call.
   */
  readonly full?: boolean;
  readonly budget?: Budget;
  /** Answers to approvals, by step id. Default: `yes`. */
  readonly approvals?: Readonly<Record<string, 'yes' | 'no'>>;
  /** Messages for `receive`. They arrive before the start. Sleeps and time limits of `receive` take no time. */
  readonly messages?: readonly { readonly name: string; readonly data?: unknown }[];
  /** Shared knowledge that the agents read. Their changes are applied to it when the task ends. */
  readonly knowledge?: Replica;
  /** Receives each event of the task. */
  readonly onEvent?: (event: TaskEvent) => void;
}

/** Uses `any` for unknown results, so that tests in JavaScript or without type arguments can read them. */
// oxlint-disable-next-line typescript/no-explicit-any -- see above.
type ResultOrAny<Task extends TypedTask> = unknown extends ResultOfTask<Task> ? any : ResultOfTask<Task>;

/** Up to this number of calls, each pass replays the task's function, so that a test finds code that does not repeat. */
const REPLAYED_CALLS = 100;

/**
 * Runs a task of the configuration in this process, without a server, and returns its result. By default each
 * agent gets one attempt, all approvals are granted, and the call rejects with the first failure of an agent.
 * Rejects with InputInvalid for a task with a vote or a workflow, which needs `TestCadre`.
 */
export async function callTask<Task extends TypedTask>(
  task: Task['name'],
  given: InputOfTask<Task>,
  options: CallTaskOptions = {},
): Promise<ResultOrAny<Task>> {
  warnOfUnknown('callTask', options, {
    config: true,
    full: true,
    budget: true,
    context: true,
    tenant: true,
    approvals: true,
    answers: true,
    messages: true,
    artifacts: true,
    ledger: true,
    knowledge: true,
    signal: true,
    onEvent: true,
  });
  const { full = false, approvals = {}, knowledge = Replica.create('agent') } = options;
  const config =
    typeof options.config === 'object'
      ? resolveConfig(options.config, process.cwd())
      : await importConfig(options.config);
  warnOfIgnored('callTask', config, ['onQuestion', 'onEnd'], 'use TestCadre to test hooks');
  const budget = options.budget && readBudget(options.budget);
  const stop = (error: unknown): void => run.interrupt(error, true);
  const agents = agentsByName(config.agents.map((agent) => testedAgent(agent, options, stop)));
  const tasks = tasksByName(config.tasks ?? []);
  const defined = taskNamed(tasks, task);
  const stores = storesOf(options);
  const input = await storeFiles(stores.artifacts, given);
  const plan = await (defined.run ? functionPlan(defined, input, stores.artifacts) : planOf(defined, input));
  const policies = defined.run ? {} : checkedPolicies(plan, agents);
  checkSteps(plan, approvals, false);
  const log = new MemoryRecord(options.onEvent);
  const started = startEvents(
    { goal: goalOf(task, input), generatedGoal: true, budget, ...readScope(options) },
    TEST_ROOT,
    Date.now(),
  );
  log.record({ events: [...started, { type: 'planned', plan, policies, by: task, term: 1 }] });
  for (const [index, { name, data }] of (options.messages ?? []).entries()) {
    const message = await makeMessage(stores.artifacts, name, data, { id: `${index + 1}` });
    log.record({ events: [{ type: 'messageArrived', ...message, sentAt: 0 }] });
  }
  const team = localTeam({
    ...stores,
    models: openModelAccess,
    tasks,
    functions: new FunctionCache(undefined, REPLAYED_CALLS),
    agents,
    cadre: 'test',
    queueStatus: () => Promise.resolve({}),
    memory: memoryOf(knowledge),
    budgets:
      full || budget
        ? new Budgets(memoryAccounts(), config.budget, undefined, config.tenantBudget)
        : undefined,
  });
  // Failures are expected in tests, so only errors are logged.
  const { context: host } = new MockActivityEnvironment({}, { logger: new DefaultLogger('ERROR') });
  const run = new LocalRun(log, {
    host,
    team,
    task: 'test',
    inlineMaximum: Number.MAX_SAFE_INTEGER,
    approves: (step) => approvals[step] !== 'no',
    retries: full ? 'atOnce' : 'never',
  });
  const outcome = await untilStopped(run, log, options);
  for (const agent of outcome.kind === 'blocked' ? [] : (rememberRequest(log.state)?.agents ?? [])) {
    for (const operation of (await loadLearned(agent, task, stores.artifacts)).operations)
      knowledge.apply(operation);
  }
  if (outcome.kind !== 'completed') throw outcomeError(log.state, outcome);
  checkSteps(log.state.plan ?? plan, approvals, true);
  return load(stores.artifacts, resultOutput(log.state));
}

/** Returns the agent with the given answers, and without its pool, so that it runs here. */
function testedAgent(
  agent: AnyAgent,
  { answers }: CallTaskOptions,
  stop: (error: unknown) => void,
): AnyAgent {
  const { pool: _pool, ...rest } = agent;
  return {
    ...rest,
    act: (input, context) => {
      const ask = answering(context, answers);
      if (agent.name !== PERSON || context.caller === undefined)
        return agent.act(input, rebindModels({ ...context, ask }));
      return agent.act(input, {
        ...context,
        // The questions of `run` are steps, so their answers are found by the step's id.
        ask: (question) =>
          ask({ ...question, name: context.step }).catch((error: unknown) => {
            // An invalid answer is a mistake in the test, which `run` must not catch.
            if (isCadreError(error) && error.type === 'InputInvalid') stop(error);
            throw error;
          }),
      });
    },
  };
}

/** `isFinal`: false while callers may still add steps. */
function checkSteps({ steps }: Plan, approvals: Readonly<Record<string, unknown>>, isFinal: boolean): void {
  const vote = steps.find((step) => step.vote !== undefined);
  if (vote !== undefined)
    throw new CadreError('InputInvalid', `Step "${vote.id}" is a vote, which needs TestCadre`);
  const asking = steps
    .filter((step) => step.vote === undefined && step.approval !== undefined)
    .map(({ id }) => id);
  for (const [step, answer] of Object.entries(approvals)) {
    const expected = `a step with an approval (${asking.join(', ') || 'there is none'})`;
    const mayFollow = !isFinal && steps.some(({ id, run }) => run !== undefined || step.startsWith(`${id}.`));
    if (!asking.includes(step) && !mayFollow) throw inputInvalid('each key of `approvals`', expected, step);
    if (answer !== 'yes' && answer !== 'no') throw inputInvalid(`\`approvals.${step}\``, 'yes or no', answer);
  }
}

/** Executes `run`, and stops it at the caller's signal or at the end of `wallTime`. */
async function untilStopped(
  run: LocalRun,
  { state }: MemoryRecord,
  { full, signal }: CallTaskOptions,
): ReturnType<LocalRun['execute']> {
  const cancel = (): void => (full ? run.cancel() : run.interrupt(new CancelledFailure('CANCELLED'), true));
  const timeOut = (): void =>
    full ? run.cancel('timeLimitReached') : run.interrupt(timeLimitReached(state), true);
  const { deadline } = state;
  const timer =
    deadline === undefined ? undefined : setTimeout(timeOut, Math.min(deadline - Date.now(), TIMER_MAXIMUM));
  if (signal?.aborted) cancel();
  signal?.addEventListener('abort', cancel);
  try {
    return await run.execute();
  } finally {
    clearTimeout(timer);
    signal?.removeEventListener('abort', cancel);
  }
}
