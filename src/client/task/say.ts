/**
 * Sends a text to a model agent through the artifact store. An agent writes nothing when it reads for the last time,
 * so the sender waits until the text is delivered, or until a later read is certain.
 */
import { randomUUID } from 'node:crypto';
import { setTimeout as delay } from 'node:timers/promises';
import { MESSAGE_ID } from '../../core/delegation/waits';
import { CadreError, inputInvalid } from '../../core/errors/failures';
import { defaultListeners, stepRefusal, taskRefusal } from '../../core/task/steering-listeners';
import { type TaskState, stepState } from '../../core/event-log/state';
import { isTurn } from '../../core/thread/turn-of-task';
import { linkToOwner, ownerOfRoot } from '../../storage/owner-folder';
import { fromRecord, toRecord } from '../../storage/records/record-list';
import { StepInbox, nameSaidIdRecord } from '../../storage/step-inbox';
import { SaidTexts } from '../../storage/thread/said-texts';
import { refuseUnknownOptions } from '../../core/errors/ignored-options';
import { isNotFound } from '../connection/grpc-status';
import { type TaskDescription, describeTask } from './task-description';
import type { TaskSource, TaskTarget } from './task-source';
import { pollFor } from '../../util/waiting';
import { sharedActionOf } from '../../core/task/replacement';

/** Options of `task.say`. */
export interface SayOptions {
  /** Texts with the same id count once per task. 1 to 100 printable ASCII characters. Default: a new id. */
  readonly id?: string;
  /**
   * Step that gets the text. Default: the only running model agent, not counting its delegates. If none runs, the only
   * one that has not started.
   */
  readonly step?: string;
}

/** The result of `task.say`. */
export interface SaidMessage {
  readonly id: string;
  readonly step: string;
  /**
   * - `delivered`: the text is in the agent's conversation. If it arrived during the last model call, the model answers
   *   once more.
   * - `queued`: no attempt of the step runs, and the next one gets the text. The text is lost if the step first fails,
   *   is cancelled or hands off.
   */
  readonly status: 'delivered' | 'queued';
  /** True if the task already had a text with this id. The result then describes the first text. */
  readonly repeated: boolean;
}

const TEXT_MAXIMUM_LENGTH = 10_000;
const TEXTS_MAXIMUM = 100;
/** Times in ms. */
const PLAN_WAIT = 10_000;
const POLL_INTERVAL = 100;
/** Reading the history costs more than reading a record, so it happens less often. */
const POLLS_PER_DESCRIPTION = 10;

/** Throws InputInvalid, MessageRefused, or the server's error for an unknown task. */
export async function say(
  source: TaskTarget,
  task: string,
  text: string,
  options: SayOptions,
): Promise<SaidMessage> {
  refuseUnknownOptions('task.say', options, { id: true, step: true });
  const { id = randomUUID() } = options;
  checkArguments(text, id, options.step);
  const { artifacts } = source;
  const state = await plannedState(source, task);
  const name = nameSaidIdRecord(state.root, id);
  const earlier = await artifacts.recall(name);
  const actionOf = (step: string): string => sharedActionOf(state, step);
  const inboxOf = (step: string): StepInbox => new StepInbox(artifacts, actionOf(step));
  const claimId = async (): Promise<Uint8Array> => {
    const step = chooseStep(task, state, options.step);
    if ((await inboxOf(step).texts.read()).length >= TEXTS_MAXIMUM)
      throw refused(task, `the step "${step}" has reached its limit of ${TEXTS_MAXIMUM} texts`);
    await Promise.all(
      [name, inboxOf(step).folder].map((one) => linkToOwner(artifacts, ownerOfRoot(state.root), one)),
    );
    return artifacts.record(name, toRecord({ step, text }));
  };
  const first = fromRecord<{ step: string; text: string }>(earlier ?? (await claimId()));
  const { step } = first;
  if (isTurn(task))
    await new SaidTexts(artifacts, task).add({ id, text: first.text, action: actionOf(step) });
  const inbox = inboxOf(step);
  const index = await inbox.texts.add({ id, text: first.text }, (other) => other.id === id);
  const status = await awaitDelivery(source, task, step, inbox, index);
  return { id, step, status, repeated: earlier !== undefined };
}

function checkArguments(text: unknown, id: unknown, step: unknown): void {
  if (typeof text !== 'string' || text.length > TEXT_MAXIMUM_LENGTH || text.trim() === '')
    throw inputInvalid('`text`', `1 to ${TEXT_MAXIMUM_LENGTH} characters that are not all spaces`, text);
  if (typeof id !== 'string' || !MESSAGE_ID.test(id))
    throw inputInvalid('`id`', '1 to 100 printable ASCII characters', id);
  if (step !== undefined && typeof step !== 'string') throw inputInvalid('`step`', 'the id of a step', step);
}

/** Returns the state of the task. Waits for the first steps of a task that has just started. */
async function plannedState(source: TaskTarget, task: string): Promise<TaskState> {
  const read = (): Promise<TaskDescription> =>
    describeTask(source.temporal, task).catch(async (error: unknown) => {
      const isRow = isNotFound(error) && (await source.isRow());
      throw isRow ? refused(task, 'a row of a batch accepts texts only if it continues as a task') : error;
    });
  const isSettled = ({ state }: TaskDescription): boolean =>
    (state.plan?.steps.some(({ run }) => run === undefined) && Object.keys(state.policies).length > 0) ||
    taskRefusal(state) !== undefined;
  return (await pollFor(read, isSettled, { interval: POLL_INTERVAL, timeLimit: PLAN_WAIT })).state;
}

function chooseStep(task: string, state: TaskState, given: string | undefined): string {
  const reason = taskRefusal(state) ?? (given === undefined ? undefined : stepRefusal(state, given));
  if (reason !== undefined) throw refused(task, reason);
  const [step, ...others] = given === undefined ? defaultListeners(state) : [given];
  if (step === undefined) throw refused(task, 'it has no open step of a model agent');
  if (others.length === 0) return step;
  throw new CadreError(
    'InputInvalid',
    `${task} has several model agents: set \`step\` to one of ${[step, ...others].slice(0, 20).join(', ')}`,
  );
}

async function awaitDelivery(
  { temporal }: TaskSource,
  task: string,
  step: string,
  inbox: StepInbox,
  index: number,
): Promise<SaidMessage['status']> {
  for (let polls = 0; ; polls += 1) {
    const now = polls % POLLS_PER_DESCRIPTION === 0 ? await describeTask(temporal, task) : undefined;
    const reason = now && (stepRefusal(now.state, step) ?? taskRefusal(now.state));
    const delivery = await (reason === undefined ? inbox.delivery(index) : inbox.settle(index, 'withdrawn'));
    if (delivery === 'delivered') return delivery;
    if (delivery === 'withdrawn')
      throw refused(task, reason ?? 'the text with this id came too late. Use a new id');
    if (now !== undefined && isBetweenAttempts(now, step)) return 'queued';
    await delay(POLL_INTERVAL);
  }
}

function isBetweenAttempts({ state, pending }: TaskDescription, step: string): boolean {
  if (stepState(state, step).kind !== 'scheduled') return true;
  return pending.some((activity) => activity.step === step && activity.kind === 'scheduled');
}

function refused(task: string, reason: string): CadreError {
  return new CadreError('MessageRefused', `The text reaches no model of ${task}: ${reason}`, {
    details: { task },
  });
}
