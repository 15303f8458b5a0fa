import { FunctionCache } from '../activities/run/function-cache';
import { resultOutput } from '../core/engine/ending';
import { rememberRequest, withoutRowSaves } from '../core/crdt/saving/memory';
import { selectAll, selectGivenUp } from '../core/crdt/saving/saves';
import type { LocalOutcome } from '../activities/local-run/local-run';
import type { TaskEvent } from '../core/event-log/event';
import type { InputOfTask, TypedTask } from '../core/team/typed-task';
import type { Replica } from '../knowledge/replica';
import { load } from '../storage/stored-values';
import { refuseUnknownOptions } from '../core/errors/ignored-options';
import { type CallOptions, storesOf } from './call-agent';
import { executeRun } from './local-task/execute-run';
import { LocalTask, type LocalTaskOptions, type ResultOrAny } from './local-task/local-task';
import { memoryAccounts } from './local-task/memory-accounts';
import { outcomeError } from './local-task/outcome-error';
import { QueueTurn } from './local-task/queue-turn';
import { LocalSaves } from './save-knowledge';
import { warningsField } from '../core/task/warnings';

/** Options of {@link callTask}. All fields are optional. */
export interface CallTaskOptions
  extends LocalTaskOptions,
    Pick<CallOptions, 'artifacts' | 'ledger' | 'signal'> {
  /**
   * Runs the task as a worker does: it retries (without pauses), reassigns, undoes, applies daily budgets and
   * rejects with a TaskFailedError. Default false: the first failure of an agent ends the call.
   */
  readonly full?: boolean;
  /** Shared knowledge that the agents read. Their changes are applied to it when the task ends. */
  readonly knowledge?: Replica;
  /** Receives each event of the task. If the task completes with `warnings`, a last event `taskCompleted` has them. */
  readonly onEvent?: (event: TaskEvent) => void;
}

/** Up to this number of calls, each pass replays the task's function, so that a test finds code that does not repeat. */
const REPLAYED_CALLS = 100;

/**
 * Runs a task of the configuration in this process, without a server, and returns its result. By default each
 * agent gets one attempt, the approvals of steps are granted, and the call rejects with the first failure of an agent.
 * The approval of a tool call needs an entry in `answers`.
 * Rejects with InputInvalid for a task with a vote or a workflow, which needs `TestCadre`.
 */
export async function callTask<Task extends TypedTask>(
  task: Task['name'],
  given: InputOfTask<Task>,
  options: CallTaskOptions = {},
): Promise<ResultOrAny<Task>> {
  refuseUnknownOptions('callTask', options, {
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
  const { full = false, signal } = options;
  const stores = storesOf(options);
  const local = await LocalTask.prepare('callTask', task, given, stores.artifacts, options);
  const log = local.newRecord(options.onEvent);
  const saves = new LocalSaves(local.knowledge, stores.artifacts);
  const turn = new QueueTurn(signal);
  const run = local.newRun(log, {
    takeKey: () => turn.take(log.state),
    saves,
    ...stores,
    full,
    accounts: full || options.budget ? memoryAccounts() : undefined,
    functions: new FunctionCache(undefined, REPLAYED_CALLS),
    recordOfRow: (name) => log.rowOf(name),
  });
  const runAndSave = async (): Promise<LocalOutcome> => {
    await turn.take(log.state);
    const startedAt = Date.now();
    let ended: LocalOutcome | undefined;
    try {
      ended = await executeRun(run, log.state, full, signal);
    } finally {
      // The rows of maps have saved already.
      await saves.takeBack(log.state, (ended?.kind === 'completed' ? selectGivenUp : selectAll)(log.state));
    }
    const request = ended.kind === 'blocked' ? undefined : rememberRequest(log.state);
    const isCompleted = ended.kind === 'completed';
    if (request !== undefined)
      await saves.save(isCompleted ? request : withoutRowSaves(request), isCompleted, startedAt);
    return ended;
  };
  // The next task of the queue must see this one's changes.
  const outcome = await runAndSave().finally(() => turn.release());
  if (outcome.kind !== 'completed') throw outcomeError(log.state, outcome);
  local.checkApprovals(log.state);
  const { warnings } = warningsField(log.state);
  if (warnings !== undefined) options.onEvent?.({ type: 'taskCompleted', warnings });
  return load(stores.artifacts, resultOutput(log.state));
}
