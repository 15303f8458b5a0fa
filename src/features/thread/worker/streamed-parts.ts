/** Reads the message of an ended turn as its page has seen it. */
import { log } from '@temporalio/activity';
import { readFacts } from '../../../client/event-log/history-reader';
import { TaskLog } from '../../../client/event-log/task-log';
import { readChatEvents } from '../../../client/streams/chat-events';
import { isCadreError } from '../../../core/errors/failures';
import { limitValue } from '../../../core/streams/items';
import { type UiPart, isCall, toolNameOf } from '../../../core/streams/ui-part';
import { AnswerView, type AskedEvent } from '../../../core/thread/answer-view';
import type { StoredGroup } from '../../../core/thread/finish-answer';
import type { MessagePart, ThreadMessage } from '../../../core/thread/message';
import type { TurnDependencies } from './dependencies';
import type { DismissedCalls } from './dismissed-calls';

type Answer = Pick<ThreadMessage, 'parts' | 'failure' | 'stopReason' | 'unfinished'>;

/** Like {@link readShownParts}, for a turn whose whole output is in `groups`. */
export function finishShownParts(groups: readonly StoredGroup[], answer: Answer): UiPart[] {
  const view = AnswerView.fromGroups(groups);
  view.finish(answer);
  return view.parts;
}

/** Rejects only during an outage of the artifact store: a thread must continue without its live output. */
export async function readShownParts(
  id: string,
  answer: Answer,
  { temporal, artifacts }: TurnDependencies,
  dismissed?: DismissedCalls,
): Promise<UiPart[] | undefined> {
  const taskLog = new TaskLog({ id, facts: (options) => readFacts(temporal, id, options) });
  const { namespace } = temporal.options;
  const source = { namespace, id, artifacts, events: (signal: AbortSignal) => taskLog.events({ signal }) };
  const view = new AnswerView();
  const questions = new Map<string, AskedEvent>();
  try {
    for await (const event of readChatEvents(source, { follow: false })) {
      if (event.type === 'question') questions.set(event.step, event);
      if (event.type !== 'lost' && event.type !== 'wait') view.add(event);
    }
  } catch (error) {
    if (isCadreError(error) && error.type === 'ArtifactsUnavailable') throw error;
    log.warn(`The streamed parts of ${id} cannot be read`, { error });
    if (answer.failure === undefined) return undefined;
  }
  await dismissed?.end(view, questions);
  view.finish(answer);
  return view.parts;
}

/** Returns the texts and calls of a half answer. */
export function toMessageParts(parts: readonly UiPart[]): MessagePart[] {
  return parts.flatMap((part): MessagePart[] => {
    if (part.type === 'text') return [{ type: 'text', text: part.text }];
    if (!isCall(part) || part.input === undefined) return [];
    const { toolCallId, input, output, errorText: error } = part;
    const outcome = error === undefined ? { output: limitValue(output) } : { error };
    return [{ type: 'tool', toolCallId, tool: toolNameOf(part), input: limitValue(input), ...outcome }];
  });
}
