/** Prepares a task of the configuration for runs in the test process. `callTask` and `crashTest` share it. */
import { agentsByName } from '../../activities/definition/agents-by-name';
import type { AgentContext } from '../../activities/agent-context';
import { ASK_BEFORE_ACT } from '../../activities/attempt/approve-replacement';
import { Budgets } from '../../activities/budget/budgets';
import type { SendToAccount } from '../../activities/budget/local-account';
import type { AnyAgent } from '../../activities/define-agent';
import type { CadreConfig } from '../../activities/team/cadre-config';
import { LocalRun } from '../../activities/local-run/local-run';
import { type LocalTeam, localTeam } from '../../activities/local-run/local-team';
import type { RunRecord } from '../../activities/local-run/run-record';
import { rebindModels } from '../../activities/attempt/attempt-models';
import { checkedPolicies } from '../../activities/saga/pin';
import type { FunctionCache } from '../../activities/run/function-cache';
import { queueField } from '../../activities/tasks/queue-key';
import { planFunction } from '../../activities/run/function-plan';
import { planOf } from '../../activities/tasks/define-task';
import { taskNamed, tasksByName } from '../../activities/tasks/tasks-by-name';
import { makeMessage } from '../../client/task/send-message';
import { type Budget, readBudget, spendingOf } from '../../core/budget/budget';
import { readScope } from '../../core/task/task-scope';
import { CadreError, inputInvalid, isCadreError } from '../../core/errors/failures';
import { PERSON, MAP_WORKFLOW } from '../../core/naming/names';
import type { TaskEvent } from '../../core/event-log/event';
import { type TaskInput, makeGoal, parseTaskInput } from '../../core/task/input';
import type { Plan } from '../../core/task/plan';
import { startEvents } from '../../core/event-log/start-events';
import type { TaskState } from '../../core/event-log/state';
import type { ResultOfTask, TypedTask } from '../../core/team/typed-task';
import { Replica } from '../../knowledge/replica';
import { openModelAccess } from '../../models/frameworks/open-model-access';
import type { ArtifactStore } from '../../storage/artifact-store';
import { storeFiles } from '../../storage/store-file';
import { warnOfIgnored } from '../../util/warn-of-options';
import type { LoadedConfig } from '../../assembly/config';
import { type CallOptions, TEST_ROOT, answering } from '../call-agent';
import { createTestActivity } from '../test-activity';
import { loadTestConfig } from './load-test-config';
import { MemoryRecord } from './memory-record';
import type { AgentStores } from '../../activities/attempt/run-attempt';
import { Isolation } from '../../activities/local-run/isolation';
import { type LocalSaves, memoryOf } from '../save-knowledge';
import { localMap } from './local-map';
import { RowPlanner } from '../../features/batch/worker/row-planner';
import { keepActMark } from '../../activities/definition/built-in-mark';

/** Options that `callTask` and `crashTest` have in common. */
export interface LocalTaskOptions extends Pick<CallOptions, 'answers' | 'context' | 'tenant'> {
  /** The configuration, or the path of its file. Default: the file in the working directory. Under Vitest, import it. */
  readonly config?: string | CadreConfig;
  readonly budget?: Budget;
  /** Answers to approvals, by step id. `map.refund` is the step `refund` in all rows of `map`. Default: `yes`. */
  readonly approvals?: Readonly<Record<string, 'yes' | 'no'>>;
  /** Messages for `receive`. They arrive before the start. Sleeps and time limits of `receive` take no time. */
  readonly messages?: readonly { readonly name: string; readonly data?: unknown }[];
  /** Shared knowledge that the agents read. */
  readonly knowledge?: Replica;
}

/** Uses `any` for unknown results, so that tests in JavaScript or without type arguments can read them. */
export type ResultOrAny<Task extends TypedTask> =
  // oxlint-disable-next-line typescript/no-explicit-any -- see above.
  unknown extends ResultOfTask<Task> ? any : ResultOfTask<Task>;

/** The worker that a run uses. */
export interface LocalWorker extends AgentStores {
  /** True: retries without pauses, and undoes. False: the first failure ends the run. */
  readonly full: boolean;
  /** Undefined: no budget applies. */
  readonly accounts: SendToAccount | undefined;
  readonly functions: FunctionCache;
  /** Returns the record of a row of `map`. */
  readonly recordOfRow: (name: string) => RunRecord;
  /** Saves the knowledge of a map's rows. Default: it is not saved. */
  readonly saves?: LocalSaves;
  /** Waits for the key of a called task. Default: it is free. */
  readonly takeKey?: () => Promise<void>;
  readonly wrapAgent?: (agent: AnyAgent) => AnyAgent;
  readonly wrapTeam?: (team: LocalTeam) => LocalTeam;
}

export class LocalTask {
  readonly knowledge: Replica;

  /** `start`: the input of {@link startEvents}. `events`: the plan and the messages. */
  private constructor(
    private readonly config: LoadedConfig,
    private readonly options: LocalTaskOptions,
    private readonly start: object,
    private readonly events: readonly TaskEvent[],
  ) {
    this.knowledge = options.knowledge ?? Replica.create('agent');
  }

