/** Assembles the activities of a worker from the kernel, the features and the project. */
import { log } from '@temporalio/activity';
import { agentsByName } from '../activities/definition/agents-by-name';
import { withJudgeTask } from '../features/evaluation/worker/with-judge-task';
import { rangeActivity } from '../features/batch/worker/range-activity';
import { createActivities } from '../activities/create-activities';
import { tasksByName } from '../activities/tasks/tasks-by-name';
import { isCancelRequested } from '../features/batch/client/batch-workflow';
import { TemporalRowTasks } from '../features/batch/client/temporal-row-tasks';
import { openModelAccess } from '../models/frameworks/open-model-access';
import { TemporalLocks } from '../client/saga/locks';
import {
  DECIDE_ACTIVITY,
  CHECK_HOLDER_ACTIVITY,
  JOIN_QUEUE_ACTIVITY,
  MAIN,
  PASS_ACTIVITY,
  PROBE_ACTIVITY,
  RANGE_ACTIVITY,
  RESOLVE_TASK_ACTIVITY,
  SWEEP_WORKFLOW,
  UNDO_RANGE_ACTIVITY,
  UNDO_ROUND_ACTIVITY,
  UNDO_SAVES_ACTIVITY,
} from '../core/naming/names';
import { NO_DEPLOYMENT, PROBE_ACTIVITIES, deploymentOf } from '../workers/deployment';
import { makeReplayCheck } from '../workers/bundle/replay-check';
import { ownActivities } from '../workers/own-activities';
import { decideLocallyActivity } from '../activities/election/decide-locally';
import { LatestTerm } from '../client/election/latest-term';
import { checkHolderActivity } from '../features/queue/worker/check-holder';
import { joinQueueActivity } from '../features/queue/worker/join-queue';
import { turnActivities } from '../features/thread/worker/turn-activities';
import { failWhileClosed, releaseOnFailure } from '../workers/outages/release-workflows';
import { sweep } from '../workers/saga/sweep';
import { resolveTaskActivity } from '../activities/tasks/resolve-task';
import { passActivity } from '../activities/run/pass-activity';
import { showTurnMessages } from '../features/thread/http/show-turn-messages';
import { turnHookActivities } from '../features/thread/worker/turn-hook-activity';
import { hookActivities } from '../activities/hooks/hook-activities';
import { type Settled, resolveStopTimes } from '../workers/worker-options';
import type { Bundled, WorkerActivities } from '../workers/queue-workers';
import { WAKE_ACTIVITY } from '../core/election/election';
import type { PassRequest } from '../core/delegation/pass';
import { retryOnlyOutages } from '../activities/retry-only-outages';
import { RecordCache } from '../storage/calls/record-cache';
import { undoSavesActivity } from '../features/undo/worker/undo-saves';
import { undoRoundActivity } from '../features/undo/worker/undo-round';
import { undoRangeActivity } from '../features/undo/worker/undo-range';
import { mapActivities } from '../features/map/worker/map-activities';
import { accountActivities } from '../activities/budget/account-activities';
import { ClosedAccounts } from '../storage/closed-accounts';
import { makeJobAccess } from '../features/job/worker/job-access';
import type { NoteStore } from '../activities/attempt/attempt-note';
import { HookCards } from '../client/task/cards/hook-cards';
import { repeatUndo } from '../client/saga/repeat-undo';
import { TemporalBoards } from '../client/board/temporal-boards';

const PASS_ATTEMPTS = 6;
/** In ms. A cancellation waits for a pass. */
const PASS_OUTAGE_LIMIT = 120_000;

