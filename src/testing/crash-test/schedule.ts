/** A schedule is a list of faults. Its name, such as `fail@pay/act:after,crash@pay/undo:after`, identifies it. */
import { inputInvalid } from '../../core/failures';

export type FaultKind = 'crash' | 'fail' | 'cancel';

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
}

const NO_FAULTS = 'none';
const FAULT = /^(crash|fail|cancel)@(\S+)$/;
const FAULTS_AT: Readonly<Record<string, readonly FaultKind[]>> = {
  'act:before': ['crash', 'fail', 'cancel'],
  'act:after': ['crash', 'fail', 'cancel'],
  recorded: ['crash', 'cancel'],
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
  private readonly queue: Schedule[] = [[]];
  private readonly known = new Set<string>();

  /** The iterator also yields the schedules that are added later. */
  [Symbol.iterator](): Iterator<Schedule> {
    return this.queue.values();
  }

  /** `points`: those that the run of `schedule` has passed after its last fault. */
  extend(schedule: Schedule, points: readonly Point[]): void {
    const [first, second] = schedule;
    if (second !== undefined || first?.kind === 'crash') return;
    for (const point of points) {
      // A compensation takes other paths for an unknown outcome, and for a step that was interrupted.
      const key = point.undoes === undefined ? point.id : `${point.id} ${point.undoes} ${point.hasReturned}`;
      if (this.known.has(key)) continue;
      this.known.add(key);
      const kinds: readonly FaultKind[] = first === undefined ? faultsAt(point) : ['crash'];
      for (const kind of kinds) this.queue.push([...schedule, { kind, at: point.id }]);
    }
  }
}