  /** Checks the input and the options. Stores files and large values in `artifacts`. `owner`: the caller's name. */
  static async prepare(
    owner: string,
    task: string,
    given: unknown,
    artifacts: ArtifactStore,
    options: LocalTaskOptions,
  ): Promise<LocalTask> {
    const config = await loadTestConfig(owner, options.config);
    warnOfIgnored(owner, config, ['onQuestion', 'onEnd', 'onTurnEnd'], 'use TestCadre to test hooks');
    const budget = options.budget && readBudget(options.budget);
    const agents = agentsByName(config.agents.map(withoutPool));
    const tasks = tasksByName(config.tasks ?? []);
    if (!tasks.has(task) && agents.has(task)) {
      const message = `"${task}" is an agent, not a task. To test it with ${owner}, add a task with \`run: (input, { call }) => call(agent, input)\` to the configuration`;
      throw new CadreError('InputInvalid', message);
    }
    const defined = taskNamed(tasks, task);
    const stored = await storeFiles(artifacts, given);
    const checked = parseTaskInput({
      goal: makeGoal(task, stored),
      generatedGoal: true,
      task,
      input: stored,
    });
    // A worker gets the input as JSON, so a `Date` arrives as a text.
    const { goal, input } = JSON.parse(JSON.stringify(checked)) as TaskInput;
    const plan = await (defined.run ? planFunction(defined, input, artifacts) : planOf(defined, input));
    const policies = defined.run ? {} : checkedPolicies(plan, agents);
    checkSteps(plan, options.approvals ?? {}, false);
    const start = { goal, generatedGoal: true, budget, ...readScope(options) };
    const queue = await queueField(defined, input, plan, artifacts);
    const events: TaskEvent[] = [{ type: 'planned', plan, policies, by: task, term: 1, ...queue }];
    for (const [index, { name, data }] of (options.messages ?? []).entries()) {
      const message = await makeMessage(artifacts, name, data, { id: `${index + 1}` });
      events.push({ type: 'messageArrived', ...message, sentAt: 0 });
    }
    return new LocalTask(config, options, start, events);
  }

  /** Returns the record of a new execution. */
  newRecord(onEvent?: (event: TaskEvent) => void): MemoryRecord {
    const log = new MemoryRecord(onEvent);
    log.record({ events: [...startEvents(this.start, TEST_ROOT, Date.now()), ...this.events] });
    return log;
  }

  /** Returns a run that continues `log` on `worker`. */
  newRun(log: RunRecord, worker: LocalWorker): LocalRun {
    const { config, options } = this;
    const { artifacts, ledger, accounts, functions, wrapAgent = same, wrapTeam = same } = worker;
    const stop = (error: unknown): void => run.interrupt(error, true);
    const tasks = tasksByName(config.tasks ?? []);
    const agents = agentsByName(
      config.agents.map((agent) => keepActMark(testedAgent(wrapAgent(agent), options, stop), agent)),
    );
    const team = wrapTeam(
      localTeam({
        artifacts,
        ledger,
        models: openModelAccess,
        tasks,
        functions,
        agents,
        cadre: 'test',
        queueStatus: () => Promise.resolve({}),
        memory: memoryOf(this.knowledge),
        firstReads: new Map(),
        budgets: accounts && new Budgets(accounts, config.budget, undefined, config.tenantBudget),
      }),
    );
    const { context: host } = createTestActivity();
    const common = {
      host,
      task: 'test',
      inlineMaximum: Number.MAX_SAFE_INTEGER,
      retries: worker.full ? 'atOnce' : 'never',
    } as const;
    const approves = (step: string): boolean => options.approvals?.[step] !== 'no';
    // A row that must run alone would otherwise wait for its own map.
    const teamOfRows = { ...team, isolation: new Isolation() };
    const map = localMap({
      log,
      artifacts,
      recordOf: worker.recordOfRow,
      saves: worker.saves,
      makePlanner: (batch, root) => new RowPlanner(batch, root, agents, tasks, artifacts),
      makeRun: (record, step, { budget }) =>
        new LocalRun(record, {
          ...common,
          team: teamOfRows,
          batch: { budget: budget && spendingOf(budget) },
          approves: (id) => approves(`${step}.${id}`),
        }),
    });
    const run = new LocalRun(log, {
      ...common,
      team: { ...team, agents: new Map([...team.agents, [MAP_WORKFLOW, map]]) },
      approves,
      takeKey: worker.takeKey ?? (() => Promise.resolve()),
    });
    return run;
  }

  /** Throws InputInvalid if `approvals` names a step that the completed task does not have. */
  checkApprovals({ plan }: TaskState): void {
    if (plan !== undefined) checkSteps(plan, this.options.approvals ?? {}, true);
  }
}

function same<Value>(value: Value): Value {
  return value;
}

function withoutPool({ pool: _pool, ...agent }: AnyAgent): AnyAgent {
  return agent;
}

/** Returns the agent with the given answers, and without its pool, so that it runs here. */
function testedAgent(
  agent: AnyAgent,
  { answers }: LocalTaskOptions,
  stop: (error: unknown) => void,
): AnyAgent {
  const beforeAct = { [ASK_BEFORE_ACT]: (context: AgentContext) => answering(context, answers) };
  return {
    ...withoutPool(agent),
    ...beforeAct,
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
    const mayFollow = steps.some(({ id, run, map }) =>
      step.startsWith(`${id}.`) ? map !== undefined || !isFinal : run !== undefined && !isFinal,
    );
    if (!asking.includes(step) && !mayFollow) throw inputInvalid('each key of `approvals`', expected, step);
    if (answer !== 'yes' && answer !== 'no') throw inputInvalid(`\`approvals.${step}\``, 'yes or no', answer);
  }
}
