/** Reads from a task's history what waits for a person, and how earlier waits have ended. */
import type { Client } from '@temporalio/client';
import { SAVE_STEP } from '../../../core/crdt/saving/saves';
import { type LoggedTaskEvent, TaskProjection } from '../../../core/event-log/projection';
import { type TaskState, isOpen, stepState } from '../../../core/event-log/state';
import { entryKey } from '../../../core/saga/compensation-stack';
import { findFailedUndo } from '../../../core/saga/failed-undos';
import { findAskingUndo } from '../../../core/saga/late-undos';
import { type Question, isAboutUndo, openQuestions } from '../../../core/task/details';
import { type WaitEnding, readWaitEnding } from '../../../core/cards/wait-ending';
import { unlessNotFound } from '../../connection/grpc-status';
import { readFacts } from '../../event-log/history-reader';

export interface OpenWait {
  readonly question: Question;
  /** Time of the event that began the wait, in ms since 1970. */
  readonly since: number;
}

export interface TaskWaits {
  readonly id: string;
  /** The task queue, which is the name of the task's team. */
  readonly cadre: string;
  /** Tells the task from a later one with the same id. The time-skipping server reports none. */
  readonly firstRunId: string | undefined;
  readonly state: TaskState;
  readonly open: readonly OpenWait[];
  /** Parked steps that run again at the moment, in case their code was rolled back. Their waits may continue. */
  readonly rechecking: readonly string[];
  /** In the order of the log. */
  readonly endings: readonly WaitEnding[];
}

/** Reads the whole history. Returns undefined if there is no such task. Needs no worker. */
export function readTaskWaits(client: Client, id: string): Promise<TaskWaits | undefined> {
  return readExisting(client, id).catch(unlessNotFound);
}

async function readExisting(client: Client, id: string): Promise<TaskWaits> {
  const { runId, taskQueue: cadre, raw } = await client.workflow.getHandle(id).describe();
  const firstRunId = raw.workflowExecutionInfo?.firstRunId || undefined;
  // Most tasks have one run, so no request has to look for earlier ones.
  const runs = { lastRunId: runId, ...(firstRunId === runId && { firstRunId }) };
  const projection = new TaskProjection();
  const starts = new WaitStarts();
  const endings: WaitEnding[] = [];
  for await (const fact of readFacts(client, id, runs)) {
    for (const event of projection.next(fact)) {
      starts.add(event);
      const ending = readWaitEnding(event);
      if (ending !== undefined) endings.push(ending);
    }
  }
  const { state } = projection;
  const questions = isOpen(state.phase) ? openQuestions(state) : [];
  const open = questions.map((question) => ({ question, since: starts.find(state, question) }));
  const isRunning = (step: string): boolean => ['waiting', 'scheduled'].includes(stepState(state, step).kind);
  const rechecking = isOpen(state.phase) ? [...starts.rechecked].filter(isRunning) : [];
  return { id, cadre, firstRunId, state, open, rechecking, endings };
}

/** The time of the last event that began a wait, per step or undo. */
class WaitStarts {
  private readonly times = new Map<string, number>();
  /** Parked callers that try their code again. If they are parked again, the same wait continues. */
  readonly rechecked = new Set<string>();
  /** The task of a batch row starts with its question already open. */
  private began: number | undefined;

  add(event: LoggedTaskEvent): void {
    const { type, time } = event;
    this.began ??= time;
    if (type === 'stepRechecked') this.rechecked.add(event.step);
    if (type === 'stepSuspended') this.rechecked.delete(event.step);
    if (type === 'rememberFailed') this.times.set(SAVE_STEP, time);
    if (type === 'compensationLate' || (type === 'compensationFailed' && !event.timed))
      this.times.set(entryKey(event), time);
    if (type !== 'approvalRequested' && type !== 'questionAsked' && type !== 'stepParked') return;
    const wasRechecked = this.rechecked.delete(event.step);
    if (!wasRechecked || type !== 'stepParked') this.times.set(event.step, time);
  }

  find(state: TaskState, question: Question): number {
    const undo = isAboutUndo(question)
      ? (findFailedUndo(state, question.step) ?? findAskingUndo(state))
      : undefined;
    return this.times.get(undo === undefined ? question.step : entryKey(undo)) ?? this.began ?? 0;
  }
}
