/** Reads the text of a task's parts, for `task.stream()`, the workbench and `--follow`. */
import { omitUndefined } from '../../core/values/omit-undefined';
import type { LoggedTaskEvent } from '../../core/event-log/projection';
import { type OutputOptions, type OutputSource, readOutput } from './output-reader';

/** A piece of the text that an agent has streamed. */
export interface StreamedText {
  /** Id of the step, or `plan` while the leader plans. */
  readonly step: string;
  readonly agent: string;
  /** Number of the attempt, from 1. */
  readonly attempt: number;
  /** The new text. */
  readonly text: string;
  /** Number of characters of `context.stream` that an outage has lost before `text`. Absent if none are missing. */
  readonly skipped?: number;
  /** Time at which the text was stored, in ms since 1970. */
  readonly time: number;
}

/** Yields the events of a task and its text, in order. A line break separates the answers of a step. */
export async function* readEventsAndText(
  source: OutputSource,
  options: OutputOptions,
): AsyncGenerator<LoggedTaskEvent | StreamedText> {
  /** Blocks with an unfinished line, by step. */
  const unfinished = new Map<string, string>();
  for await (const item of readOutput(source, options)) {
    if (item.kind === 'event') {
      yield item.event;
      continue;
    }
    const { body, ...origin } = item.part;
    if (body.type !== 'text' || body.unstreamed || body.data) continue;
    const { block, text, skipped } = body;
    const before = unfinished.get(origin.step) ?? block;
    if (text.endsWith('\n')) unfinished.delete(origin.step);
    else unfinished.set(origin.step, block);
    yield { ...origin, text: before === block ? text : `\n${text}`, ...omitUndefined({ skipped }) };
  }
}
