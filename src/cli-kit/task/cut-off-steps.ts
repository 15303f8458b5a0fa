import type { LoggedTaskEvent } from '../../core/event-log/projection';

/** Collects the steps whose models had to answer without tools, for the field `cutOff` of `--json`. */
export class CutOffSteps {
  private readonly steps = new Set<string>();

  add(event: LoggedTaskEvent): void {
    if (event.type === 'stepCompleted' && event.report?.cutOff !== undefined) this.steps.add(event.step);
  }

  /** Undefined if no step was cut off. */
  get ids(): string[] | undefined {
    return this.steps.size === 0 ? undefined : [...this.steps];
  }
}
