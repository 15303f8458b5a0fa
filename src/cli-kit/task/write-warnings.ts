import { formatWarning } from '../../core/task/result-warnings';
import type { TaskWarning } from '../../core/task/task-warning';
import { countOf } from '../../core/text/count-of';
import type { Output } from '../output';

const LINES_MAXIMUM = 5;

/** Writes all warnings of a result. */
export function writeWarnings(warnings: readonly TaskWarning[] | undefined, output: Output): void {
  if (warnings === undefined) return;
  output.line();
  for (const warning of warnings) output.warn(formatWarning(warning));
}

/** Writes the first warnings of the task `id`, and the number of the others. */
export function writeFirstWarnings(id: string, warnings: readonly TaskWarning[], output: Output): void {
  for (const warning of warnings.slice(0, LINES_MAXIMUM)) output.warn(formatWarning(warning));
  const more = warnings.length - LINES_MAXIMUM;
  if (more > 0) output.warn(`\`cadre show ${id}\` lists ${countOf(more, 'more warning')}.`);
}
