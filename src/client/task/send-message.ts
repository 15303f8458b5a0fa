/** Sends messages to tasks. A workflow cannot reject a signal, so the client checks the task's history first. */
import { randomUUID } from 'node:crypto';
import type { Client } from '@temporalio/client';
import { hasEnded } from '../../core/delegation/call-tree';
import { type TaskMessage, RUN_STEP } from '../../core/delegation/types';
import {
  MESSAGES_MAXIMUM,
  MESSAGE_ID,
  MESSAGE_INLINE_BYTES,
  MESSAGE_NAME,
} from '../../core/delegation/waits';
import { CadreError, inputInvalid, isCadreError } from '../../core/errors/failures';
import { isRecord } from '../../core/values/json';
import { MESSAGE_SIGNAL } from '../../core/naming/names';
import type { Stored } from '../../core/values/stored';
import { formatPhase } from '../../core/task/details';
import { TaskProjection } from '../../core/event-log/projection';
import { type TaskState, isOpen, planStep } from '../../core/event-log/state';
import { type FileStore, storeFiles } from '../../storage/store-file';
import { store } from '../../storage/stored-values';
import { isNotFound } from '../connection/grpc-status';
import { readFacts } from '../event-log/history-reader';
import type { TaskTarget } from './task-source';

/** Options of `task.send`. */
export interface SendOptions {
  /** Messages with the same id count once. 1 to 100 printable ASCII characters. Default: a new id. */
  readonly id?: string;
}

/** The result of `task.send`. */
export interface SentMessage {
  readonly id: string;
  /** True if the task already had a message with this id. Concurrent senders of one id may all get false. */
  readonly repeated: boolean;
}

/** Checks a message and stores large data. Throws InputInvalid. */
export async function makeMessage(
  artifacts: FileStore,
  name: string,
  data: unknown,
  { id = randomUUID() }: SendOptions,
): Promise<TaskMessage> {
  if (typeof name !== 'string' || !MESSAGE_NAME.test(name))
    throw inputInvalid('`name`', 'up to 63 letters, digits, ".", ":", "_" or "-"', name);
  if (typeof id !== 'string' || !MESSAGE_ID.test(id))
    throw inputInvalid('`id`', '1 to 100 printable ASCII characters', id);
  const value = await storeFiles(artifacts, data ?? null);
  return { id, name, data: await storeData(artifacts, value), sentAt: Date.now() };
}

async function storeData(artifacts: FileStore, data: unknown): Promise<Stored> {
  try {
    return await store(artifacts, data, MESSAGE_INLINE_BYTES, 'The `data` of the message');
  } catch (cause) {
    const isInvalid = isCadreError(cause) && ['AgentOutputInvalid', 'OutputTooLarge'].includes(cause.type);
    throw isInvalid ? new CadreError('InputInvalid', cause.message, { cause }) : cause;
  }
}

/** Sends a message unless the task already has it. Throws MessageRefused, or the server's error for an unknown task. */
export async function sendMessage(
  source: TaskTarget,
  task: string,
  message: TaskMessage,
): Promise<SentMessage> {
  const { id, name } = message;
  const refused = (reason: string): CadreError =>
    new CadreError('MessageRefused', `Cannot send the message "${name}" to ${task}: ${reason}`, {
      details: { task },
    });
  const recipient = await readRecipient(source.temporal, task).catch(async (error: unknown) => {
    const isRow = isNotFound(error) && (await source.isRow());
    throw isRow ? refused('a row of a batch accepts messages only while it waits') : error;
  });
  // The first delivery may have ended the task, and its retry must still succeed.
  if (recipient.state.mailbox?.ids.includes(id)) return { id, repeated: true };
  const reason = refusalReason(recipient);
  if (reason !== undefined) throw refused(reason);
  try {
    await source.temporal.workflow.getHandle(task).signal(MESSAGE_SIGNAL, message);
  } catch (error) {
    if (!isNotFound(error)) throw error;
    const { state } = await readRecipient(source.temporal, task);
    if (state.mailbox?.ids.includes(id)) return { id, repeated: true };
    throw refused('the task has ended');
  }
  return { id, repeated: false };
}

interface Recipient {
  readonly state: TaskState;
  /** True if the task was started by its name. Until it has a plan, only workers know whether it has `run`. */
  readonly isNamed: boolean;
}

/** Reads only the latest run, which starts with the state of the earlier ones. */
async function readRecipient(client: Client, task: string): Promise<Recipient> {
  const { runId } = await client.workflow.getHandle(task).describe();
  const projection = new TaskProjection();
  let isNamed = false;
  for await (const fact of readFacts(client, task, { firstRunId: runId })) {
    if (fact.kind === 'workflowStarted') isNamed = isRecord(fact.input) && fact.input['task'] !== undefined;
    projection.next(fact);
  }
  return { state: projection.state, isNamed };
}

/** Returns the reason why the task would never read a new message, or undefined if it may. */
export function refusalReason({ state, isNamed }: Recipient): string | undefined {
  const { phase, plan, own, mailbox } = state;
  if (!isOpen(phase)) return `the task has ended (${formatPhase(phase)})`;
  const mayHaveRun =
    plan === undefined ? isNamed && !own : !own && plan.steps.some(({ run }) => run !== undefined);
  if (!mayHaveRun) return 'only a task with a function `run` can receive messages';
  if (planStep(state, RUN_STEP)?.run !== undefined && hasEnded(state, RUN_STEP))
    return 'its function `run` has ended';
  if ((mailbox?.ids.length ?? 0) < MESSAGES_MAXIMUM) return undefined;
  return `the task has reached its limit of ${MESSAGES_MAXIMUM} messages. Start a new task, and put several items into one message`;
}
