/** The ids, limits and workflow messages of a thread. Histories store these types, so only add fields. */
import { sha256 } from '@noble/hashes/sha2';
import { bytesToHex, utf8ToBytes } from '@noble/hashes/utils';
import { type Budget, readBudget } from '../budget/budget';
import { type TaskScope, readScope } from '../task-scope';
import { inputInvalid } from '../failures';
import { isRecord } from '../json';
import { validName } from '../names';
import type { TaskInput } from '../task/input';
import { isTurn } from './turn-of-task';
import { omitUndefined } from '../omit-undefined';
import { type SpanReference, readSpanReference } from '../task-trace';

/** Id of the step that answers in a turn. */
export const ANSWER_STEP = 'answer';

/** Maximum number of unfinished turns per thread. */
export const QUEUE_MAXIMUM = 100;

/** A message in the queue of a thread. Its text and files are in the artifact store. */
export interface QueuedTurn extends TaskScope {
  /** Id of the task that runs the turn. */
  readonly turn: string;
  readonly agent: string;
  readonly budget?: Budget;
  /** The span in which the message was sent. */
  readonly caller?: SpanReference;
}

/** Input of a thread's workflow. */
export interface ThreadStart {
  /** The result of {@link threadKey}. */
  readonly key: string;
  /** Lower bound for the number of ended turns. It shortens the search for the last one. */
  readonly ended: number;
  readonly queue: readonly QueuedTurn[];
}

/** Memo of a thread's workflow. Clients read it without a worker. */
export interface ThreadMemo {
  readonly ended: number;
  /** Ids of the queued turns, the running one first. */
  readonly turns: readonly string[];
}

export type BeginTurnRequest = QueuedTurn & Pick<ThreadStart, 'key' | 'ended'>;

/** Returns the input of the turn's task, or null if the turn was withdrawn or has ended. */
export type BeginTurn = (request: BeginTurnRequest) => Promise<TaskInput | null>;

/** Adds the turn to the transcript, and returns the number of ended turns. */
export type EndTurn = (turn: string) => Promise<number>;

/** Returns the name of a thread in workflow ids and records. It is a hash, because `id` is any text. */
export function threadKey(namespace: string, cadre: string, id: string): string {
  return hashOf([namespace, cadre, id]);
}

export function threadWorkflowId(cadre: string, key: string): string {
  return `${cadre}.thread.${key}`;
}

/** Returns the id of the task that answers a message. */
export function turnId(key: string, messageId: string): string {
  return `turn-${hashOf([key, messageId])}`;
}

export function hashOf(parts: readonly string[]): string {
  return bytesToHex(sha256(utf8ToBytes(JSON.stringify(parts)))).slice(0, 32);
}

/** Throws InputInvalid, InputTooLarge or NameInvalid. */
export function readQueuedTurn(candidate: unknown): QueuedTurn {
  const fields = isRecord(candidate) ? candidate : {};
  const { turn, agent, budget } = fields;
  if (typeof turn !== 'string' || !isTurn(turn)) throw inputInvalid('`turn`', 'the id of a turn', turn);
  return {
    turn,
    agent: validName('agent', agent),
    ...(budget === undefined ? {} : { budget: readBudget(budget) }),
    ...readScope(fields),
    ...omitUndefined({ caller: readSpanReference(fields['caller']) }),
  };
}
