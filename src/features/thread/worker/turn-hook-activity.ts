/**
 * The activity that calls `onTurnEnd`.
 *
 * An attempt checks for a deletion before it reads the turn. A deletion that begins later waits for that attempt.
 */
import { activityInfo, log } from '@temporalio/activity';
import { activityOf } from '../../../activities/hooks/hook-activities';
import type { Hooks, TurnEndEvent } from '../../../activities/hooks/hooks';
import { unlessNotFound } from '../../../client/connection/grpc-status';
import { CadreError } from '../../../core/errors/failures';
import { HOOK_ACTIVITIES, turnHookId } from '../../../core/hooks/hook-names';
import type { HookRequest, TurnEndCall } from '../../../core/hooks/hook-request';
import { type TaskScope, scopeFields } from '../../../core/task/task-scope';
import { toEndedAnswer } from '../../../core/thread/ended-answer';
import type { ThreadMessage } from '../../../core/thread/message';
import type { EndedTurn, SentText } from '../../../core/thread/records';
import type { ArtifactStore } from '../../../storage/artifact-store';
import { JobList } from '../../../storage/thread/job-list';
import { Transcript, TurnRecords } from '../../../storage/thread/thread-store';
import { Conversation } from '../client/conversation';
import { markUndoneCalls } from '../client/mark-undone-calls';
import { readHold } from '../client/thread-hold';
import type { TurnDependencies } from './dependencies';
import { omitUndefined } from '../../../core/values/omit-undefined';

type Request = HookRequest<TurnEndCall>;
/** Converts stored messages to `UIMessage`s. */
type ShowMessages = (messages: readonly ThreadMessage[]) => readonly { readonly id: string }[];

export function turnHookActivities(
  { onTurnEnd }: Hooks,
  dependencies: TurnDependencies,
  show: ShowMessages,
): Record<string, (request: Request) => Promise<void>> {
  if (onTurnEnd === undefined) return {};
  return {
    [HOOK_ACTIVITIES.onTurnEnd]: activityOf(async (request: Request) => {
      // A hold may end without a deletion, so the call is retried.
      if ((await readHold(dependencies, request.key)).isHeld)
        throw new Error('The thread is being deleted, so `onTurnEnd` is not called');
      const event = await readEvent(request, dependencies, show);
      await (event === undefined ? dropCall(request, dependencies) : onTurnEnd(event));
    }),
  };
}

/** Returns undefined if the store does not have the turn. */
async function readEvent(
  { task, key, number, idempotencyKey }: Request,
  dependencies: TurnDependencies,
  show: ShowMessages,
): Promise<TurnEndEvent | undefined> {
  const { artifacts } = dependencies;
  const transcript = new Transcript(artifacts, key);
  const [entry, sent] = await Promise.all([
    transcript.entry(number).read(),
    new TurnRecords(artifacts, task).message.read(),
  ]);
  const answer = entry?.messages.at(-1);
  if (entry?.turn !== task || sent === undefined || answer === undefined) return undefined;
  const conversation = new Conversation(artifacts, key);
  const [stored, replaced, scope] = await Promise.all([
    conversation.withShownParts(entry.messages),
    conversation.replacedBy(entry),
    readScope(artifacts, key, task, sent),
  ]);
  const messages = show(await markUndoneCalls(dependencies, transcript, number, stored));
  return {
    thread: sent.thread ?? '',
    task,
    number,
    status: statusOf(entry),
    ...omitUndefined({ warnings: answer.ui?.warnings }),
    messages: messages as TurnEndEvent['messages'],
    answer: toEndedAnswer(answer),
    replaced: show(replaced).map(({ id }) => id),
    usage: usageOf(entry),
    ...scopeFields(scope),
    idempotencyKey,
  };
}

/** A notice whose turn never began has the scope of its job. */
async function readScope(
  artifacts: ArtifactStore,
  key: string,
  turn: string,
  { notice }: SentText,
): Promise<TaskScope> {
  const start = await new TurnRecords(artifacts, turn).start.read();
  if (start?.kind === 'started') return start.task;
  return (await new JobList(artifacts, key).read()).find(({ id }) => id === notice?.job) ?? {};
}

function statusOf({ outcome }: EndedTurn): TurnEndEvent['status'] {
  if (!('failure' in outcome)) return 'completed';
  return outcome.failure.type === 'Cancelled' ? 'cancelled' : 'failed';
}

function usageOf({ messages }: EndedTurn): TurnEndEvent['usage'] {
  const rows = messages.at(-1)?.ui?.usage ?? [];
  const inputTokens = rows.reduce((sum, row) => sum + row.inputTokens, 0);
  const outputTokens = rows.reduce((sum, row) => sum + row.outputTokens, 0);
  return { inputTokens, outputTokens, totalTokens: inputTokens + outputTokens };
}

/** A deletion misses a call that starts after its last survey, so that call removes its own history. */
async function dropCall({ task }: Request, { temporal }: TurnDependencies): Promise<void> {
  if (await temporal.workflow.getHandle(task).describe().catch(unlessNotFound))
    throw new CadreError(
      'ArtifactMissing',
      `The records of ${task} are not in this worker's artifact store. All workers must use the same store`,
    );
  log.info('The thread was deleted, so `onTurnEnd` is not called', { task });
  const workflowExecution = {
    workflowId: turnHookId(task),
    runId: activityInfo().workflowExecution?.runId ?? '',
  };
  await temporal.workflowService
    .deleteWorkflowExecution({ namespace: temporal.options.namespace, workflowExecution })
    .catch(unlessNotFound);
}
