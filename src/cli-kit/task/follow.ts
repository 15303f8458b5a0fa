/**
 * Shared parts of commands that start a task and follow it to its end, such as `run`, `saga run` and
 * `saga resume`.
 */
import type { TaskHandle } from '../../assembly/task-handle';
import type { CadreWorker } from '../../assembly/cadre-worker';
import type { TemporalServer } from '../../workers/local-server';
import { omitUndefined } from '../../core/values/omit-undefined';
import type { CommonFlags } from '../options/connection-options';
import type { WorkerFlags } from '../options/worker-flags';
import type { Repair } from '../repair/repair';
import { EventLines } from './event-lines';
import { EXIT } from '../exit';
import { onInterrupt, untilAborted } from '../interrupt';
import { refuseOutdatedWorkers } from '../outdated-workers';
import type { Output } from '../output';
import { type WorkerNeeds, hasWorker, withWorker } from '../with-worker';
import { warnWithoutWorker } from '../no-worker-warning';
import { type Session, configOf, openSessionWithServer } from '../session';
import { StreamLines } from './stream-lines';
import { writeModel } from './model-lines';
import { WithoutModel } from './without-model';
import type { CutOffSteps } from './cut-off-steps';

const SERVER_STOPS =
  'The server of this run stops, too. To continue the task, run `npx --no-install cadre server` and, in another terminal, `npx --no-install cadre worker`.';

/** The served workbench. */
interface Page {
  /** Returns the link to a task. */
  link(task: string): string;
  close(): Promise<void>;
}

export type TeamSession = Session & {
  /** Present if the command has `--ui`. */
  readonly page?: Page;
  /** Returns the worker in this process, if the command has started one. */
  readonly worker: () => CadreWorker | undefined;
};

interface TeamOptions extends Partial<Pick<WorkerNeeds, 'leader'>> {
  /** In a terminal, a server of this command runs until Ctrl-C. Default: true. */
  readonly keepsLinks?: boolean;
  /** Returns the work that the command repairs. A repair starts no worker that would take other work. */
  readonly repair?: ((session: Session) => Repair | Promise<Repair>) | undefined;
  /** Serves the workbench while the command runs. */
  readonly openPage?: ((session: Session) => Promise<Page>) | undefined;
}

/** Interval in ms between checks for failed attempts. */
const LOOK_INTERVAL = 2000;

/**
 * Runs `work` with the workers that run already, or with one in this process unless `worker` is false. Ctrl-C
 * before the start prevents `work`. Later, Ctrl-C aborts its `signal`, and agents that run here may finish.
 * Returns the exit code.
 */
export async function withTeam(
  flags: CommonFlags & WorkerFlags & { readonly detach?: boolean },
  output: Output,
  work: (session: TeamSession, signal: AbortSignal) => Promise<number>,
  { leader = true, keepsLinks = true, repair, openPage }: TeamOptions = {},
): Promise<number> {
  let worker: CadreWorker | undefined;
  let server: TemporalServer | undefined;
  let began = false;
  let ended = false;
  const interrupt = onInterrupt(
    () => {
      if (began && !ended) {
        output.line('Stopping: running agents may finish. Press Ctrl-C again to stop at once.');
      }
      worker?.shutdown();
    },
    () => server?.kill(),
  );
  try {
    if (flags.worker !== false && leader) writeModel(await configOf(flags), output);
    const session = await openSessionWithServer(flags, output, interrupt.signal);
    server = session.server;
    output.line(serverLine(server, output));
    const page = await openPage?.(session);
    try {
      const workThenLinger = async () => {
        if (interrupt.signal.aborted) return notStarted(output);
        began = true;
        const code = await work(
          { ...session, ...omitUndefined({ page }), worker: () => worker },
          interrupt.signal,
        );
        ended = true;
        const ownServer = server?.origin === 'started';
        if (!ownServer && page === undefined) return code;
        if (code === EXIT.interrupted) {
          if (ownServer) output.line(SERVER_STOPS);
          return code;
        }
        const stays = keepsLinks && (code === EXIT.done || page !== undefined) && process.stdout.isTTY;
        await keepForLinks(output, { stays, ownServer }, interrupt.signal);
        return code;
      };
      if (flags.worker !== false) {
        await refuseOutdatedWorkers(session);
        const setWorker = (own: CadreWorker | undefined) => void (worker = own);
        // In commands that only have `--no-worker`, `worker` is true by default.
        const isForced = repair !== undefined && flags.worker === true;
        const needs = { leader, detached: flags.detach === true, isForced, repair: await repair?.(session) };
        return await withWorker(session, output, setWorker, workThenLinger, needs);
      }
      if (!(await hasWorker(session))) await warnWithoutWorker(session, output);
      return await workThenLinger();
    } finally {
      await page?.close();
      await session.close();
    }
  } catch (error) {
    // The error is a result of Ctrl-C.
    if (interrupt.signal.aborted && !began) return notStarted(output);
    throw error;
  } finally {
    await server?.stop();
    interrupt.release();
  }
}

