/** Collects the ballots of a task's votes from its events. The state drops them when a vote ends. */
import type { TaskEvent } from '../event-log/event';
import type { TaskState } from '../event-log/state';

/** The last event of a voter. */
export type BallotEvent = Extract<
  TaskEvent,
  { readonly type: 'ballotRequested' | 'ballotCast' | 'ballotSpoiled' | 'ballotWithdrawn' }
>;

const BALLOT_TYPES: ReadonlySet<string> = new Set<BallotEvent['type']>([
  'ballotRequested',
  'ballotCast',
  'ballotSpoiled',
  'ballotWithdrawn',
]);

export class BallotBox {
  /** Ballots by step and by voter. */
  private readonly votes = new Map<string, Map<number, BallotEvent>>();

  constructor(events: Iterable<TaskEvent> = []) {
    for (const event of events) this.add(event);
  }

  add(event: TaskEvent): void {
    if (event.type === 'taskResumed') this.dropRestarted(event.snapshot);
    if (!isBallotEvent(event)) return;
    const ballots = this.votes.get(event.step) ?? new Map<number, BallotEvent>();
    this.votes.set(event.step, ballots.set(event.voter, event));
  }

  /** Returns the ballots of a vote, in the order of its voters. */
  list(step: string): BallotEvent[] {
    return [...(this.votes.get(step)?.values() ?? [])].sort((a, b) => a.voter - b.voter);
  }

  private dropRestarted({ steps }: TaskState): void {
    for (const step of this.votes.keys()) if (steps[step]?.kind === 'waiting') this.votes.delete(step);
  }
}

function isBallotEvent(event: TaskEvent): event is BallotEvent {
  return BALLOT_TYPES.has(event.type);
}
