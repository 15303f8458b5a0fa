import type { AnyAgent } from '../../../activities/define-agent';
import type { Deployment } from '../../../workers/deployment';
import type { ReplayCheck } from '../../../workers/bundle/replay-check';
import type { UndoClient } from '../client/selection/undo-records';

/** The worker that advances an undo by selection. It has the current version, because that workflow follows it. */
export interface UndoWorker extends UndoClient {
  readonly agents: ReadonlyMap<string, AnyAgent>;
  /** Names of the activities of its agents and its project. */
  readonly activities: ReadonlySet<string>;
  readonly deployment: Deployment | undefined;
  readonly replays: ReplayCheck;
}
