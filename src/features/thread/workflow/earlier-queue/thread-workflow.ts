/**
 * The workflow of a thread that clients of earlier releases start. It holds only the queue; everything else is in the artifact store.
 *
 * 1. One turn runs at a time, as a child task. It is in the transcript before the next one starts.
 * 2. The workflow ends as soon as the queue is empty, without a timer. The next message starts it again.
 * 3. A repeated message is dropped here if it is in the queue, and by `beginTurn` if its turn has ended.
 * 4. Only this workflow knows the whole queue, so it refuses a message that must not wait behind others.
 */
import { ChildWorkflowFailure, WorkflowExecutionAlreadyStartedError } from '@temporalio/common';
import {
  CancellationScope,
  allHandlersFinished,
  condition,
  defineSignal,
  defineUpdate,
  executeChild,
  isCancellation,
  makeContinueAsNewFunc,
  proxyLocalActivities,
  setHandler,
  sleep,
  upsertMemo,
  workflowInfo,
} from '@temporalio/workflow';
import { fairnessOf } from '../../../../core/task/task-scope';
import { withApplicationFailure } from '../../../../core/errors/failure-info';
import {
  BEGIN_TURN_ACTIVITY,
  DEQUEUE_SIGNAL,
  END_TURN_ACTIVITY,
  ENQUEUE_UPDATE,
  TASK_WORKFLOW,
  THREAD_MEMO,
} from '../../../../core/naming/names';
import type { TaskInput } from '../../../../core/task/input';
import {
  type BeginTurn,
  type EndTurn,
  type NewTurn,
  type QueuedTurn,
  type ThreadMemo,
  type ThreadStart,
  QUEUE_MAXIMUM,
  readQueuedTurn,
  threadIsBusy,
  threadIsFull,
  UNDO_CHECK_INTERVALS,
} from '../../../../core/thread/turn';
import { UNTIL_STORED, untilPermitted } from '../../../../workflows/until-permitted';
import { traceMemo } from '../../../../core/tracing/task-trace';
import { followCurrentVersion } from '../../../../workflows/versions';
import { backoff } from '../../../../core/time/backoff';
import { escapedLine } from '../../../../core/text/details-text';

/** History length at which a busy thread continues as new. */
const HISTORY_MAXIMUM_EVENTS = 500;
/** First and longest time in ms between two checks of the turns that newer clients have sent before. */
const QUEUE_CHECK_INTERVALS = [200, 30_000] as const;

const enqueueUpdate = defineUpdate<void, [NewTurn]>(ENQUEUE_UPDATE);
const dequeueSignal = defineSignal<[string]>(DEQUEUE_SIGNAL);

const { [BEGIN_TURN_ACTIVITY]: beginTurn, [END_TURN_ACTIVITY]: endTurn } = proxyLocalActivities<{
  [BEGIN_TURN_ACTIVITY]: BeginTurn;
  [END_TURN_ACTIVITY]: EndTurn;
}>(UNTIL_STORED);

/** Runs the turns of a thread in order. A cancellation cancels the running turn and drops the others. */
export async function thread(start: ThreadStart): Promise<void> {
  const { key } = start;
  let { ended, queue } = start;
  let denied: string | undefined;
  const memo = (): Record<string, ThreadMemo> => ({
    [THREAD_MEMO]: { ended, turns: queue.map(({ turn }) => turn), ...(denied !== undefined && { denied }) },
  });
  const setDenied = (message: string | undefined): void => {
    if (message === denied) return;
    denied = message;
    upsertMemo(memo());
  };
  const setQueue = (next: readonly QueuedTurn[]): void => {
    queue = next;
    upsertMemo(memo());
  };
  const isNew = ({ turn }: QueuedTurn): boolean => queue.every((one) => one.turn !== turn);
  const remove = (id: string): void => setQueue(queue.filter(({ turn }) => turn !== id));
  const enqueue = (message: QueuedTurn): void => {
    if (isNew(message)) setQueue([...queue, readQueuedTurn(message)]);
  };
  const check = (message: NewTurn): void => {
    if (!isNew(readQueuedTurn(message))) return;
    if (queue.some(({ turn }) => message.onlyAfter?.includes(turn) === false)) throw threadIsBusy();
    if (queue.length >= QUEUE_MAXIMUM) throw threadIsFull();
  };
  setHandler(enqueueUpdate, enqueue, {
    validator: (message) => withApplicationFailure(() => check(message)),
    description: 'Adds a turn to the queue',
  });
  setHandler(dequeueSignal, remove, { description: 'Removes a withdrawn turn from the queue' });

  let queueChecks = 0;
  for (let [next] = queue; next !== undefined; [next] = queue) {
    if (workflowInfo().historyLength >= HISTORY_MAXIMUM_EVENTS)
      await makeContinueAsNewFunc<typeof thread>({ memo: memo() })({ key, ended, queue });
    const { turn } = next;
    const request = { ...next, key, ended };
    const begin = (): ReturnType<BeginTurn> => untilPermitted(() => beginTurn(request), setDenied);
    let input = await begin();
    for (let checks = 1; input === 'waits'; checks += 1) {
      await sleep(backoff(checks, ...UNDO_CHECK_INTERVALS), { summary: 'undo of the replaced turn' });
      input = await begin();
    }
    queueChecks = input === 'queued' ? queueChecks + 1 : 0;
    if (input === 'queued') {
      await sleep(backoff(queueChecks, ...QUEUE_CHECK_INTERVALS), { summary: 'wait for earlier turns' });
      continue;
    }
    if (input !== null) {
      await runTurn(next, input);
      ended = await CancellationScope.nonCancellable(() => untilPermitted(() => endTurn(turn), setDenied));
    }
    remove(turn);
    await condition(allHandlersFinished);
  }
}

/** Resolves when the task has ended in any way. `endTurn` reads the outcome from its history. */
async function runTurn({ turn: workflowId, caller }: QueuedTurn, input: TaskInput): Promise<void> {
  try {
    await executeChild(TASK_WORKFLOW, {
      workflowId,
      args: [input],
      workflowIdReusePolicy: 'REJECT_DUPLICATE',
      parentClosePolicy: 'REQUEST_CANCEL',
      workflowTaskTimeout: '3s',
      memo: { goal: input.goal, ...traceMemo(caller) },
      staticSummary: escapedLine(input.goal),
      ...fairnessOf(input),
    });
  } catch (error) {
    // A terminated run of this workflow may have started the task.
    const isOfTurn =
      error instanceof ChildWorkflowFailure || error instanceof WorkflowExecutionAlreadyStartedError;
    if (!isOfTurn && !isCancellation(error)) throw error;
  }
}

followCurrentVersion(thread);
