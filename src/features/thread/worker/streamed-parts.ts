/** Reads the half answer of a turn that failed or was stopped, as its readers have seen it. */
import { log } from '@temporalio/activity';
import { readFacts } from '../../../client/history/history-reader';
import { TaskLog } from '../../../client/history/task-log';
import { readParts } from '../../../client/streams/task-parts';
import { omitUndefined } from '../../../core/omit-undefined';
import type { TaskPart } from '../../../core/streams/part';
import { type MessagePart, UNFINISHED_TOOL } from '../../../core/thread/message';
import type { TurnDependencies } from './dependencies';

/** Never rejects: a thread must continue without its live output. */
export async function readStreamedParts(
  id: string,
  { temporal, artifacts }: TurnDependencies,
): Promise<MessagePart[]> {
  const taskLog = new TaskLog({ id, facts: (options) => readFacts(temporal, id, options) });
  const { namespace } = temporal.options;
  const source = { namespace, id, artifacts, events: (signal: AbortSignal) => taskLog.events({ signal }) };
  const answer = new HalfAnswer();
  try {
    for await (const part of readParts(source, { follow: false })) answer.add(part);
  } catch (error) {
    log.warn(`The half answer of ${id} cannot be read`, { error });
  }
  return answer.parts;
}

class HalfAnswer {
  parts: MessagePart[] = [];
  /** Steps of delegates, which answer their caller and not the user. */
  private readonly hidden = new Set<string>();
  /** The block of each text, and the step of each call without a result. */
  private readonly origins = new Map<MessagePart, string>();

  add(part: TaskPart): void {
    if (part.type === 'step' && part.caller !== undefined && (!part.handoff || this.hidden.has(part.caller)))
      this.hidden.add(part.step);
    if (this.hidden.has(part.step)) return;
    if (part.type === 'text') {
      const last = this.parts.at(-1);
      const before = last?.type === 'text' && this.origins.get(last) === part.block ? last : undefined;
      this.put(before, { type: 'text', text: (before?.text ?? '') + part.text }, part.block);
    } else if (part.type === 'toolCall') {
      const { toolCallId, tool, input } = part;
      this.put(undefined, { type: 'tool', toolCallId, tool, input, error: UNFINISHED_TOOL }, part.step);
    } else if (part.type === 'toolResult') {
      const { toolCallId, tool, output, error } = part;
      const call = this.parts.find(
        (one) => one.type === 'tool' && one.toolCallId === toolCallId && this.origins.get(one) === part.step,
      );
      if (call?.type === 'tool')
        this.put(call, {
          type: 'tool',
          toolCallId,
          tool,
          input: call.input,
          ...omitUndefined({ output, error }),
        });
    } else if (part.type === 'reset') {
      this.parts = this.parts.filter((one) => !part.blocks?.includes(this.origins.get(one) ?? ''));
    }
  }

  /** Replaces `before` with `part`, or appends it. */
  private put(before: MessagePart | undefined, part: MessagePart, origin?: string): void {
    if (before !== undefined) this.origins.delete(before);
    if (origin !== undefined) this.origins.set(part, origin);
    this.parts[before === undefined ? this.parts.length : this.parts.lastIndexOf(before)] = part;
  }
}
