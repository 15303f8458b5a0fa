/** Lists everything that waits for a person, over all tasks of a cadre. */
import type { QuestionCard } from '../../core/cards/card';
import type { Wait } from '../../core/cards/wait-facts';
import { INITIAL_TASK_STATE, planStep } from '../../core/event-log/state';
import { findAgentInQuestion } from '../../core/task/details';
import { omitUndefined } from '../../core/values/omit-undefined';
import { warnOnce } from '../../util/warn-of-options';
import { orUnreadable, readEachTask } from '../listing/unreadable-task';
import { CardReader, readCards } from './cards/card-reader';
import { readTaskWaits } from './cards/task-waits';
import type { TaskSource } from './task-source';

/**
 * A step that waits for a person: for an approval, for the answer to its agent's question, or for a decision
 * after a failure. `blocksQueue` is a terminated task that holds the key of a queue and must be resumed. Its `step`,
 * `agent` and `instruction` are empty.
 */
export type InboxItem = Wait & {
  readonly task: string;
  readonly goal: string;
  /** Name of the step's agent. For a failed undo, the agent whose work it concerns. */
  readonly agent: string;
  readonly instruction: string;
  /** Id of the step that called this one. Absent for a step of the plan. */
  readonly calledBy?: string;
  /** Start of the wait in ms since 1970. */
  readonly since: number;
  /** The description for the person who decides. Pass it to `client.answer`. */
  readonly card: QuestionCard;
};

/** A task from a list of tasks. */
type ListedTask = { readonly id: string; readonly goal: string };

/** A terminated task that holds the key of a queue. `since`: its end, in ms since 1970. */
export type BlockingTask = ListedTask & { readonly since: number };

export const TASKS_AT_ONCE = 10;

/**
 * Returns the steps of `tasks` that wait for a person, longest wait first. Reads the whole history of each
 * task. Needs no worker. Warns of tasks that cannot be decoded. If no other step waits, throws their error instead.
 */
export async function readInbox(
  source: TaskSource,
  tasks: AsyncIterable<ListedTask> | Iterable<ListedTask>,
): Promise<InboxItem[]> {
  const waiting: ListedTask[] = [];
  for await (const task of tasks) waiting.push(task);
  const { values, unreadable, error } = await readEachTask(waiting, TASKS_AT_ONCE, (task) =>
    readItems(source, task),
  );
  const items = values.flat();
  if (error !== undefined && items.length === 0) throw error;
  for (const { id, type, message } of unreadable) {
    const warning = `The inbox leaves out ${id}, which cannot be read. ${type}: ${message}`;
    warnOnce(warning, 'CADRE_UNREADABLE_TASK');
  }
  return items.sort((a, b) => a.since - b.since);
}

async function readItems(source: TaskSource, { id, goal }: ListedTask): Promise<InboxItem[]> {
  const task = await readTaskWaits(source.temporal, id);
  // The task was deleted after it was listed.
  if (task === undefined) return [];
  const { state, open } = task;
  const cards = await readCards(source, task);
  return open.map(({ question, since }, index): InboxItem => {
    const step = planStep(state, question.step);
    return {
      ...question,
      task: id,
      goal,
      agent: findAgentInQuestion(state, question),
      instruction: step?.instruction ?? '',
      ...omitUndefined({ calledBy: step?.call?.by }),
      since,
      card: cards[index] as QuestionCard,
    };
  });
}

/** A task that cannot be decoded still gets its item, because it holds up others. */
export async function readBlockingItem(source: TaskSource, task: BlockingTask): Promise<InboxItem> {
  const { id, goal, since } = task;
  const read = await orUnreadable(() => readTaskWaits(source.temporal, id));
  const found = ('value' in read && read.value) || { id, cadre: '', state: INITIAL_TASK_STATE };
  const wait = { kind: 'blocksQueue', step: '' } as const;
  const card = await new CardReader(source, found).read(wait, since);
  return { ...wait, task: id, goal, agent: '', instruction: '', since, card };
}
