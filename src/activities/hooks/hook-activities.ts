import { log } from '@temporalio/activity';
import type { QuestionCard } from '../../core/cards/card';
import { scopeFields } from '../../core/task/task-scope';
import { toApplicationFailure } from '../../core/errors/failure-info';
import type { EndCall, FailedHookRequest, HookRequest, QuestionCall } from '../../core/hooks/hook-request';
import { HOOK_ACTIVITIES, HOOK_FAILED_ACTIVITY } from '../../core/hooks/hook-names';
import { omitUndefined } from '../../core/values/omit-undefined';
import { ANSWERS } from '../../core/task/approval';
import { actInput } from '../../core/task/step-inputs';
import { isTurn } from '../../core/thread/turn-of-task';
import type { ArtifactStore } from '../../storage/artifact-store';
import { failedHooksFolder, recordFailedHook } from '../../storage/failed-hooks';
import type { OwnerNote } from '../../storage/owner-folder';
import { addToIndex } from '../../storage/task-index';
import { load, loadAll } from '../../storage/stored-values';
import { TurnRecords } from '../../storage/thread/thread-store';
import type { EndOutcome, HookEvent, HookQuestion, Hooks } from './hooks';

type Activity = (request: never) => Promise<void>;

/** Makes the card of a hook's question. `subject`: the input of an approval, or the `about` of a question. */
type CardOfHook = (request: HookRequest<QuestionCall>, subject: unknown) => Promise<QuestionCard>;

/** Makes an activity for each of the hooks of tasks. Workflows call only the hooks whose activities their worker has. */
export function hookActivities(
  { onQuestion, onEnd }: Hooks,
  artifacts: ArtifactStore,
  team: Omit<OwnerNote, 'id'>,
  readCard: CardOfHook,
): Record<string, Activity> {
  const activities: Record<string, Activity> = {
    [HOOK_FAILED_ACTIVITY]: (request: FailedHookRequest) => reportFailedHook(request, artifacts, team),
  };
  if (onQuestion !== undefined) {
    activities[HOOK_ACTIVITIES.onQuestion] = activityOf(async (request: HookRequest<QuestionCall>) => {
      const question = await questionOf(request, artifacts);
      const event = await eventOf(request, artifacts);
      const card = await readCard(request, question.kind === 'parked' ? undefined : question.about);
      await onQuestion({ ...event, step: request.question.step, agent: request.agent, question, card });
    });
  }
  if (onEnd !== undefined) {
    activities[HOOK_ACTIVITIES.onEnd] = activityOf(async (request: HookRequest<EndCall>) => {
      const outcome = await outcomeOf(request, artifacts);
      await onEnd({ ...(await eventOf(request, artifacts)), batch: request.batch === true, outcome });
    });
  }
  return activities;
}

export async function reportFailedHook(
  request: FailedHookRequest,
  artifacts: ArtifactStore,
  team: Omit<OwnerNote, 'id'>,
): Promise<void> {
  log.error(`The hook ${request.failed.hook} has failed`, { task: request.task, ...request.failed });
  await addToIndex(
    artifacts,
    { ...team, id: request.task },
    { kind: 'hooks', folder: failedHooksFolder(request) },
  );
  await recordFailedHook(artifacts, request);
}

export function activityOf<Request>(
  run: (request: Request) => Promise<void>,
): (request: Request) => Promise<void> {
  return (request) => run(request).catch((error: unknown) => Promise.reject(toApplicationFailure(error)));
}

async function eventOf(request: HookRequest, artifacts: ArtifactStore): Promise<HookEvent> {
  const { task, idempotencyKey } = request;
  const sent = isTurn(task) ? await new TurnRecords(artifacts, task).message.read() : undefined;
  return { task, idempotencyKey, ...omitUndefined({ thread: sent?.thread }), ...scopeFields(request) };
}

async function questionOf(
  { question, instruction, inputs }: QuestionCall,
  artifacts: ArtifactStore,
): Promise<HookQuestion> {
  if (question.kind === 'parked') {
    const { failure, answers, undoing } = question;
    return { kind: 'parked', text: failure.message, options: answers, undoing };
  }
  const { hash } = question;
  if (question.kind === 'approval') {
    const about = inputs?.storedInput
      ? await load(artifacts, inputs.storedInput)
      : inputs && actInput(inputs, await loadAll(artifacts, inputs.outputs));
    return { kind: 'approval', text: instruction, hash, options: [...ANSWERS], about };
  }
  const { options, from, until } = question;
  const about = question.about && (await load(artifacts, question.about));
  return {
    kind: 'question',
    text: question.question,
    hash,
    ...omitUndefined({ options, about, from, until }),
  };
}

async function outcomeOf({ outcome }: EndCall, artifacts: ArtifactStore): Promise<EndOutcome> {
  if (outcome.kind !== 'completed') return outcome;
  const outputs = await loadAll(artifacts, outcome.outputs);
  const result = outcome.result === undefined ? outputs : outputs[outcome.result];
  return { kind: 'completed', result, ...omitUndefined({ warnings: outcome.warnings }) };
}
