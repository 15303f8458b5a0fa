/**
 * Results that came too late because an agent blocked the event loop of its worker. By then the server has
 * started another attempt. Without these results, the agent would compute for just as long, and be late
 * again.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { DECISION_HEARTBEAT_INTERVAL, DECISION_HEARTBEAT_TIMEOUT } from '../../core/election/election';
import { canonicalJson } from '../../core/values/json';
import type { AttemptScope } from './scope';
import { digest } from '../../util/digest';

/** Maximum time in ms that an attempt waits for an earlier attempt in the same process. */
const EARLIER_ATTEMPT_WAIT = 1000;
const RESULTS_MAXIMUM = 100;
/**
 * Share of the heartbeat timeout. The SDK delays heartbeats, so a longer block may already cause a timeout.
 */
const BLOCKED_SHARE = 1 / 5;

interface Result {
  readonly value: unknown;
  /** Longest time for which the agent blocked the event loop, in ms. */
  readonly blocked: number;
}

/** Results that may be too late, by attempt or question. Undefined if the result was in time. */
const results = new Map<string, Promise<Result | undefined>>();

/** Runs an attempt of the agent `name`, or returns the result of an earlier attempt that blocked. */
export async function reuseBlockedResult<Value>(
  { heartbeatTimeout: limit, attempt, activityKey: key, log }: AttemptScope,
  name: string,
  run: () => Promise<Value>,
): Promise<Value> {
  if (limit === undefined) return run();
  if (attempt > 1) {
    // Keep the result, because this attempt may be late, too.
    const earlier = await Promise.race([
      results.get(key),
      delay(EARLIER_ATTEMPT_WAIT, undefined, { ref: false }),
    ]);
    if (earlier !== undefined) {
      log.warn(formatBlocked(name, earlier), { heartbeatTimeout: limit });
      return earlier.value as Value;
    }
  }
  return keepIfLate(key, limit, run);
}

/**
 * Asks an agent of the leader. If the agent blocks the event loop, the decision may time out, or the worker may lose
 * its leadership. If the worker then asks the same `question` for the same task, it gets the late answer.
 */
export async function reuseBlockedAnswer(
  { log }: Pick<AttemptScope, 'log'>,
  { name, root, question }: { readonly name: string; readonly root: string; readonly question: unknown },
  isLeading: () => boolean,
  ask: () => Promise<unknown>,
): Promise<unknown> {
  const key = digest(canonicalJson({ name, root, question }));
  const earlier = await readResult(key);
  results.delete(key);
  if (earlier !== undefined) {
    log.warn(`${formatBlocked(name, earlier)}. Its decision was requested again.`);
    return earlier.value;
  }
  const answer = await keepIfLate(key, DECISION_HEARTBEAT_TIMEOUT, ask);
  const { blocked = 0 } = (await readResult(key)) ?? {};
  const mayHaveTimedOut = blocked > DECISION_HEARTBEAT_TIMEOUT - DECISION_HEARTBEAT_INTERVAL;
  if (isLeading() && !mayHaveTimedOut) results.delete(key);
  return answer;
}

/** Does not wait for a result that is not there yet, because its agent may never end. */
function readResult(key: string): Promise<Result | undefined> {
  return Promise.race([results.get(key), Promise.resolve(undefined)]);
}

/** Runs `run`. Keeps the result if the event loop was blocked for a large part of `limit` ms. */
async function keepIfLate<Value>(key: string, limit: number, run: () => Promise<Value>): Promise<Value> {
  const longest = limit * BLOCKED_SHARE;
  const watch = new EventLoopWatch(longest / 2);
  const running = run().finally(() => watch.stop());
  const late = running.then(
    (value) => (watch.blocked > longest ? { value, blocked: watch.blocked } : undefined),
    () => undefined,
  );
  results.set(key, late);
  const [oldest] = results.keys();
  if (results.size > RESULTS_MAXIMUM && oldest !== undefined) results.delete(oldest);
  if ((await late) === undefined) results.delete(key);
  return running;
}

function formatBlocked(name: string, { blocked }: Result): string {
  return `The agent "${name}" blocked the event loop of its worker for ${(blocked / 1000).toFixed(1)} s: move long computations to a worker thread or a program`;
}

/**
 * Measures the longest time in ms for which the event loop was blocked, with a timer that fires every
 * `interval` ms.
 */
class EventLoopWatch {
  private last = performance.now();
  private longest = 0;
  private readonly timer: NodeJS.Timeout;

  constructor(interval: number) {
    this.timer = setInterval(() => this.look(), interval).unref();
  }

  get blocked(): number {
    return this.longest;
  }

  stop(): void {
    this.look();
    clearInterval(this.timer);
  }

  private look(): void {
    const now = performance.now();
    this.longest = Math.max(this.longest, now - this.last);
    this.last = now;
  }
}
