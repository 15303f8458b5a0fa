import type { HistoryFact } from '../../src/core/event-log/history-facts';
import type { Plan } from '../../src/core/task/plan';
import { type LoggedTaskEvent, TaskProjection } from '../../src/core/event-log/projection';

/** Fact without its position in the history. */
export type FactBody = HistoryFact extends infer Fact
  ? Fact extends HistoryFact
    ? Omit<Fact, 'eventId' | 'time' | 'runId'>
    : never
  : never;

/** Builds a task's history fact by fact, and its log. */
export class FactHistory {
  private readonly facts: HistoryFact[] = [];

  /**
   * `at`: time of the first fact, in ms since 1970. Each fact is one millisecond later than the one before.
   */
  constructor(
    private readonly runId = 'run',
    private readonly at = 1000,
  ) {}

  /** Log of all facts so far. */
  get events(): LoggedTaskEvent[] {
    const projection = new TaskProjection();
    return this.facts.flatMap((fact) => projection.next(fact));
  }

  /** Adds a fact. Returns its event id. */
  add(body: FactBody): number {
    const eventId = this.facts.length + 1;
    this.facts.push({ eventId, time: this.at + eventId, runId: this.runId, ...body });
    return eventId;
  }

  start(input: unknown): number {
    return this.add({ kind: 'workflowStarted', workflowId: 'task', firstRunId: this.runId, input });
  }

  /** Schedules an activity. `kind` is that of the envelope. Returns the event id. */
  schedule(step: string, activityType: string, kind = 'act', request: unknown = {}): number {
    const envelope = { root: `task/${this.runId}`, step, kind, term: 1, version: 1 };
    return this.add({ kind: 'activityScheduled', activityType, input: [envelope, request] });
  }

  complete(scheduledEventId: number, result: unknown): number {
    return this.add({ kind: 'activityCompleted', scheduledEventId, result });
  }

  fail(scheduledEventId: number, message: string): number {
    return this.add({ kind: 'activityFailed', scheduledEventId, failure: { type: 'Error', message } });
  }

  /** Adds the events of a plan that the leader made. */
  plan(plan: Plan, decisions?: unknown): void {
    const outcome = { plan, policies: {}, by: 'planner', term: 1 };
    const scheduled = this.schedule('plan', 'plan', 'plan', { goal: 'a goal' });
    this.complete(
      scheduled,
      decisions === undefined ? outcome : { ...outcome, decisions: { value: decisions } },
    );
  }

  /** Adds the events of a `step` that `agent` completed. */
  act(step: string, agent: string, value: unknown, decisions?: unknown): void {
    const outcome = { output: { value } };
    const scheduled = this.schedule(step, agent);
    this.add({ kind: 'activityStarted', scheduledEventId: scheduled, attempt: 1, identity: 'worker' });
    this.complete(
      scheduled,
      decisions === undefined ? outcome : { ...outcome, decisions: { value: decisions } },
    );
  }

  /** Makes the result from the existing outputs, and ends the task. */
  end(): void {
    this.complete(this.schedule('aggregate', 'aggregate', 'aggregate'), { by: 'leader', term: 1 });
    this.add({ kind: 'workflowCompleted' });
  }
}
