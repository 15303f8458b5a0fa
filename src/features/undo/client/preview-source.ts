import type { TaskSource } from '../../../client/task/task-source';
import type { TaskState } from '../../../core/event-log/state';

/** The source of a preview. An undo by selection sets the optional fields. */
export interface PreviewSource extends TaskSource {
  /** Ids of turns that will be undone before this one. */
  readonly undoneFirst?: ReadonlySet<string>;
  /** Called for each row of a batch or map that can be undone. */
  readonly onRow?: (state: TaskState) => void;
}
