/**
 * Keeps the process alive if code in an activity leaves a rejection unhandled. Otherwise one forgotten `await` would end
 * the steps of all tasks, on every worker that gets the retry.
 */
import { promiseHooks } from 'node:v8';
import type { Context } from '@temporalio/activity';
import { findActivity } from '../util/sdk-internals/sdk-activity';

type Listener = NodeJS.UnhandledRejectionListener;

/** Marks the listener of each copy of Cadre in this process. */
const OWN = Symbol.for('cadre.strayRejections');
/** With these flags, Node does not end the process for a rejection. */
const LENIENT = /--unhandled-rejections[= ](?:warn|none)/;

/** Returns its argument as the new instance, so that a subclass adds its private fields to that object. */
// oxlint-disable-next-line typescript/no-extraneous-class -- Only a constructor can give an object a private field.
class Given {
  constructor(given: object) {
    return given;
  }
}

/**
 * Stores on a promise the activity in which it was made. Node calls the listeners in the context of the code that
 * rejects it, and a shared connection may do that from outside of any activity.
 * A WeakMap of all promises would cost an eighth of a worker's CPU time.
 */
class PromiseOrigin extends Given {
  readonly #activity: Context;

  private constructor(promise: Promise<unknown>, activity: Context) {
    super(promise);
    this.#activity = activity;
  }

  static add(promise: Promise<unknown>, activity: Context): void {
    void new PromiseOrigin(promise, activity);
  }

  static read(promise: object): Context | undefined {
    return #activity in promise ? promise.#activity : undefined;
  }
}

let workers = 0;
let stopNoting: (() => void) | undefined;

function noteOrigin(promise: Promise<unknown>): void {
  const activity = findActivity();
  if (activity !== undefined) PromiseOrigin.add(promise, activity);
}

function findOrigin(promise: Promise<unknown>): Context | undefined {
  return PromiseOrigin.read(promise) ?? findActivity();
}

const onRejection: Listener = Object.assign(
  (error: unknown, promise: Promise<unknown>): void => {
    const activity = findOrigin(promise);
    if (activity === undefined) return passOn(error);
    // The log's own attributes name only the batch of a row.
    const task = activity.info.workflowExecution?.workflowId;
    const message = 'A promise was rejected while nothing awaited it. The step continues';
    activity.log.warn(message, { task, error });
  },
  { [OWN]: true },
);

/** Must run when a worker starts. Returns the function for its end. The listener stays, because a promise may outlast it. */
export function containStrayRejections(): () => void {
  if (!process.listeners('unhandledRejection').includes(onRejection)) {
    process.on('unhandledRejection', onRejection);
    // A step may await the promise later. Without a listener, Node warns of that.
    process.on('rejectionHandled', () => undefined);
  }
  workers += 1;
  stopNoting ??= promiseHooks.onInit(noteOrigin) as () => void;
  return () => {
    workers -= 1;
    if (workers > 0) return;
    stopNoting?.();
    stopNoting = undefined;
  };
}

/** Does what Node does with a rejection if Cadre does not listen. */
function passOn(error: unknown): void {
  const hasOtherListener = process.listeners('unhandledRejection').some((listener) => !(OWN in listener));
  if (hasOtherListener) return;
  const flags = [...process.execArgv, process.env['NODE_OPTIONS']].join(' ');
  if (!LENIENT.test(flags)) throw error;
  process.emitWarning(error instanceof Error ? error : String(error));
}

const shielded = new WeakSet<Listener>();

/** Hides the rejections of activities from the present listeners. That of Lambda's runtime ends the process. */
export function shieldListeners(): void {
  for (const listener of process.listeners('unhandledRejection')) {
    if (OWN in listener || shielded.has(listener)) continue;
    const outsideActivities: Listener = (error, promise) => {
      if (findOrigin(promise) === undefined) listener.call(process, error, promise);
    };
    shielded.add(outsideActivities);
    process.off('unhandledRejection', listener);
    process.on('unhandledRejection', outsideActivities);
  }
}
