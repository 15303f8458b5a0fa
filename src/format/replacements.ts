/** Follows the replacements of a task, so that the text of an event can name the agent that it is about. */
import { displayAgent } from '../core/naming/display-names';
import type { StackEntry } from '../core/saga/compensation-stack';
import type { TaskEvent } from '../core/event-log/event';

export class Replacements {
  /** The current agent of each step that has changed its agent. */
  private readonly agents = new Map<string, string>();

  /** Takes the events in their order. */
  add(event: TaskEvent): void {
    if (event.type === 'assigned' || event.type === 'stepFellBack') this.agents.set(event.step, event.agent);
    if (event.type !== 'taskResumed') return;
    this.agents.clear();
    for (const [step, { agent }] of Object.entries(event.snapshot.assignments ?? {}))
      this.agents.set(step, agent);
  }

  /** Returns ` by south` if that agent has taken the step over, and otherwise an empty text. */
  formatBy(step: string): string {
    const agent = this.agents.get(step);
    return agent === undefined ? '' : ` by ${displayAgent(agent)}`;
  }

  /** Names the work that a compensation undoes. Undefined if the step has had only one agent. */
  formatWork({ step, agent }: StackEntry): string | undefined {
    const current = this.agents.get(step);
    if (current === undefined) return undefined;
    return `the work of ${current === agent ? '' : 'the replaced agent '}${displayAgent(agent)}`;
  }
}
