import { CancellationScope, condition, defineSignal, setHandler, sleep } from '@temporalio/workflow';
import { type Refusal, isWakeable, refusalTimer } from '../../core/breaker/refusal';
import { WAKE_STEP_SIGNAL } from '../../core/naming/names';
import type { TaskState } from '../../core/event-log/state';
import { getRunKey } from '../sdk-activator';

const wakeSignal = defineSignal<[step: string]>(WAKE_STEP_SIGNAL);

interface Sleepers {
  /** A signal can arrive before the refusal that it ends. */
  readonly woken: Set<string>;
  /** The end of each sleeping step's timer, in ms since 1970. */
  readonly sleepsUntil: Map<string, number>;
}

/** All workflows of a worker share this module, and their steps may have the same ids. */
const sleepersByRun = new WeakMap<object, Sleepers>();

function getSleepers(): Sleepers {
  const sleepers = sleepersByRun.get(getRunKey()) ?? { woken: new Set(), sleepsUntil: new Map() };
  sleepersByRun.set(getRunKey(), sleepers);
  return sleepers;
}

/** Waits until a refused step should ask again. Rejects if it is cancelled. */
export function sleepAfterRefusal(step: string, refusal: Refusal): Promise<void> {
  const wait = (): Promise<void> => sleep(refusal.retryAfter, { summary: refusalTimer(step, refusal) });
  if (!isWakeable(refusal)) return wait();
  getSleepers().sleepsUntil.set(step, Date.now() + refusal.retryAfter);
  return waitUnlessWoken(step, wait);
}

/** Returns the state for the next run, in which sleeping steps wait for the rest of their time, and woken ones do not wait. */
export function withRemainingSleep(state: TaskState): TaskState {
  const { woken, sleepsUntil } = getSleepers();
  const steps = Object.entries(state.steps).map(([id, step]) => {
    if (step.kind !== 'refused' || !isWakeable(step)) return [id, step] as const;
    const until = woken.has(id) ? 0 : (sleepsUntil.get(id) ?? 0);
    return [id, { ...step, retryAfter: Math.max(0, until - Date.now()) }] as const;
  });
  return { ...state, steps: Object.fromEntries(steps) };
}

async function waitUnlessWoken(step: string, wait: () => Promise<void>): Promise<void> {
  const { woken, sleepsUntil } = getSleepers();
  setHandler(wakeSignal, (id) => void woken.add(id), { description: 'A throttle has a permit for a step' });
  const timer = new CancellationScope();
  await timer.run(() => Promise.race([wait(), condition(() => woken.has(step))]));
  timer.cancel();
  woken.delete(step);
  sleepsUntil.delete(step);
}
