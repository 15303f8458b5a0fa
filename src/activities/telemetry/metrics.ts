/** Cadre's metrics. They use the meter of Temporal's runtime, so they are exported together with Temporal's. */
import type { MetricCounter, MetricGauge, MetricHistogram, MetricMeter } from '@temporalio/common';
import type { ModelUsage } from '../../core/budget/usage';

/** `waiting`: the work continues later and the attempt does not count, for example after a question. */
export type WorkOutcome = 'completed' | 'failed' | 'cancelled' | 'waiting';

/** Maximum number of values of a label whose values can be chosen at run time. */
export const LABEL_VALUES_MAXIMUM = 100;
const LABEL_LENGTH_MAXIMUM = 200;

export const STEP_DURATION = 'cadre_step_duration_seconds';
export const MODEL_DURATION = 'cadre_model_call_duration_seconds';

export class Metrics {
  private readonly tasks: MetricCounter;
  private readonly steps: MetricCounter;
  private readonly stepDuration: MetricHistogram;
  private readonly modelCalls: MetricCounter;
  private readonly modelDuration: MetricHistogram;
  private readonly tokens: MetricCounter;
  private readonly cost: MetricCounter;
  private readonly toolCalls: MetricCounter;
  private readonly breakers: MetricGauge;
  private readonly compensations: MetricCounter;
  private readonly stores: MetricCounter;
  private readonly values = new Map<string, Set<string>>();

  constructor(readonly meter: MetricMeter) {
    const counter = (name: string, help: string): MetricCounter => meter.createCounter(name, '', help);
    this.tasks = counter('cadre_tasks_total', 'Tasks, batches and batch rows that have ended');
    this.steps = counter('cadre_step_attempts_total', 'Attempts of steps, compensations and decisions');
    this.stepDuration = meter.createHistogram(STEP_DURATION, 'float', '', 'Duration of attempts');
    this.modelCalls = counter('cadre_model_calls_total', 'Calls of models, without replayed ones');
    this.modelDuration = meter.createHistogram(MODEL_DURATION, 'float', '', 'Duration of calls of models');
    this.tokens = counter('cadre_model_tokens_total', 'Tokens of answered calls');
    this.cost = counter(
      'cadre_model_cost_microusd_total',
      'Cost of answered calls in millionths of a dollar',
    );
    this.toolCalls = counter('cadre_tool_calls_total', 'Calls of tools, without replayed ones');
    this.breakers = meter.createGauge('cadre_breaker_open', 'int', '', '1 if the breaker is not closed');
    this.compensations = counter('cadre_compensations_failed_total', 'Compensations without attempts left');
    this.stores = counter(
      'cadre_store_failures_total',
      'Requests to a store that failed, and that work waits for',
    );
  }

  /** Starts rare counters at 0, because Prometheus sees no increase in the first sample of a series. */
  expect(agents: readonly string[]): void {
    for (const agent of agents) this.compensations.add(0, { agent });
    for (const outcome of ['completed', 'failed']) this.tasks.add(0, { kind: 'task', outcome });
  }

  taskEnded(kind: 'task' | 'batch' | 'row', outcome: WorkOutcome): void {
    this.tasks.add(1, { kind, outcome });
  }

  attemptEnded(agent: string, kind: string, outcome: WorkOutcome, seconds: number): void {
    this.steps.add(1, { agent, kind, outcome });
    this.stepDuration.record(seconds, { agent, kind });
  }

  modelCalled(name: string, outcome: WorkOutcome, seconds: number): void {
    const model = this.bounded('model', name);
    this.modelCalls.add(1, { model, outcome });
    if (outcome === 'completed') this.modelDuration.record(seconds, { model });
  }

  used(agent: string, usage: ModelUsage): void {
    const labels = { agent, model: this.bounded('model', usage.model) };
    this.tokens.add(Math.max(0, usage.inputTokens - usage.cachedTokens), { ...labels, type: 'input' });
    this.tokens.add(usage.cachedTokens, { ...labels, type: 'cached' });
    this.tokens.add(usage.outputTokens, { ...labels, type: 'output' });
    this.cost.add(usage.microUsd, labels);
  }

  toolCalled(name: string, outcome: WorkOutcome): void {
    this.toolCalls.add(1, { tool: this.bounded('tool', name), outcome });
  }

  breakerSeen(key: string, isOpen: boolean): void {
    this.breakers.set(Number(isOpen), { breaker: this.bounded('breaker', key) });
  }

  compensationFailed(agent: string): void {
    this.compensations.add(1, { agent });
  }

  storeFailed(store: string): void {
    this.stores.add(1, { store });
  }

  /** Returns `value`, or `other` if the label already has its maximum number of values. */
  private bounded(label: string, value: string): string {
    const known = this.values.getOrInsertComputed(label, () => new Set());
    if (known.size < LABEL_VALUES_MAXIMUM && value.length <= LABEL_LENGTH_MAXIMUM) known.add(value);
    return known.has(value) ? value : 'other';
  }
}
