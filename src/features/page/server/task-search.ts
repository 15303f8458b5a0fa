import type { CadreClient } from '../../../assembly/cadre-client';
import type { TaskSummary } from '../../../client/task/list-tasks';
import type { TaskSelection } from '../../../core/selection';
import type { TaskPage } from '../api';
import { ListLabels } from './list-labels';

/** Maximum number of tasks that a search reads. Running tasks come first, then those that ended last. */
const SEARCHED_MAXIMUM = 10_000;
/** Time in ms for which the list of all tasks is used again while a person types. */
const LIST_AGE_MAXIMUM = 10_000;

/** Finds tasks by words of their goals and ids. Temporal's server cannot search in goals. */
export class TaskSearch {
  private all:
    | { readonly key: string; readonly at: number; readonly tasks: Promise<readonly TaskSummary[]> }
    | undefined;
  private readonly labels: ListLabels;

  constructor(private readonly client: CadreClient) {
    this.labels = new ListLabels(client);
  }

  /** Returns up to `limit` tasks of the selection that contain all words of `search`. */
  async find(search: string, limit: number, selection: TaskSelection): Promise<TaskPage> {
    const words = search.toLowerCase().split(/\s+/).filter(Boolean);
    const found =
      words.length === 0
        ? await this.read(limit + 1, selection)
        : (await this.everything(selection)).filter(({ id, goal }) => {
            const text = `${id} ${goal}`.toLowerCase();
            return words.every((word) => text.includes(word));
          });
    return { tasks: await this.labels.fill(found.slice(0, limit)), more: found.length > limit };
  }

  private everything(selection: TaskSelection): Promise<readonly TaskSummary[]> {
    const now = Date.now();
    const key = JSON.stringify(selection);
    if (this.all?.key !== key || now - this.all.at > LIST_AGE_MAXIMUM) {
      const tasks = this.read(SEARCHED_MAXIMUM, selection);
      this.all = { key, at: now, tasks };
      tasks.catch(() => (this.all = undefined));
    }
    return this.all.tasks;
  }

  private async read(limit: number, selection: TaskSelection): Promise<TaskSummary[]> {
    const tasks: TaskSummary[] = [];
    for await (const task of this.client.list({ ...selection, limit })) tasks.push(task);
    return tasks;
  }
}
