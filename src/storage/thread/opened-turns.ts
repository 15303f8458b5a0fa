/** Passes the records of a turn from the activity that opens it to its first step, if the same process runs both. */
import type { SentText, StartedTurn } from '../../core/thread/records';

export interface OpenedTurn {
  readonly start: StartedTurn;
  readonly sent: SentText;
}

/** Time in ms after which a turn is dropped. Deleted data must not stay in memory. */
const KEPT_FOR = 2000;

/** The key is the id of the task's run, because a thread that starts again after its deletion may reuse the id of a turn. */
const opened = new Map<string, OpenedTurn>();

export function keepOpenedTurn(runId: string, turn: OpenedTurn): void {
  opened.set(runId, turn);
  setTimeout(() => opened.delete(runId), KEPT_FOR).unref();
}

export function takeOpenedTurn(runId: string): OpenedTurn | undefined {
  const turn = opened.get(runId);
  opened.delete(runId);
  return turn;
}
