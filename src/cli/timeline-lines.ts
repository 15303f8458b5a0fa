/** `cadre show --timeline`. */
import type { TaskHandle } from '../assembly/task-handle';
import { oneLine } from '../core/text/one-line';
import { flatSpans } from '../core/timeline/span';
import { spanCost, spanDuration, spanName, spanOutcome } from '../format/timeline';
import { type Output, duration, table } from '../cli-kit/output';

const NAME_MAXIMUM_LENGTH = 60;
const OUTCOME_MAXIMUM_LENGTH = 160;

export async function showTimeline(task: TaskHandle, output: Output): Promise<void> {
  const timeline = await task.timeline();
  if (output.json) return output.value({ task: task.id, timeline });
  const now = Date.now();
  const began = timeline.startedAt;
  if (began === undefined) return output.line(`${task.id} has not started.`);
  const rows = flatSpans(timeline).map(({ span, depth }) => [
    `${'  '.repeat(depth)}${oneLine(spanName(span), NAME_MAXIMUM_LENGTH)}`,
    span.startedAt === undefined || span.startedAt < began ? '–' : duration(span.startedAt - began),
    spanDuration(span, now),
    spanCost(span),
    oneLine(spanOutcome(span), OUTCOME_MAXIMUM_LENGTH),
  ]);
  for (const line of table([['WHAT', 'START', 'TOOK', 'COST', ''], ...rows])) output.line(line);
}
