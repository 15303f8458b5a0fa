/** A schedule is a list of faults. Its name, such as `fail@pay/act:after,crash@pay/undo:after`, identifies it. */
import { inputInvalid } from '../../core/errors/failures';

export type FaultKind = 'crash' | 'fail' | 'cancel' | 'timeout';

export interface Fault {
  readonly kind: FaultKind;
  /** The id of a {@link Point}. */
  readonly at: string;
}

/** The faults, in the order in which they happen. */
export type Schedule = readonly Fault[];

/** The step or compensation that an attempt works on. */
export interface Place {
  readonly step: string;
  /** Present for a compensation: the outcome that it gets. */
  readonly undoes?: string | undefined;
  /** The effect, tool or model that the attempt calls, such as "the tool `search`". */
  readonly subject?: string;
}

/** A fault point that a run has passed. */
export interface Point extends Place {
  /** The step, the name and, from the second time on, a number. The order of parallel steps does not change it. */
  readonly id: string;
  /** Such as `act:after`, `ledger.settle:before` or `recorded`. */
  readonly name: string;
  /** True if the step's agent has returned before this point. */
  readonly hasReturned: boolean;
  /** Present if the step is a call. */
  readonly call?: Call | undefined;
}

/** A call of `run` or of an agent. Calls of different branches can have the same step id. */
export interface Call {
  /** Hash of the agent and the input. */
  readonly key: string;
  /** The faults before the call was made. Empty if there were none. */
  readonly branch: string;
}

/** Name of the point at which a timer can end before the calls and messages that are open with it. */
export const TIMER = 'timer';
/** Name of the point at which a question with a time limit can expire. */
export const QUESTION = 'question';
/** Name of the point at which an approval with a time limit can expire. */
export const APPROVAL = 'approval';
/** Name of the point at which a step can reach its `scheduleToClose`. */
export const LIMIT = 'limit';

/** Limits for tasks whose branches multiply, such as a loop that catches failures. */
const FAULTS_MAXIMUM = 3;
const BRANCHES_MAXIMUM = 8;

const NO_FAULTS = 'none';
const FAULT = /^(crash|fail|cancel|timeout)@(\S+)$/;
const FAULTS_AT: Readonly<Record<string, readonly FaultKind[]>> = {
  'act:before': ['crash', 'fail', 'cancel'],
  'act:after': ['crash', 'fail', 'cancel'],
  recorded: ['crash', 'cancel'],
  [TIMER]: ['timeout'],
  [QUESTION]: ['timeout'],
  [APPROVAL]: ['timeout'],
  [LIMIT]: ['timeout'],
};

export function scheduleName(schedule: Schedule): string {
  return schedule.map(({ kind, at }) => `${kind}@${at}`).join() || NO_FAULTS;
}

/** Throws InputInvalid. */
export function parseSchedule(name: unknown): Schedule {
  if (name === NO_FAULTS) return [];
  return (typeof name === 'string' ? name.split(',') : ['']).map((fault) => {
    const [, kind, at] = FAULT.exec(fault) ?? [];
    if (at === undefined) throw inputInvalid('`only`', "a schedule such as 'crash@pay/act:after'", name);
    return { kind: kind as FaultKind, at };
  });
}

/** Returns the faults that can happen at `point`. Compensations are neither cancelled nor made to fail. */
export function faultsAt({ name, undoes }: Point): readonly FaultKind[] {
  return (undoes === undefined ? FAULTS_AT[name] : undefined) ?? ['crash'];
}

/** Yields the schedules of a task, shortest first. Each run adds the schedules for the points that it has found. */
export class Schedules {
  /** Names of the schedules beyond the limits. */
  readonly untried: string[] = [];
  private readonly queue: Schedule[] = [[]];
  private readonly counts = new Map<string, number>();

  /** The iterator also yields the schedules that are added later. */
  [Symbol.iterator](): Iterator<Schedule> {
    return this.queue.values();
  }

  /** `points`: those that the run of `schedule` has passed after its last fault. */
  extend(schedule: Schedule, points: readonly Point[]): void {
    if (schedule.at(-1)?.kind === 'crash') return;
    for (const point of points) {
      const { id, undoes, hasReturned, call } = point;
      const { key = '', branch = '' } = call ?? {};
      // A compensation takes other paths for an unknown outcome, and for a step that was interrupted.
      const place = undoes === undefined ? id : `${id} ${undoes} ${hasReturned}`;
      const isNewBranch = this.isNew(`${place} after ${branch}`);
      // Before a fault, another input is no other call: it may contain the time.
      const isNewCall = this.isNew(`${place} with ${key}`) && (branch !== '' || isNewBranch);
      if (!isNewCall && !isNewBranch) continue;
      const branches = this.count(`${place} ${isNewCall}`);
      const hasAllKinds = schedule.length === 0 || (isNewCall && branch !== '');
      for (const kind of faultsAt(point)) {
        if (kind !== 'crash' && !hasAllKinds) continue;
        const isTried =
          branches <= BRANCHES_MAXIMUM && (kind === 'crash' || schedule.length < FAULTS_MAXIMUM);
        const next = [...schedule, { kind, at: id }];
        if (isTried) this.queue.push(next);
        else this.untried.push(scheduleName(next));
      }
    }
  }

  private isNew(key: string): boolean {
    return this.count(key) === 1;
  }

  private count(key: string): number {
    const count = (this.counts.get(key) ?? 0) + 1;
    this.counts.set(key, count);
    return count;
  }
}
