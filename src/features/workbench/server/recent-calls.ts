/**
 * The calls of the team's last tasks, for a page that asks again and again.
 *
 * 1. An ended task is read once. A running task is read again after a pause, and when it has ended.
 * 2. A task that cannot be read has no calls until a later attempt.
 */
import type { Client } from '@temporalio/client';
import { type TaskSummary, listPages } from '../../../client/task/list-tasks';
import { makeMemberId } from '../bare-member';
import type { RecentCall } from '../member-api';
import { readTaskCalls } from './task-calls';

const TASKS_MAXIMUM = 10;
/** Number of workflows after which the search for tasks stops. Not all workflows are tasks. */
const WORKFLOWS_MAXIMUM = 400;
/** Time in ms between two reads of a running or an unreadable task. */
const READ_AGAIN_AFTER = 30_000;

interface Entry {
  readonly calls: Promise<readonly RecentCall[]>;
  until: number;
}

export class RecentCalls {
  /** The entries of the tasks that were listed last, by run and status. */
  private entries = new Map<string, Entry>();

  constructor(
    private readonly client: Client,
    private readonly cadre: string,
  ) {}

  /** The calls are sorted, so that the graph changes only if they do. */
  async list(): Promise<RecentCall[]> {
    const tasks = await this.listTasks();
    this.entries = new Map(tasks.map((task) => [makeKey(task), this.recall(task)]));
    const calls = await Promise.all([...this.entries.values()].map((entry) => entry.calls));
    const pairs = new Map(
      calls.flat().map((one) => [`${makeMemberId(one.from)} ${makeMemberId(one.to)}`, one]),
    );
    return [...pairs].sort(([one], [other]) => (one < other ? -1 : 1)).map(([, call]) => call);
  }

  /** The calls of a batch are only in the logs of its rows, which are too many to read. */
  private async listTasks(): Promise<TaskSummary[]> {
    const tasks: TaskSummary[] = [];
    let workflows = 0;
    for await (const page of listPages(this.client, this.cadre, { limit: TASKS_MAXIMUM })) {
      tasks.push(...page.tasks.map(({ summary }) => summary));
      workflows += page.workflows;
      if (tasks.length >= TASKS_MAXIMUM || workflows >= WORKFLOWS_MAXIMUM) break;
    }
    return tasks.filter(({ kind }) => kind !== 'batch');
  }

  private recall(task: TaskSummary): Entry {
    const known = this.entries.get(makeKey(task));
    if (known !== undefined && Date.now() < known.until) return known;
    const entry: Entry = {
      until: task.status === 'running' ? Date.now() + READ_AGAIN_AFTER : Infinity,
      calls: readTaskCalls(this.client, task).catch(() => {
        entry.until = Date.now() + READ_AGAIN_AFTER;
        return [];
      }),
    };
    return entry;
  }
}

function makeKey({ runId, status, needsAttention }: TaskSummary): string {
  return `${runId} ${status} ${needsAttention}`;
}
