/** Makes the task of a turn: one step of the agent that answers. */
import { log } from '@temporalio/activity';
import { checkInput } from '../../../activities/agent-activity';
import type { AnyAgent } from '../../../activities/define-agent';
import { unlessNotFound } from '../../../client/connection/grpc-status';
import { type Spent, amountTowardsLimit, newAccount } from '../../../core/budget/account';
import { type Budget, limitsOf, taskAccount } from '../../../core/budget/budget';
import { scopeOf } from '../../../core/task-scope';
import { budgetId } from '../../../core/names';
import { omitUndefined } from '../../../core/omit-undefined';
import { oneLine } from '../../../core/one-line';
import type { TaskInput } from '../../../core/task/input';
import type { SentText, ThreadState, TurnStart } from '../../../core/thread/records';
import {
  type BeginTurn,
  type BeginTurnRequest,
  ANSWER_STEP,
  threadWorkflowId,
} from '../../../core/thread/turn';
import { totalOf } from '../../../core/usage';
import { isModelAgent } from '../../../activities/model-agent-mark';
import { hasTeamDefaults } from '../../../activities/team/team-mark';
import { ClosedAccounts } from '../../../storage/closed-accounts';
import { load } from '../../../storage/stored-values';
import { Transcript, TurnRecords } from '../../../storage/thread/thread-store';
import type { TurnDependencies } from './dependencies';
import { rewind } from './rewind';
import { refuseFiles } from './refuse-files';

const GOAL_MAXIMUM_LENGTH = 200;

export async function beginTurn(
  request: BeginTurnRequest,
  dependencies: TurnDependencies,
): ReturnType<BeginTurn> {
  const { artifacts } = dependencies;
  const { key, turn } = request;
  const records = new TurnRecords(artifacts, turn);
  const [isOpen, sent, ended] = await Promise.all([
    records.isOpen(),
    records.message.read(),
    new Transcript(artifacts, key).state(request.ended),
  ]);
  if (!isOpen) return null;
  if (sent === undefined) {
    log.error(
      `The message of ${turn} is not in this worker's artifact store. Clients and workers must use the same store`,
    );
    return null;
  }
  // The files are checked first, so that a refused message undoes nothing.
  const reader =
    sent.files.length === 0 ? undefined : await chooseAgent(request.agent, sent, ended, dependencies);
  const refusal = reader && (await refuseFiles(dependencies.agents.get(reader.agent), sent.files, artifacts));
  if (refusal !== undefined) return taskOf(await records.start.write({ kind: 'withdrawn', refusal }));
  const rewound = await rewind(request, sent, ended, dependencies);
  if (rewound === 'waits') return rewound;
  const { state: before, after } = rewound;
  const { agent, input, keepsInput } = await chooseAgent(request.agent, sent, before, dependencies);
  const budget = request.budget ?? before.budget;
  const limited = budget && (await applyBudget(key, budget, before, dependencies));
  const task: TaskInput = {
    goal: oneLine(sent.text, GOAL_MAXIMUM_LENGTH) || 'A message without text',
    generatedGoal: true,
    plan: {
      steps: [{ id: ANSWER_STEP, agent, instruction: 'Answer the message', input }],
      result: ANSWER_STEP,
      ...(hasTeamDefaults(dependencies.agents.get(agent)) && { sharesKnowledge: true }),
    },
    ...limited?.task,
    ...scopeOf(request),
  };
  const state = { ...before, ...omitUndefined({ budget, beforeAccount: limited?.beforeAccount }) };
  const start = await records.start.write({
    kind: 'started',
    key,
    agent: request.agent,
    state,
    task,
    ...omitUndefined({ keepsInput, after }),
  });
  return taskOf(start);
}

function taskOf(start: TurnStart): TaskInput | null {
  return start.kind === 'started' ? start.task : null;
}

/** Follows an earlier handoff, unless its agent has left the team or cannot read the message. */
async function chooseAgent(
  named: string,
  { text, files }: SentText,
  { handoff }: ThreadState,
  { agents, artifacts }: TurnDependencies,
): Promise<{ readonly agent: string; readonly input: unknown; readonly keepsInput?: true }> {
  // Model agents read the files from the turn's records.
  const inputOf = (agent: AnyAgent | undefined): unknown =>
    files.length === 0 || (agent !== undefined && isModelAgent(agent)) ? text : { text, files };
  const next = handoff?.from === named ? agents.get(handoff.to) : undefined;
  if (handoff !== undefined && next !== undefined) {
    if (await accepts(next, inputOf(next))) return { agent: next.name, input: inputOf(next) };
    const input = await load(artifacts, handoff.input);
    if (isModelAgent(next) && (await accepts(next, input)))
      return { agent: next.name, input, keepsInput: true };
  }
  return { agent: named, input: inputOf(agents.get(named)) };
}

function accepts(agent: AnyAgent, input: unknown): Promise<boolean> {
  return checkInput(agent, input).then(
    () => true,
    () => false,
  );
}

/**
 * All turns and their child tasks share one account. Its limits exclude the usage that it has not seen.
 */
async function applyBudget(
  key: string,
  budget: Budget,
  state: ThreadState,
  dependencies: TurnDependencies,
): Promise<{ readonly task: Pick<TaskInput, 'budget' | 'parent'>; readonly beforeAccount: Spent }> {
  const thread = threadWorkflowId(dependencies.cadre, key);
  const account = taskAccount(thread);
  const beforeAccount = await findUnseenUsage(account, state, dependencies);
  const limits = Object.fromEntries(
    Object.entries(limitsOf(budget)).map(([unit, limit]) => [
      unit,
      Math.max(0, limit - beforeAccount[unit as keyof Spent]),
    ]),
  );
  const own = omitUndefined({ wallTime: budget.wallTime, depth: budget.depth });
  const parent = { task: thread, lines: [{ account, limits, revision: state.ended }] };
  return { task: { parent, ...(Object.keys(own).length === 0 ? {} : { budget: own }) }, beforeAccount };
}

/** Returns the usage in the transcript from before the account, or from a run that ended without storing it. */
async function findUnseenUsage(
  account: string,
  { usage, steps, beforeAccount }: ThreadState,
  { temporal, cadre, artifacts }: TurnDependencies,
): Promise<Spent> {
  const recorded = { ...totalOf(Object.values(usage).flat()), steps };
  if (beforeAccount === undefined) return recorded;
  const found = await temporal.workflow.getHandle(budgetId(cadre, account)).describe().catch(unlessNotFound);
  if (found?.status.name === 'RUNNING') return beforeAccount;
  const stored = await new ClosedAccounts(artifacts, temporal.options.namespace, cadre).read(account);
  // The transcript also counts refused steps, so it is only used if usage may have been lost.
  if (found?.status.name === 'COMPLETED' && stored !== undefined) return beforeAccount;
  const unseen = (unit: keyof Spent): number =>
    Math.max(beforeAccount[unit], recorded[unit] - amountTowardsLimit(stored ?? newAccount(account), unit));
  return {
    tokens: unseen('tokens'),
    microUsd: unseen('microUsd'),
    calls: unseen('calls'),
    steps: unseen('steps'),
  };
}
