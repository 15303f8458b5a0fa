/**
 * The locks of a cadre on the server. This file acquires and frees them, reads their holders, and decides
 * when a holder has ended. `core/saga/lock.ts` explains what a lock is.
 */
import {
  type Client,
  WorkflowExecutionAlreadyStartedError,
  type WorkflowExecutionDescription,
  WorkflowNotFoundError,
} from '@temporalio/client';
import { CadreError } from '../../core/errors/failures';
import { type HistoryFact, isEnd } from '../../core/event-log/history-facts';
import { isRecord } from '../../core/values/json';
import { validKey } from '../../core/naming/key';
import {
  type HolderKind,
  type LockHolder,
  type LockStart,
  type LockState,
  type Locks,
  firstRunOf,
  isReleasedBy,
  lockHeld,
  lockMemo,
  lockSummary,
  readLockMemo,
} from '../../core/saga/lock';
import {
  LOCK_WORKFLOW,
  RELEASE_SIGNAL,
  lockId,
  longLockId,
  resumeId,
  taskQueue,
} from '../../core/naming/names';
import { isNotFound } from '../connection/grpc-status';
import { readFacts } from '../event-log/history-reader';
import { runningOf } from '../listing/listed';
import { keyringOf } from '../extensions/extend-client';
import { storedNames } from '../extensions/stored-names';

/**
 * Workflow task timeout in ms. If a worker dies, a lock waits this long for another worker. Temporal's
 * default is 10 s.
 */
const WORKFLOW_TASK_TIMEOUT = 2000;
/** Time limit in ms for acquiring a lock. It is shorter than the timeout of the activity that acquires it. */
const ACQUIRE_TIME_LIMIT = 4000;

/** Acquires and releases the locks of one cadre. */
export class TemporalLocks implements Locks {
  constructor(
    private readonly client: Client,
    private readonly cadre: string,
  ) {}

  async acquire(key: string, holder: LockHolder): Promise<void> {
    const start = { key: validKey('lock', key), holder };
    const isEncrypted = keyringOf(this.client) !== undefined;
    const earlier = this.otherIds(key).filter((id) => isEncrypted || id === longLockId(this.cadre, key));
    await this.client.withDeadline(Date.now() + ACQUIRE_TIME_LIMIT, async () => {
      // A saga of version 0.1.0, or from before the encryption, may still hold the key under its old id.
      for (const id of earlier) if ((await this.freeIfStale(start, id)) === 'ours') return;
      while (!(await this.start(start)) && (await this.freeIfStale(start)) === 'free') {
        // The lock is free now. Try to start it again: another task may be faster.
      }
    });
  }

  /** Returns the holder of `key`, or undefined if the lock is free. Needs no worker. Throws InputInvalid. */
  async holderOf(key: string): Promise<LockState | undefined> {
    for (const id of [this.idOf(validKey('lock', key)), ...this.otherIds(key)]) {
      const description = await describe(this.client, id);
      const lock = description === undefined ? undefined : readLock(description);
      if (lock !== undefined) return lock;
    }
    return undefined;
  }

  /**
   * Releases `key` if the holder with this `root` has it. A worker that runs workflows processes the release.
   */
  async release(key: string, root: string): Promise<void> {
    const lock = this.client.workflow.getHandle(this.idOf(validKey('lock', key)));
    await unlessEnded(lock.signal(RELEASE_SIGNAL, { root }));
  }

  private idOf(key: string): string {
    return lockId(this.cadre, storedNames(this.client, key)[0]);
  }

  /** Returns the ids that other versions and clients with or without encryption use for `key`. */
  private otherIds(key: string): string[] {
    const ids = new Set([lockId(this.cadre, storedNames(this.client, key)[1]), longLockId(this.cadre, key)]);
    return [...ids].filter((id) => id !== this.idOf(key));
  }

  /** Returns true if this call started the lock, so that its holder has the key. */
  private async start(start: LockStart): Promise<boolean> {
    try {
      await this.client.workflow.start(LOCK_WORKFLOW, {
        workflowId: this.idOf(start.key),
        taskQueue: taskQueue(this.cadre),
        args: [start],
        workflowIdReusePolicy: 'ALLOW_DUPLICATE',
        workflowIdConflictPolicy: 'FAIL',
        workflowTaskTimeout: WORKFLOW_TASK_TIMEOUT,
        memo: lockMemo(start),
        staticSummary: lockSummary(start),
      });
      return true;
    } catch (error) {
      if (error instanceof WorkflowExecutionAlreadyStartedError) return false;
      throw error;
    }
  }

  /**
   * Frees the lock if its holder has ended or has given it back, and returns its state. Throws LockHeld if
   * another holder still has it.
   */
  private async freeIfStale(
    { key, holder }: LockStart,
    workflowId = this.idOf(key),
  ): Promise<'ours' | 'free'> {
    const description = await describe(this.client, workflowId);
    if (description === undefined || !isRunning(description)) return 'free';
    const held = readLock(description);
    if (held === undefined) {
      throw new CadreError(
        'LockHeld',
        `"${key}" is locked by the workflow ${workflowId}, which Cadre did not start`,
      );
    }
    if (await isGivenBack(this.client, description, held)) {
      await free(this.client, description, `${held.holder.workflowId} gave it back`);
      return 'free';
    }
    if (held.holder.root === holder.root) return 'ours';
    const kind = await kindOf(this.client, held.holder);
    if (kind !== 'ended') throw lockHeld(held, kind, workflowId);
    await free(this.client, description, hasEnded(held));
    return 'free';
  }
}

