/** Collects the steps whose models had to answer without tools. The last lines of a completed task name them. */
import type { WorkReport } from '../../core/delegation/work-report';
import type { LoggedTaskEvent } from '../../core/event-log/projection';
import { formatWorkReport } from '../../core/task/step-notes';
import { countOf } from '../../core/text/count-of';
import type { Output } from '../output';

const LINES_MAXIMUM = 5;

export class CutOffSteps {
  private readonly reports = new Map<string, WorkReport>();

  add(event: LoggedTaskEvent): void {
    if (event.type === 'stepCompleted' && event.report?.cutOff !== undefined)
      this.reports.set(event.step, event.report);
  }

  /** Undefined if no step was cut off. */
  get ids(): string[] | undefined {
    return this.reports.size === 0 ? undefined : [...this.reports.keys()];
  }

  write(output: Output): void {
    if (this.reports.size === 0) return;
    output.line();
    for (const [step, report] of [...this.reports].slice(0, LINES_MAXIMUM))
      output.warn(`Step ${step} was cut off: its agent ${formatWorkReport(report)}.`);
    const more = this.reports.size - LINES_MAXIMUM;
    if (more > 0) output.warn(`The same happened in ${countOf(more, 'more step')}.`);
    output.line(
      "  → The result may be incomplete. The agent's options `calls` and `check` can require its work.",
    );
  }
}
