/** Lists everything that waits for a person, over all tasks of a cadre. */
import type { Client } from '@temporalio/client';
import { type Question, openQuestions, findAgentInQuestion, isAboutUndo } from '../../core/task/details';
import type { TaskEvent, TaskEventType } from '../../core/event-log/event';
import { TaskProjection } from '../../core/event-log/projection';
import { SAVE_STEP } from '../../core/crdt/saving/saves';
import { isOpen, planStep } from '../../core/event-log/state';
import { isNotFound } from '../connection/grpc-status';
import { readFacts } from '../event-log/history-reader';
import { readEachTask } from '../listing/unreadable-task';
import { omitUndefined } from '../../core/values/omit-undefined';
import { warnOnce } from '../../util/warn-of-options';
import { entryKey } from '../../core/saga/compensation-stack';
import { findFailedUndo } from '../../core/saga/failed-undos';
import { findAskingUndo } from '../../core/saga/late-undos';

/**
 * A step that waits for a person: for an approval, for the answer to its agent's question, or for a decision
 * after a failure. `blocksQueue` is a terminated task that holds the key of a queue and must be resumed. Its `step`,
 * `agent` and `instruction` are empty.
 */
export type InboxItem = (Question | { readonly kind: 'blocksQueue'; readonly step: string }) & {
  readonly task: string;
  readonly goal: string;
  /** Name of the step's agent. For a failed undo, the agent whose work it concerns. */
  readonly agent: string;
  readonly instruction: string;
  /** Id of the step that called this one. Absent for a step of the plan. */
  readonly calledBy?: string;
  /** Start of the wait in ms since 1970. */
  readonly since: number;
};

/** A task from a list of tasks. */
type ListedTask = { readonly id: string; readonly goal: string };

const TASKS_AT_ONCE = 10;

/**
 * Returns the steps of `tasks` that wait for a person, longest wait first. Reads the whole history of each
 * task. Needs no worker. Warns of tasks that cannot be decoded. If no other step waits, throws their error instead.
 */
export async function readInbox(
  client: Client,
  tasks: AsyncIterable<ListedTask> | Iterable<ListedTask>,
): Promise<InboxItem[]> {
  const waiting: ListedTask[] = [];
  for await (const task of tasks) waiting.push(task);
  const { values, unreadable, error } = await readEachTask(waiting, TASKS_AT_ONCE, (task) =>
    itemsOf(client, task),
  );
  const items = values.flat();
  if (error !== undefined && items.length === 0) throw error;
  for (const { id, type, message } of unreadable) {
    const warning = `The inbox leaves out ${id}, which cannot be read. ${type}: ${message}`;
    warnOnce(warning, 'CADRE_UNREADABLE_TASK');
  }
  return items.sort((a, b) => a.since - b.since);
}

async function itemsOf(client: Client, { id, goal }: ListedTask): Promise<InboxItem[]> {
  const projection = new TaskProjection();
  const since = new Map<string, number>();
  /** Parked callers that try their code again. If they are parked again, the same wait continues. */
  const rechecked = new Set<string>();
  /** The task of a batch row starts with its question already open. */
  let began: number | undefined;
  try {
    for await (const fact of readFacts(client, id)) {
      for (const event of projection.next(fact)) {
        began ??= event.time;
        if (event.type === 'stepRechecked') rechecked.add(event.step);
        if (event.type === 'stepSuspended') rechecked.delete(event.step);
        if (event.type === 'rememberFailed') since.set(SAVE_STEP, event.time);
        if (event.type === 'compensationLate' || (event.type === 'compensationFailed' && !event.timed))
          since.set(entryKey(event), event.time);
        if (asks(event) && !(rechecked.delete(event.step) && event.type === 'stepParked'))
          since.set(event.step, event.time);
      }
    }
  } catch (error) {
    // The task was deleted after it was listed.
    if (isNotFound(error)) return [];
    throw error;
  }
  const { state } = projection;
  if (!isOpen(state.phase)) return [];
  return openQuestions(state).map((question): InboxItem => {
    const step = planStep(state, question.step);
    const agent = findAgentInQuestion(state, question);
    const undo = isAboutUndo(question)
      ? (findFailedUndo(state, question.step) ?? findAskingUndo(state))
      : undefined;
    return {
      ...question,
      task: id,
      goal,
      agent,
      instruction: step?.instruction ?? '',
      ...omitUndefined({ calledBy: step?.call?.by }),
      since: since.get(undo === undefined ? question.step : entryKey(undo)) ?? began ?? 0,
    };
  });
}

const ASKING = [
  'approvalRequested',
  'questionAsked',
  'stepParked',
] as const satisfies readonly TaskEventType[];

function asks(event: TaskEvent): event is Extract<TaskEvent, { type: (typeof ASKING)[number] }> {
  return ASKING.some((type) => type === event.type);
}
