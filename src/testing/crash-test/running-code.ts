/**
 * Tracks the user's code on one worker. JavaScript cannot kill a function, so a crash blocks its next request
 * to Cadre. The test continues when all code has ended or is blocked.
 */
import { AsyncLocalStorage, createHook } from 'node:async_hooks';
import { setImmediate, setTimeout } from 'node:timers/promises';
import type { Place } from './schedule';

/** Node has no public way to read the duration and the state of a timer. */
type Timer = NodeJS.Timeout & { _destroyed?: boolean; _idleTimeout?: number; _repeat?: number | null };

/** An attempt, or a function that it has passed to Cadre, such as an effect or a tool. */
interface Frame {
  /** Number of requests to Cadre that have not returned. */
  requests: number;
  readonly timers: Timer[];
}

/** Longer timers are usually time limits, not work. */
const AWAITED_TIMER_MAXIMUM = 1000;

const current = new AsyncLocalStorage<{ readonly frame: Frame; readonly place: Place }>();
const timerHook = createHook({
  init(_id, type, _trigger, resource) {
    if (type === 'Timeout') current.getStore()?.frame.timers.push(resource as Timer);
  },
});
let openWorkers = 0;

export class RunningCode {
  private readonly frames = new Set<Frame>();

  constructor() {
    if ((openWorkers += 1) === 1) timerHook.enable();
  }

  /** The place of the calling code. */
  get place(): Place | undefined {
    return current.getStore()?.place;
  }

  /** Runs `code` in a new frame. */
  async run<Result>(place: Place, code: () => Promise<Result> | Result): Promise<Result> {
    const frame: Frame = { requests: 0, timers: [] };
    this.frames.add(frame);
    try {
      return await current.run({ frame, place }, code);
    } finally {
      this.frames.delete(frame);
    }
  }

  /** Runs a request of the calling code. `subject`: see {@link Place}. */
  async request<Result>(subject: string, send: () => Promise<Result>): Promise<Result> {
    const caller = current.getStore();
    if (caller === undefined) return send();
    caller.frame.requests += 1;
    try {
      return await current.run({ ...caller, place: { ...caller.place, subject } }, send);
    } finally {
      caller.frame.requests -= 1;
    }
  }

  /** Notes that the calling code waits forever. */
  block(): void {
    const caller = current.getStore();
    if (caller !== undefined) caller.frame.requests += 1;
  }

  /** Waits for the code of a dead worker, or until `signal` aborts. Call it once. */
  async drain(signal: AbortSignal): Promise<void> {
    const unfinished = new Set(this.frames);
    // A blocked frame may have started other work, as in `Promise.all`.
    const isBusy = (frame: Frame): boolean =>
      (this.frames.has(frame) && frame.requests === 0) || frame.timers.some(firesSoon);
    await setImmediate();
    while (!signal.aborted && [...unfinished].some(isBusy)) await setTimeout(1);
    if ((openWorkers -= 1) === 0) timerHook.disable();
  }
}

function firesSoon(timer: Timer): boolean {
  const { _destroyed: hasEnded, _idleTimeout: duration = Infinity, _repeat: interval } = timer;
  return !hasEnded && !interval && timer.hasRef() && duration <= AWAITED_TIMER_MAXIMUM;
}
