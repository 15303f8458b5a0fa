/**
 * Finds the finished steps of a task that were undone later: by the task itself, by the task that resumed it, or by the
 * task that it was forked from.
 */
import type { Client } from '@temporalio/client';
import { undoneSteps, withoutUndone } from '../../core/event-log/undone';
import { resumeId } from '../../core/naming/names';
import { type TaskState, stepState } from '../../core/event-log/state';
import { isNotFound } from '../connection/grpc-status';
import { readFacts } from '../event-log/history-reader';
import { TaskLog } from '../event-log/task-log';

/** The steps that a fork shares with the task it was forked from. */
interface Shared {
  readonly original: string;
  readonly steps: ReadonlySet<string>;
}

/** Returns the last state of `log`'s task, or of the last task that resumed it. */
export async function latestState(client: Client, log: TaskLog): Promise<TaskState> {
  const { state } = await log.stateAt('last');
  return (await lastResumed(client, log.id)) ?? state;
}

/** Returns the finished steps of `log`'s task that were undone later, or will be undone. */
export async function undoneSince(client: Client, log: TaskLog): Promise<ReadonlySet<string>> {
  const last = await latestState(client, log);
  return new Set([...undoneSteps(last), ...(await undoneByOriginal(client, await sharedOf(client, log)))]);
}

/**
 * Returns `state` of the task `id`. If the task is a fork, steps that its original task has undone must run
 * again.
 */
export async function withoutUndoneByOriginal(
  client: Client,
  id: string,
  state: TaskState,
): Promise<TaskState> {
  const shared = await sharedOf(client, serverLog(client, id));
  const undone = await undoneByOriginal(client, shared);
  return withoutUndone(state, undone, shared?.steps);
}

/** Returns the completed steps with which the fork `id` has started. */
export async function sharedSteps(client: Client, id: string): Promise<ReadonlySet<string>> {
  return (await sharedOf(client, serverLog(client, id)))?.steps ?? new Set();
}

async function undoneByOriginal(client: Client, shared: Shared | undefined): Promise<ReadonlySet<string>> {
  if (shared === undefined) return new Set();
  const undone = await unlessGone(undoneSince(client, serverLog(client, shared.original)));
  return new Set([...(undone ?? [])].filter((id) => shared.steps.has(id)));
}

/**
 * Returns the shared steps if the task of `log` is a fork or resumes one. Reads them from the first event of
 * the fork. Returns undefined for other tasks.
 */
async function sharedOf(client: Client, log: TaskLog): Promise<Shared | undefined> {
  const fork = /^(.+\.fork-[1-9][0-9]*)(\.resume)*$/.exec(log.id)?.[1];
  if (fork === undefined) return undefined;
  return unlessGone(readShared(fork === log.id ? log : serverLog(client, fork)));
}

async function readShared(fork: TaskLog): Promise<Shared | undefined> {
  for await (const event of fork.events()) {
    if (event.type !== 'taskResumed' || event.origin.kind !== 'forked') return undefined;
    const { origin, snapshot } = event;
    const done = Object.keys(snapshot.steps).filter((id) => stepState(snapshot, id).kind === 'completed');
    return { original: origin.workflowId, steps: new Set(done) };
  }
  return undefined;
}

/** Returns the state of the last task that resumed `id`, or undefined if there is none. */
async function lastResumed(client: Client, id: string): Promise<TaskState | undefined> {
  let last: TaskState | undefined;
  for (let next = resumeId(id); ; next = resumeId(next)) {
    const moment = await unlessGone(serverLog(client, next).stateAt('last'));
    if (moment === undefined) return last;
    last = moment.state;
  }
}

function serverLog(client: Client, id: string): TaskLog {
  return new TaskLog({ id, facts: (options) => readFacts(client, id, options) });
}

/** Returns undefined if the server does not have the workflow, or no longer has it. */
async function unlessGone<Value>(read: Promise<Value>): Promise<Value | undefined> {
  try {
    return await read;
  } catch (error) {
    if (isNotFound(error)) return undefined;
    throw error;
  }
}
