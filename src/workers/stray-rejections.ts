/**
 * Keeps the process alive if code in an activity leaves a rejection unhandled. Otherwise one forgotten `await` would end
 * the steps of all tasks, on every worker that gets the retry. Node calls the listeners in the context of the promise.
 */
import { log } from '@temporalio/activity';
import { findActivityInfo } from '../util/sdk-internals/sdk-activity';

type Listener = NodeJS.UnhandledRejectionListener;

/** Marks the listener of each copy of Cadre in this process. */
const OWN = Symbol.for('cadre.strayRejections');
/** With these flags, Node does not end the process for a rejection. */
const LENIENT = /--unhandled-rejections[= ](?:warn|none)/;

const onRejection: Listener = Object.assign(
  (error: unknown): void => {
    const info = findActivityInfo();
    if (info === undefined) return passOn(error);
    // The log's own attributes name only the batch of a row.
    const task = info.workflowExecution?.workflowId;
    log.warn('A promise was rejected while nothing awaited it. The step continues', { task, error });
  },
  { [OWN]: true },
);

/** Listens for rejections, once per process. */
export function containStrayRejections(): void {
  if (process.listeners('unhandledRejection').includes(onRejection)) return;
  process.on('unhandledRejection', onRejection);
  // A step may await the promise later. Without a listener, Node warns of that.
  process.on('rejectionHandled', () => undefined);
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
      if (findActivityInfo() === undefined) listener.call(process, error, promise);
    };
    shielded.add(outsideActivities);
    process.off('unhandledRejection', listener);
    process.on('unhandledRejection', outsideActivities);
  }
}
