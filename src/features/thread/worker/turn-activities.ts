/** The local activities of turns, and of their undo. All are safe to repeat. */
import { activityInfo } from '@temporalio/activity';
import { readFacts } from '../../../client/event-log/history-reader';
import { TaskLog } from '../../../client/event-log/task-log';
import { BEGIN_TURN_ACTIVITY, END_TURN_ACTIVITY, TURN_UNDONE_ACTIVITY } from '../../../core/naming/names';
import { omitUndefined } from '../../../core/values/omit-undefined';
import { toDeniedFailure } from '../../../core/errors/store-outage';
import type { TaskState } from '../../../core/event-log/state';
import { ANSWER_STEP, type BeginTurn, type EndTurn, type TurnUndone } from '../../../core/thread/turn';
import {
  type JobTaskActivities,
  type NextTurnActivities,
  type TurnInput,
  type TurnOpening,
  type TurnPlace,
  type TurnTaskActivities,
  WITHDRAWN,
} from '../../../core/thread/turn-task';
import { TurnRecords } from '../../../storage/thread/thread-store';
import { wakeThreadOf } from './deliver-notices';
import { ThreadQueue } from '../client/thread-queue';
import { advanceThread } from './advance-thread';
import { beginTurn } from './begin-turn';
import type { TurnDependencies } from './dependencies';
import { beginEarlierTurn, endEarlierTurn } from './earlier-queue/thread-activities';
import { endTurn } from './end-turn';
import { turnUndoneActivity } from './turn-undone';

interface TurnActivities extends TurnTaskActivities, NextTurnActivities, JobTaskActivities {
  [BEGIN_TURN_ACTIVITY]: BeginTurn;
  [END_TURN_ACTIVITY]: EndTurn;
  [TURN_UNDONE_ACTIVITY]: TurnUndone;
}

export function turnActivities(dependencies: TurnDependencies): TurnActivities {
  return {
    cadreOpenTurn: (place, input) => openTurn(place, input, dependencies).catch(rethrow),
    cadreCheckAnswer: ({ turn }) => isAnsweredFirst(turn, dependencies),
    cadreCloseTurn: (place, state) => closeTurn(place, state, dependencies).catch(rethrow),
    cadreWakeThread: (task) => wakeThreadOf(task, dependencies),
    cadreAdvanceThread: (key) => advanceThread(key, dependencies),
    [BEGIN_TURN_ACTIVITY]: (request) => beginEarlierTurn(request, dependencies).catch(rethrow),
    [END_TURN_ACTIVITY]: (turn) => endEarlierTurn(turn, dependencies).catch(rethrow),
    [TURN_UNDONE_ACTIVITY]: turnUndoneActivity(dependencies),
  };
}

async function openTurn(
  place: TurnPlace,
  input: TurnInput,
  dependencies: TurnDependencies,
): Promise<TurnOpening> {
  const start = await beginTurn(place, input, dependencies, activityInfo().workflowExecution?.runId);
  if (start === 'waits') return start;
  return start.kind === 'started'
    ? omitUndefined({ plan: start.task.plan })
    : { refusal: start.refusal ?? WITHDRAWN };
}

async function isAnsweredFirst(id: string, { temporal }: TurnDependencies): Promise<boolean> {
  for await (const event of new TaskLog({
    id,
    facts: (options) => readFacts(temporal, id, options),
  }).events()) {
    if (event.type === 'stepCompleted' && event.step === ANSWER_STEP) return true;
    if (event.type === 'cancelRequested' || event.type === 'timeLimitReached') break;
  }
  return false;
}

async function closeTurn(place: TurnPlace, state: TaskState, dependencies: TurnDependencies): Promise<void> {
  const { key, turn } = place;
  const records = new TurnRecords(dependencies.artifacts, turn);
  if (state.plan === undefined) {
    // Without the message, the thread is deleted or in another store.
    if ((await records.message.read()) === undefined) return;
    await records.withdraw('failure' in state.phase ? state.phase.failure : undefined);
  }
  const queue = new ThreadQueue(dependencies, key);
  const needsEnd = state.plan !== undefined || (await records.isOpen());
  if (needsEnd && (await endTurn(turn, dependencies, state)) === undefined) {
    // The queue takes the outcome of a lost task from its history.
    if ((await queue.read()).turns.includes(turn)) await queue.wake({ isEnding: true });
    return;
  }
  // A sender who claims a number after this read wakes the queue itself.
  if ((await queue.claims.readNext(place))?.items.some((item) => item.turn === turn)) await queue.wake();
}

/** A refused permission ends Temporal's retries, so that the turn can report it. */
function rethrow(error: unknown): never {
  throw toDeniedFailure(error) ?? error;
}
