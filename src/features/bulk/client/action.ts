import type { SelectedTask, SelectionSource } from '../../../client/listing/select-tasks';
import type { FixedSelection } from '../../../core/task/selection';
import type { BulkItem, BulkOutcome, LeftItem, Target } from '../core/bulk';

export interface BulkClient extends SelectionSource {
  readonly cadre: string;
}

/** The part of a preview for one task. */
export interface TaskPreview {
  readonly listed?: readonly { readonly item: BulkItem; readonly target: Target }[];
  readonly left?: readonly LeftItem[];
}

/** The parts in which the actions differ. An instance serves one preview or one confirmation. */
export interface Action {
  select(selection: FixedSelection): AsyncIterable<SelectedTask>;
  /** Sorts the selected tasks, and drops those that the preview does not show. */
  arrange(tasks: readonly SelectedTask[]): SelectedTask[];
  preview(task: SelectedTask, selection: FixedSelection): Promise<TaskPreview>;
  /** Reads the task again, and acts only if the preview still holds. `note` is for the task's log. */
  apply(target: Target, note: string): Promise<Omit<BulkOutcome, 'id'>>;
}
