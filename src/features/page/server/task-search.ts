import type { CadreClient } from '../../../assembly/cadre-client';
import type { TaskSummary } from '../../../client/task/list-tasks';
import type { TaskPage } from '../api';

/** Maximum number of tasks that a search reads. Running tasks come first, then those that ended last. */
const SEARCHED_MAXIMUM = 10_000;
/** Time in ms for which the list of all tasks is used again while a person types. */
const LIST_AGE_MAXIMUM = 10_000;

/** Finds tasks by words of their goals and ids. Temporal's server cannot search in goals. */
export class TaskSearch {
  private all: { readonly at: number; readonly tasks: Promise<readonly TaskSummary[]> } | undefined;

  constructor(private readonly client: CadreClient) {}

  /** Returns up to `limit` tasks that contain all words of `search`. */
  async find(search: string, limit: number): Promise<TaskPage> {
    const words = search.toLowerCase().split(/\s+/).filter(Boolean);
    const found =
      words.length === 0
        ? await this.read(limit + 1)
        : (await this.everything()).filter(({ id, goal }) => {
            const text = `${id} ${goal}`.toLowerCase();
            return words.every((word) => text.includes(word));
          });
    return { tasks: found.slice(0, limit), more: found.length > limit };
  }

  private everything(): Promise<readonly TaskSummary[]> {
    const now = Date.now();
    if (this.all === undefined || now - this.all.at > LIST_AGE_MAXIMUM) {
      const tasks = this.read(SEARCHED_MAXIMUM);
      this.all = { at: now, tasks };
      tasks.catch(() => (this.all = undefined));
    }
    return this.all.tasks;
  }

  private async read(limit: number): Promise<TaskSummary[]> {
    const tasks: TaskSummary[] = [];
    for await (const task of this.client.list({ limit })) tasks.push(task);
    return tasks;
  }
}
