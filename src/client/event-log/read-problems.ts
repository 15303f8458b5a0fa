/** Collects the parts of a history that could not be read. */
import type { HistoryFact } from '../../core/event-log/history-facts';

/** A part of a history that could not be read. */
export interface ReadProblem {
  /**
   * `unknownEvent`: this version does not know the type of an event. `payload`: no longer reported,
   * because a payload that cannot be decoded is an error. `damaged`: a line of a file is invalid. `cutOff`: the file ends too
   * early. `earlierRuns`: earlier runs are missing, for example because they are past their retention.
   */
  readonly kind: 'unknownEvent' | 'payload' | 'damaged' | 'cutOff' | 'earlierRuns';
  /** Number of equal problems. The other fields describe the first one. */
  readonly count: number;
  readonly runId?: string;
  /** Temporal's event id within the run. */
  readonly eventId?: number;
  /** Line of the file, from 1. */
  readonly line?: number;
  /** Description on one line. */
  readonly message: string;
}

type Found = Omit<ReadProblem, 'count' | 'message'> & { readonly words: (count: number) => string };

/** The problems of one reading. Problems of the same kind are counted together. */
export class ReadProblems {
  private readonly found = new Map<string, { first: Found; count: number }>();
  private facts = 0;

  get list(): readonly ReadProblem[] {
    return [...this.found.values()].map(({ first: { words, ...first }, count }) => ({
      ...first,
      count,
      message: words(count),
    }));
  }

  /** Adds a problem if `fact` reports one. */
  note(fact: HistoryFact): void {
    this.facts += 1;
    const { runId, eventId } = fact;
    if (fact.kind === 'unread') {
      const { eventType } = fact;
      const where = `event ${eventId}${runId === '' ? '' : ` of run ${runId}`}`;
      this.add(`unknownEvent ${eventType}`, {
        kind: 'unknownEvent',
        runId,
        eventId,
        words: (count) =>
          `events of the type ${eventType} are not known to this version: ${where}${more(count)}`,
      });
    } else if (fact.kind === 'workflowStarted' && this.facts === 1 && fact.continuedFrom !== undefined) {
      this.add('earlierRuns', {
        kind: 'earlierRuns',
        runId: fact.continuedFrom,
        words: () =>
          `the history begins with run ${runId}; the runs before it, up to ${fact.continuedFrom}, are gone`,
      });
    }
  }

  damaged(line: number, message: string): void {
    this.add(`damaged ${message}`, {
      kind: 'damaged',
      line,
      words: (count) => `line ${line}: ${message}${more(count)}`,
    });
  }

  cutOff(line: number, message: string): void {
    this.add('cutOff', { kind: 'cutOff', line, words: () => message });
  }

  private add(key: string, problem: Found): void {
    const before = this.found.get(key);
    if (before === undefined) this.found.set(key, { first: problem, count: 1 });
    else before.count += 1;
  }
}

function more(count: number): string {
  return count === 1 ? '' : `, and ${count - 1} more`;
}
