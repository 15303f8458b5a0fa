/** Gives any answer that a card offers. The command line, the client and both pages decide through this file. */
import { setTimeout as delay } from 'node:timers/promises';
import { readCards } from '../client/task/cards/card-reader';
import { type OpenWait, type TaskWaits, readTaskWaits } from '../client/task/cards/task-waits';
import { readBlockingItem } from '../client/task/inbox';
import { questionOf } from '../client/task/step-question';
import type { TaskSource } from '../client/task/task-source';
import type { QuestionCard, SeenCard } from '../core/cards/card';
import { QUEUE_STEP, hashWait } from '../core/cards/describe-question';
import { needsNote } from '../core/cards/describe-parked';
import { explainClosedWait } from '../core/cards/wait-ending';
import { CadreError, inputInvalid, isCadreError } from '../core/errors/failures';
import { ANSWER_UPDATE, RESOLVE_UPDATE } from '../core/naming/names';
import type { Question } from '../core/task/details';
import { omitUndefined } from '../core/values/omit-undefined';
import { listBlockingTasks } from '../features/queue/client/holders';
import { resumeExecution } from '../client/task/resume';
import { TaskHandle } from './task-handle';

/** Options of {@link CadreClient.answer}. */
export interface CardAnswerOptions {
  /** Name of the person, for the log. Up to 200 characters. */
  readonly by?: string;
  /** Reason, for the log. Up to 500 characters. An answer with `needsNote` requires it. */
  readonly note?: string;
}

/** The log can show a wait shortly before the workflow accepts its answer. */
const REFUSALS_MAXIMUM = 3;
/** Time in ms to wait for a parked step that checks whether its code was rolled back. */
const RECHECK_PATIENCE = 10_000;
const PAUSE = 200;

/** Throws NotAsked with the way in which the wait has ended, unless the card is still open. */
export async function answerCard(
  source: TaskSource,
  read: TaskWaits,
  card: SeenCard,
  answer: string,
  options: CardAnswerOptions,
): Promise<void> {
  if (mayBlockQueue(read) && card.step === QUEUE_STEP) return resumeBlockingTask(source, read, answer);
  const deadline = Date.now() + RECHECK_PATIENCE;
  let task = read;
  let refusals = 0;
  for (;;) {
    if (!task.rechecking.includes(card.step) || Date.now() > deadline) {
      const { question } = findOpenWait(task, card);
      try {
        return await send(source, task, question, answer, options);
      } catch (error) {
        const isRefusal = isCadreError(error) && (error.type === 'NotAsked' || error.type === 'NotParked');
        refusals += 1;
        if (!isRefusal || refusals === REFUSALS_MAXIMUM) throw error;
      }
    }
    await delay(PAUSE);
    task = await readExistingWaits(source, read.id);
    // The caller has checked the access only to the task that it has read.
    if (task.firstRunId !== read.firstRunId) throw new CadreError('NotAsked', 'The task has ended');
  }
}

function findOpenWait(task: TaskWaits, { step, hash, since }: SeenCard): OpenWait {
  const { state, open } = task;
  const wait = open.find(({ question }) => question.step === step);
  if (wait?.since === since && hashWait({ state, wait: wait.question }) === hash) return wait;
  const message = explainClosedWait({ ...task, asksAgain: wait !== undefined }, step, since);
  throw new CadreError('NotAsked', message, { details: { task: task.id, step } });
}

async function send(
  { temporal, artifacts }: TaskSource,
  task: TaskWaits,
  question: Question,
  answer: string,
  { by, note = '' }: CardAnswerOptions,
): Promise<void> {
  const { id, state, firstRunId } = task;
  const { step } = question;
  const signed = { step, hash: hashWait({ state, wait: question }), note, ...omitUndefined({ by }) };
  const handle = new TaskHandle(temporal, artifacts, id);
  if (question.kind !== 'parked') {
    // No person has seen a question whose data cannot be read.
    await questionOf(task, step, artifacts);
    return handle.update(ANSWER_UPDATE, { ...signed, answer }, firstRunId);
  }
  const how = question.answers.find((one) => one === answer);
  if (how === undefined) throw inputInvalid('the answer', question.answers.join(' or '), answer);
  if (needsNote(how) && note.trim() === '') throw inputInvalid('the note', `a reason for ${how}`, note);
  return handle.update(RESOLVE_UPDATE, { ...signed, how }, firstRunId);
}

/** Throws TaskNotFound. */
export async function readExistingWaits({ temporal }: TaskSource, id: string): Promise<TaskWaits> {
  const task = await readTaskWaits(temporal, id);
  if (task !== undefined) return task;
  throw new CadreError(
    'TaskNotFound',
    `There is no task "${id}" in namespace "${temporal.options.namespace}"`,
  );
}

/** Returns the cards of a task's open questions, or that of its blocked queue. `step`: default all steps. */
export async function readAllCards(
  source: TaskSource,
  task: TaskWaits,
  step?: string,
): Promise<QuestionCard[]> {
  if (!mayBlockQueue(task)) return readCards(source, task, step);
  if ((step ?? QUEUE_STEP) !== QUEUE_STEP) return [];
  const blocking = (await listBlockingTasks(source.temporal, task.cadre)).find(({ id }) => id === task.id);
  return blocking === undefined ? [] : [(await readBlockingItem(source, blocking)).card];
}

function mayBlockQueue({ state }: TaskWaits): boolean {
  return state.phase.kind === 'terminated';
}

async function resumeBlockingTask({ temporal }: TaskSource, task: TaskWaits, answer: string): Promise<void> {
  if (answer !== 'resume') throw inputInvalid('the answer', 'resume', answer);
  await resumeExecution(temporal, task.cadre, task.id);
}