/**
 * Frees the locks whose holders have ended without releasing them, and returns these locks. Safe to repeat and to
 * run concurrently. The server's list is about a second behind. Returns nothing if the server cannot
 * list workflows.
 */
export async function staleLocks(client: Client, cadre: string): Promise<LockState[]> {
  const freed: LockState[] = [];
  for await (const { workflowId } of runningOf(client, LOCK_WORKFLOW, taskQueue(cadre))) {
    const description = await describe(client, workflowId);
    const held = description === undefined ? undefined : readLock(description);
    if (description === undefined || held === undefined) continue;
    if ((await kindOf(client, held.holder)) !== 'ended') continue;
    if (await free(client, description, hasEnded(held))) freed.push(held);
  }
  return freed;
}

/** Ends this run of a lock, but no later run. Needs no worker. Returns false if the run had already ended. */
function free(client: Client, lock: WorkflowExecutionDescription, reason: string): Promise<boolean> {
  return unlessEnded(client.workflow.getHandle(lock.workflowId, lock.runId).terminate(reason));
}

const hasEnded = ({ holder }: LockState): string => `its holder ${holder.workflowId} has ended`;

/** Returns true if the server has the holder's release, but no worker has processed it yet. */
async function isGivenBack(
  client: Client,
  { workflowId, runId }: WorkflowExecutionDescription,
  held: LockState,
): Promise<boolean> {
  let given = false;
  await unlessUnknown(async () => {
    for await (const fact of readFacts(client, workflowId, { firstRunId: runId })) {
      given ||=
        fact.kind === 'signalled' && fact.name === RELEASE_SIGNAL && isReleasedBy(held, fact.input[0]);
    }
  });
  return given;
}

/**
 * Returns whether a holder is open, ended or cut off. If it was cut off, `<id>.resume` may have resumed it
 * with the same root, then `<id>.resume.resume`, and so on. The last of these tasks decides.
 */
async function kindOf(client: Client, holder: LockHolder): Promise<HolderKind> {
  const first = firstRunOf(holder);
  let { workflowId } = first;
  let kind = await kindOfExecution(client, workflowId, first.runId);
  while (kind !== 'open') {
    workflowId = resumeId(workflowId);
    if (!(await isResumeOf(client, workflowId, holder.root))) break;
    kind = await kindOfExecution(client, workflowId);
  }
  return kind;
}

/**
 * Returns the status of the execution whose first run is `firstRunId`. Default: the latest execution with
 * this id.
 */
async function kindOfExecution(client: Client, workflowId: string, firstRunId?: string): Promise<HolderKind> {
  const description = await describe(client, workflowId);
  if (description === undefined) return 'gone';
  const present = description.raw.workflowExecutionInfo?.firstRunId;
  if (firstRunId === undefined || present === firstRunId) return KINDS[description.status.name] ?? 'open';
  // The id was reused, so read the status from the history.
  let last: HistoryFact | undefined;
  await unlessUnknown(async () => {
    for await (const fact of readFacts(client, workflowId, { firstRunId }))
      if (fact.kind !== 'unread') last = fact;
  });
  return last === undefined ? 'gone' : kindOfEnd(last);
}

const KINDS: Readonly<Record<string, HolderKind>> = {
  COMPLETED: 'ended',
  FAILED: 'ended',
  CANCELLED: 'ended',
  TERMINATED: 'cutOff',
  TIMED_OUT: 'cutOff',
};

function kindOfEnd(fact: HistoryFact): HolderKind {
  if (fact.kind === 'workflowTerminated') return 'cutOff';
  return isEnd(fact) ? 'ended' : 'open';
}

/** Returns true if the input of the execution shows that it resumes the holder with this `root`. */
async function isResumeOf(client: Client, workflowId: string, root: string): Promise<boolean> {
  let isOfRoot = false;
  await unlessUnknown(async () => {
    for await (const fact of readFacts(client, workflowId)) {
      isOfRoot = fact.kind === 'workflowStarted' && rootOfSnapshot(fact.input) === root;
      return;
    }
  });
  return isOfRoot;
}

function rootOfSnapshot(resume: unknown): unknown {
  const snapshot = isRecord(resume) ? resume['snapshot'] : undefined;
  return isRecord(snapshot) ? snapshot['root'] : undefined;
}

async function describe(
  client: Client,
  workflowId: string,
): Promise<WorkflowExecutionDescription | undefined> {
  try {
    return await client.workflow.getHandle(workflowId).describe();
  } catch (error) {
    if (error instanceof WorkflowNotFoundError) return undefined;
    throw error;
  }
}

function isRunning({ status }: WorkflowExecutionDescription): boolean {
  return !Object.hasOwn(KINDS, status.name);
}

/** Returns undefined if the workflow has ended or is not a lock. */
function readLock(description: WorkflowExecutionDescription): LockState | undefined {
  const { type, memo, startTime } = description;
  return type === LOCK_WORKFLOW && isRunning(description)
    ? readLockMemo(memo, startTime.getTime())
    : undefined;
}

/** Returns true if `call` has reached its workflow, and false if the workflow had ended. */
async function unlessEnded(call: Promise<unknown>): Promise<boolean> {
  try {
    await call;
    return true;
  } catch (error) {
    if (error instanceof WorkflowNotFoundError) return false;
    throw error;
  }
}

/** Calls `read`, and ignores the error for a workflow that the server does not have. */
async function unlessUnknown(read: () => Promise<void>): Promise<void> {
  try {
    await read();
  } catch (error) {
    // A root that was written by hand has no run id.
    if (!isNotFound(error)) throw error;
  }
}
