/** The leader of a `TestCadre`. An election would stop the clock from skipping, because leading is an activity. */
import type { LeaderReport, LeaderSource } from '../client/election/leader';
import type { Announcement, PastTerm } from '../core/election/election';
import { CadreError } from '../core/errors/failures';
import { electionId } from '../core/naming/names';
import type { PresentTerm } from '../workers/election/leader-worker';

interface FixedLeaderOptions {
  readonly cadre: string;
  readonly identity: string;
  /** False for a team that holds no election on a real server either. */
  readonly isElected: boolean;
  /** The worker reads its term from here. */
  readonly present: PresentTerm;
  /** Returns the server's time in ms since 1970. */
  readonly now: () => Promise<number>;
}

export class FixedLeader implements LeaderSource {
  private term = 0;
  private over = new AbortController();
  private past: readonly PastTerm[] = [];

  /** `since`: the start of the first term. */
  constructor(
    private readonly options: FixedLeaderOptions,
    private since: number,
  ) {
    this.beginTerm();
  }

  read(): LeaderReport {
    const { cadre, identity, isElected } = this.options;
    const election = electionId(cadre);
    if (!isElected)
      return { cadre, election, status: 'none', term: 0, candidates: [], past: [], deciders: [identity] };
    const { term, since, past } = this;
    const candidates = [{ identity, leads: true, age: 0 }];
    return { cadre, election, status: 'running', term, leader: { identity, since }, candidates, past };
  }

  /** Ends the term. The only worker wins the next one at once, and repeats the decisions that were under way. */
  async resign(): Promise<Announcement> {
    const { cadre, identity, isElected, now } = this.options;
    if (!isElected) throw new CadreError('NoLeader', `"${cadre}" has no leader: there is no election`);
    const to = await now();
    const { term, since: from } = this;
    this.past = [{ term, leader: identity, from, to, how: 'resigned' }, ...this.past];
    this.since = to;
    this.beginTerm();
    return { term, identity };
  }

  private beginTerm(): void {
    const ended = this.over;
    const over = new AbortController();
    this.over = over;
    this.term += 1;
    this.options.present.term = { term: this.term, held: () => !over.signal.aborted, over: over.signal };
    ended.abort();
  }
}