/** `serve`: the pools that the worker serves. Throws ConfigInvalid if two activities have the same name. */
export function assembleActivities(
  options: Settled & Bundled,
  serve: readonly string[],
  notes?: NoteStore,
): WorkerActivities {
  const { agents, artifacts, cadre, breakers, throttles, budgets, replicas, streams, ledger } = options;
  const locks = serve.includes(MAIN) ? new TemporalLocks(options.client, cadre) : undefined;
  const cache = new RecordCache();
  const tasks = tasksByName(options.tasks ?? []);
  const team = { agents: agentsByName(agents), tasks };
  const { lifetime } = resolveStopTimes(options);
  const activities = createActivities({
    agents,
    tasks,
    artifacts,
    ledger,
    locks,
    breakers,
    throttles,
    budgets,
    replicas,
    streams,
    models: openModelAccess,
    lifetime,
    stopping: options.stopping,
    waitsForStores: true,
    grantsExtraAttempts: options.grantsExtraAttempts,
    storeGate: options.storeGate,
    cache,
    notes,
    boards: new TemporalBoards(options.client, options.stopping),
    repeatUndo: (execution, late) => repeatUndo(options.client, cadre, execution, late),
    jobs: makeJobAccess({ temporal: options.client, cadre, agents: team.agents }),
  });
  const own = ownActivities(options.activities, activities);
  const names = Object.keys({ ...own, ...activities });
  const batchTasks = withJudgeTask(team.tasks);
  // A plugin can set a payload converter too.
  const mayConvert = Boolean(options.dataConverter?.payloadConverterPath ?? options.plugins?.length);
  const pass = passActivity({ ...team, tasks: batchTasks, artifacts });
  const hasTurnHook = options.onTurnEnd !== undefined;
  const turns = { temporal: options.client, cadre, artifacts, agents: team.agents, hasTurnHook };
  const decidesWithoutLease = options.letsElectionSleep && options.roles?.includes('leader') === true;
  const hookCards = new HookCards({ temporal: options.client, artifacts }, cadre);
  const builtIn = {
    ...activities,
    [PROBE_ACTIVITY]: () => Promise.resolve(names),
    ...(options.letsElectionSleep && { [WAKE_ACTIVITY]: () => Promise.resolve() }),
    ...accountActivities(new ClosedAccounts(artifacts, options.namespace, cadre)),
    ...hookActivities(options, artifacts, { namespace: options.namespace, cadre }, (request, subject) =>
      hookCards.read(request, subject),
    ),
    ...failWhileClosed(turnActivities(turns), options.storeGate),
    ...turnHookActivities(options, turns, showTurnMessages),
    [UNDO_RANGE_ACTIVITY]: undoRangeActivity({ temporal: options.client, artifacts }),
    [UNDO_ROUND_ACTIVITY]: undoRoundActivity({
      temporal: options.client,
      cadre,
      artifacts,
      agents: team.agents,
      activities: new Set(names),
      deployment: deploymentOf(options.deployment ?? NO_DEPLOYMENT),
      replays: makeReplayCheck(options),
    }),
    [UNDO_SAVES_ACTIVITY]: undoSavesActivity({
      temporal: options.client,
      artifacts,
      agents: team.agents,
      replicas,
    }),
    [CHECK_HOLDER_ACTIVITY]: checkHolderActivity(options.client),
    [JOIN_QUEUE_ACTIVITY]: joinQueueActivity(options.client, cadre),
    ...mapActivities({ temporal: options.client, cadre, artifacts }, streams),
    [SWEEP_WORKFLOW]: () => sweep(options.client, cadre),
    [RESOLVE_TASK_ACTIVITY]: resolveTaskActivity(options.tasks ?? [], mayConvert),
    [DECIDE_ACTIVITY]: decideLocallyActivity({
      ...options,
      ...team,
      term: () => options.present.term,
      latestTerm: decidesWithoutLease ? new LatestTerm(options.client, cadre) : undefined,
    }),
    [PASS_ACTIVITY]: (request: PassRequest) =>
      retryOnlyOutages(PASS_ATTEMPTS, () => pass(request, log), PASS_OUTAGE_LIMIT),
    [RANGE_ACTIVITY]: rangeActivity({
      ...team,
      streams,
      tasks: batchTasks,
      rowTasks: new TemporalRowTasks(options.client, cadre, artifacts),
      cadre,
      queueStatus: options.queueStatus,
      artifacts,
      ledger,
      breakers,
      throttles,
      budgets,
      replicas,
      models: openModelAccess,
      lifetime,
      waitsForStores: true,
      grantsExtraAttempts: options.grantsExtraAttempts,
      cache,
      stopping: options.stopping,
      isCancelled: (batch) => isCancelRequested(options.client, batch),
    }),
  };
  return {
    all: { ...own, ...releaseOnFailure(builtIn, options) },
    ofPools: { ...activities, ...PROBE_ACTIVITIES },
  };
}
