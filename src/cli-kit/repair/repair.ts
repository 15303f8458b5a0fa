/** The work that a command repairs. All other work of the team is unrelated to it. */
export interface Repair {
  /** Ids of the workflows that the command continues. Their resumes, rows and children count too. */
  readonly ids?: readonly string[];
  /** Ids of ended workflows that the command undoes or resumes. If one still runs, it is unrelated. */
  readonly ended?: readonly string[];
}

/** A reason to start no worker for a repair. */
export interface Obstacle {
  readonly type:
    | 'otherMachine'
    | 'unrelatedWork'
    | 'schedule'
    | 'versions'
    | 'otherTeam'
    | 'noConfiguration'
    | 'checkFailed';
  readonly message: string;
}

/** Timers and schedules count as work if they fire within this time in ms. */
export const DUE_WITHIN = 10 * 60_000;

export const NAMES_SHOWN = 3;

export function formatNames(names: readonly string[]): string {
  return `${names.slice(0, NAMES_SHOWN).join(', ')}${names.length > NAMES_SHOWN ? ' and more' : ''}`;
}
