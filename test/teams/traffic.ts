/** The model calls and writes of one task, with their workers and times. */
import { setTimeout as delay } from 'node:timers/promises';
import { Random } from '../support/random';
import type { Team } from './team';

export interface Request {
  /** `mail` is a model's tool, and `once` a mail from code. */
  readonly kind: 'model' | 'mail' | 'once' | 'book' | 'undo';
  /** A repeat has the same name. */
  readonly name: string;
  /** The id of the worker's process. */
  readonly worker: number;
  /** True if the script itself leads to a repeat, for example with an error that is retried. */
  readonly mayRepeat: boolean;
}

/** Times are in ms since 1970. */
export interface TimedRequest extends Request {
  readonly began: number;
  readonly ends: number;
  readonly team: Team;
}

/** The longest call in ms. An attempt of a code agent makes up to four calls, which share this time. */
const LONGEST_CALL = 4000;

export class Traffic {
  readonly requests: TimedRequest[] = [];
  private readonly random: Random;

  constructor(private readonly team: Team) {
    this.random = new Random(team.seed);
  }

  /** Records a request whose effect has happened. Resolves when its reply is due. */
  async hold(request: Request): Promise<void> {
    const began = Date.now();
    const duration = this.team.pace ? this.drawDuration(request) : 0;
    this.requests.push({ ...request, began, ends: began + duration, team: this.team });
    if (duration > 0) await delay(duration);
  }

  private drawDuration({ kind }: Request): number {
    const shares = this.team.pace === 'slow' ? [0.5, 1] : [0.1, 0.1, 0.25, 0.5, 1];
    const share = kind === 'once' ? 0.25 : this.random.oneOf(shares);
    return share * LONGEST_CALL * this.random.between(0.8, 1);
  }
}

export function listOpen(requests: readonly TimedRequest[], worker: number, at: number): TimedRequest[] {
  return requests.filter((one) => one.worker === worker && one.began <= at && at < one.ends);
}