function notStarted(output: Output): number {
  output.line('Stopped: nothing was started.');
  return EXIT.interrupted;
}

/** Writes the id of the task, its link in the Web UI, and its link in the workbench if that is served. */
export function writeTask(
  { id }: TaskHandle<unknown>,
  link: string | undefined,
  output: Output,
  page?: Page,
): void {
  output.line(`  task    ${id}`);
  if (link !== undefined) output.line(`  Web UI  ${link}`);
  if (page !== undefined) output.line(`  Open it in the workbench: ${page.link(id)}`);
}

/**
 * Follows a task to its end. Returns an exit code if it does not wait for the end: with `detach`, or after
 * `signal` has aborted.
 */
export async function follow(
  task: TaskHandle<unknown>,
  flags: { readonly follow?: boolean; readonly detach?: boolean },
  link: string | undefined,
  output: Output,
  signal: AbortSignal,
  cutOff?: CutOffSteps,
): Promise<number | undefined> {
  const webUi = link === undefined ? {} : { webUi: link };
  if (flags.detach) {
    output.value({ task: task.id, ...webUi });
    return EXIT.done;
  }
  await followEvents(task, flags.follow ?? false, output, signal, cutOff);
  if (!signal.aborted) return undefined;
  output.line(
    `The task is not finished. It continues when a worker runs. Its state: npx --no-install cadre show ${task.id}. To stop it: npx --no-install cadre cancel ${task.id}.`,
  );
  output.value({ task: task.id, status: 'running', ...webUi });
  return EXIT.interrupted;
}

/**
 * Writes the events of a task as they happen. With `every`, writes all events and the streamed text of
 * agents, otherwise only progress.
 */
async function followEvents(
  task: TaskHandle<unknown>,
  every: boolean,
  output: Output,
  signal: AbortSignal,
  cutOff: CutOffSteps | undefined,
): Promise<void> {
  const lines = new EventLines(output, every, task.id);
  const withoutModel = new WithoutModel();
  const streams = new StreamLines(output);
  // The history contains failed attempts only after the last one, so ask the server.
  const look = setInterval(() => {
    void task.pending().then(
      (pending) => {
        lines.writeRetries(pending);
        lines.writeWaits(pending);
        lines.writeRunning(pending);
      },
      () => undefined,
    );
  }, LOOK_INTERVAL);
  try {
    for await (const event of every ? task.eventsAndText(signal) : task.events({ follow: true, signal })) {
      if (!('type' in event)) {
        streams.write(event);
        output.value({ type: 'streamed', ...event });
        continue;
      }
      streams.end(event);
      lines.write(event);
      withoutModel.add(event);
      cutOff?.add(event);
      if (every) output.value(event);
    }
    if (!signal.aborted) withoutModel.write(output);
  } catch (error) {
    if (!signal.aborted) throw error;
  } finally {
    clearInterval(look);
  }
}

/** Returns a line with the address of the server, and whether it was started for this command. */
export function serverLine(server: TemporalServer, output: Output): string {
  const how = server.origin === 'started' ? ', started for this run' : '';
  const version = server.version === undefined ? '' : ` ${server.version}`;
  return `${output.paint('green', '✓')} Temporal${version} at ${server.address}${how}`;
}

/**
 * Keeps the workbench, and a server that was started for this command, until Ctrl-C, so that the links work. If `stays` is false, only
 * writes how to open the history again.
 */
async function keepForLinks(
  output: Output,
  { stays, ownServer }: { readonly stays: boolean; readonly ownServer: boolean },
  signal: AbortSignal,
): Promise<void> {
  if (!stays) {
    if (!ownServer) return;
    output.line();
    output.line(
      'The server of this run stops now. The history is saved: to see it, run `npx --no-install cadre ui` or `npx --no-install cadre server`.',
    );
    return;
  }
  output.line();
  output.line(
    'You can still open the links. Press Ctrl-C to stop. `npx --no-install cadre ui` opens the workbench again.',
  );
  await untilAborted(signal);
}
