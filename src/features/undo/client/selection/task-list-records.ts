/** The records of an action by selection, such as a retry: its list, and the statuses after its last confirmation. */
import type { FixedSelection } from '../../../../core/task/selection';
import { PreviewRecords, type UndoClient, undosFolder } from './preview-records';

export const TASK_LISTS = ['retry', 'cancel', 'dismiss', 'accept'] as const;

export interface TaskList<Task extends { readonly id: string } = { readonly id: string }> {
  readonly selection: FixedSelection;
  readonly tasks: readonly Task[];
}

export class TaskListRecords<Task extends { readonly id: string }> extends PreviewRecords<TaskList<Task>> {
  private readonly statuses: string;

  constructor(client: UndoClient, action: (typeof TASK_LISTS)[number], token: string) {
    super(client, action, token);
    this.statuses = `${undosFolder(client)}/${action}-statuses/${token}`;
  }

  override async remove(): Promise<void> {
    await this.client.artifacts.removeRecords?.(this.statuses);
    await super.remove();
  }

  /** Replaces the statuses. They are in the order of the list, and have no ids. */
  async writeStatuses(statuses: readonly string[]): Promise<void> {
    const earlier = await this.listVersions(this.statuses);
    await this.write(`${this.statuses}/${(earlier.at(-1) ?? 0) + 1}`, statuses);
    for (const version of earlier) await this.client.artifacts.removeRecord?.(`${this.statuses}/${version}`);
  }

  /** Returns undefined if the list was never confirmed. */
  async readStatuses<Status extends string>(): Promise<Status[] | undefined> {
    const last = (await this.listVersions(this.statuses)).at(-1);
    return last === undefined ? undefined : this.read<Status[]>(`${this.statuses}/${last}`);
  }
}
