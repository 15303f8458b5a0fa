/**
 * Measures how much of its `scheduleToClose` a step has used. Temporal limits one activity, but a step that
 * delegates consists of many, and so does a model agent that is handed back after progress.
 *
 * 1. A clock runs while the step or one of its direct or indirect calls works.
 * 2. It stops when none works and one waits for a person, a breaker or an undo, and continues when one works again.
 * 3. It is discarded when the step ends or is parked, so a person's retry has the whole limit.
 * 4. Events have no times, so a driver keeps the clocks. It passes them to the next run in `TaskState.timeUsed`.
 */
import { callersOf, callsOf, subtreeOf } from '../delegation/call-tree';
import type { TaskEvent } from '../event-log/event';
import {
  type StepState,
  type TaskState,
  agentOf,
  keepsTime,
  planStep,
  policyOf,
  stepState,
} from '../event-log/state';
import { hasOpenEarlyUndo } from '../saga/compensation-stack';

/** Times are in ms. `since`: absent while the clock is stopped. */
interface Clock {
  readonly limit: number;
  readonly used: number;
  readonly since?: number;
}

const WORKS: readonly StepState['kind'][] = ['scheduled', 'voting', 'arbitrating'];
const WAITS: readonly StepState['kind'][] = ['awaitingApproval', 'asking', 'parked', 'refused'];

export class StepClocks {
  private readonly clocks = new Map<string, Clock>();

  /** Continues the clocks of an earlier run. */
  restore(state: TaskState, now: number): void {
    this.clocks.clear();
    for (const [id, used] of Object.entries(state.timeUsed ?? {})) this.add(state, id, used);
    this.advance(state, now);
  }

  /** Starts and stops clocks. `state`: the state after `event`. Returns false if there were no clocks. */
  update(state: TaskState, event: TaskEvent, now: number): boolean {
    if (event.type === 'taskResumed') this.restore(state, now);
    if (event.type === 'stepScheduled' && !this.clocks.has(event.step)) this.add(state, event.step, 0);
    if (this.clocks.size === 0) return false;
    this.advance(state, now);
    return true;
  }

  /** Returns the limit for the next activity of a step that may have several. Empty for other steps. */
  remainingLimit(state: TaskState, id: string, now: number): { scheduleToClose?: number } {
    const clock = this.clocks.get(id);
    if (clock === undefined || !hasManyActivities(state, id)) return {};
    return { scheduleToClose: Math.max(1, clock.limit - usedAt(clock, now)) };
  }

  /** Returns the ms until the first caller above the step `id` reaches its limit. Infinity if none has a limit. */
  callersTimeLeft(state: TaskState, id: string, now: number): number {
    const clocks = callersOf(state, id).flatMap((caller) => this.clocks.get(caller.id) ?? []);
    return Math.min(...clocks.map((clock) => clock.limit - usedAt(clock, now)));
  }

  /** Returns when each caller that waits for working delegates reaches its limit, in ms since 1970. */
  deadlines(state: TaskState): Map<string, number> {
    const deadlines = new Map<string, number>();
    for (const [id, { limit, used, since }] of this.clocks) {
      if (since !== undefined && stepState(state, id).kind === 'suspended')
        deadlines.set(id, since + limit - used);
    }
    return deadlines;
  }

  /** Returns the field `timeUsed` for the next run. Empty if no caller has a limit. */
  timeUsed(state: TaskState, now: number): Pick<TaskState, 'timeUsed'> {
    const callers = [...this.clocks].filter(([id]) => hasManyActivities(state, id));
    if (callers.length === 0) return {};
    return { timeUsed: Object.fromEntries(callers.map(([id, clock]) => [id, usedAt(clock, now)])) };
  }

  private add(state: TaskState, id: string, used: number): void {
    const step = planStep(state, id);
    const limit =
      step?.policy?.scheduleToClose ?? (step && policyOf(state, agentOf(state, step) ?? ''))?.scheduleToClose;
    if (limit !== undefined) this.clocks.set(id, { limit, used });
  }

  private advance(state: TaskState, now: number): void {
    for (const [id, clock] of this.clocks) {
      const kinds = [{ id }, ...subtreeOf(state, id)].map((step) => stepState(state, step.id).kind);
      if (!keepsTime(state, id)) this.clocks.delete(id);
      else if (kinds.some((kind) => WORKS.includes(kind))) this.clocks.set(id, { since: now, ...clock });
      else if (kinds.some((kind) => WAITS.includes(kind)) || hasOpenEarlyUndo(state))
        this.clocks.set(id, { limit: clock.limit, used: usedAt(clock, now) });
    }
  }
}

function hasManyActivities(state: TaskState, id: string): boolean {
  const step = planStep(state, id);
  const { perCall = [] } = (step && policyOf(state, agentOf(state, step) ?? '')) ?? {};
  return perCall.length > 0 || callsOf(state, id).length > 0;
}

function usedAt({ used, since }: Clock, now: number): number {
  return used + Math.max(0, now - (since ?? now));
}
