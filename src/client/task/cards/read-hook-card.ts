import type { QuestionCard } from '../../../core/cards/card';
import { INITIAL_TASK_STATE } from '../../../core/event-log/state';
import type { HookRequest, QuestionCall } from '../../../core/hooks/hook-request';
import { scopeOf } from '../../../core/task/task-scope';
import { canonicalJson } from '../../../core/values/json';
import type { TaskSource } from '../task-source';
import { CardReader } from './card-reader';
import { readTaskWaits } from './task-waits';

/**
 * Makes the card for `onQuestion`. A task never waits for its hook, so the question may have been answered, and the task
 * may be gone. The card of such a question takes no answer.
 */
export async function readHookCard(
  source: TaskSource,
  cadre: string,
  request: HookRequest<QuestionCall>,
  subject: unknown,
): Promise<QuestionCard> {
  const { task: id, firstRunId, question } = request;
  const found = await readTaskWaits(source.temporal, id);
  const task = (found?.firstRunId ?? firstRunId) === firstRunId ? found : undefined;
  const state = task?.state ?? { ...INITIAL_TASK_STATE, ...scopeOf(request) };
  const wait = task?.open.find((open) => canonicalJson(open.question) === canonicalJson(question));
  const reader = new CardReader(source, { id, cadre, state });
  return reader.read(question, wait?.since ?? Date.now(), () => Promise.resolve(subject));
}
