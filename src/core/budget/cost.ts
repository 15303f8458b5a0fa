/** Costs of model calls by agent, model, task, day or tenant, and the memo that stores them when a task ends. */
import { isRecord } from '../values/json';
import { type UsageRow, usageRows } from '../task/usage';
import type { TaskState } from '../event-log/state';
import { type ModelUsage, addUsage, readUsage } from './usage';

/** Usage by agent name, with one row per model. */
export type UsageByAgent = ReadonlyMap<string, readonly ModelUsage[]>;

/** Fields by which costs can be grouped. */
export const COST_KEYS = ['agent', 'model', 'task', 'day', 'tenant'] as const;
export type CostKey = (typeof COST_KEYS)[number];

/** The key of tasks without a tenant. It is not a valid name of a tenant. */
export const NO_TENANT = '(none)';

/** The cost of a group of calls. `key` names the group, such as an agent. */
export interface Cost extends Omit<ModelUsage, 'model'> {
  readonly key: string;
}

/** The usage of one task. */
export interface TaskUsage {
  /** The id of the task. */
  readonly task: string;
  /** The day in UTC, such as `2026-11-22`. */
  readonly day: string;
  readonly tenant?: string | undefined;
  readonly usage: UsageByAgent;
}

export function usageByAgent(state: Pick<TaskState, 'usage'>): UsageByAgent {
  const byAgent = new Map<string, readonly ModelUsage[]>();
  for (const { agent, usage } of usageRows(state)) {
    byAgent.set(agent, addUsage(byAgent.get(agent) ?? [], usage));
  }
  return byAgent;
}

/** Returns the usage memo of an ended task, or undefined if it made no calls. */
export function usageMemo(
  state: Pick<TaskState, 'usage'>,
): Record<string, readonly ModelUsage[]> | undefined {
  return state.usage === undefined ? undefined : Object.fromEntries(usageByAgent(state));
}

/** Reads a {@link usageMemo}. Returns undefined if `value` is invalid. */
export function readUsageMemo(value: unknown): UsageByAgent | undefined {
  if (!isRecord(value)) return undefined;
  const byAgent = new Map<string, readonly ModelUsage[]>();
  for (const [agent, rows] of Object.entries(value)) {
    const usage = readUsage(rows);
    if (usage === undefined) return undefined;
    byAgent.set(agent, usage);
  }
  return byAgent;
}

/** Returns `usage` without the usage in `before`. A resumed task starts with the usage of the earlier one. */
export function subtractUsage(usage: UsageByAgent, before: UsageByAgent): UsageByAgent {
  const beyond = new Map<string, readonly ModelUsage[]>();
  for (const [agent, rows] of usage) {
    const earlier = before.get(agent) ?? [];
    const left = rows.flatMap((row) => {
      const less = subtracted(
        row,
        earlier.find(({ model }) => model === row.model),
      );
      return less.calls === 0 ? [] : [less];
    });
    if (left.length > 0) beyond.set(agent, left);
  }
  return beyond;
}

/** Returns the costs grouped by `key`, sorted by group. */
export function addCosts(tasks: readonly TaskUsage[], key: CostKey): Cost[] {
  const rows = tasks.flatMap(({ task, day, tenant = NO_TENANT, usage }) =>
    [...usage].flatMap(([agent, models]) =>
      models.map((row) => ({ ...row, model: { agent, task, day, tenant, model: row.model }[key] })),
    ),
  );
  return costsOf(rows);
}

/** Returns the costs of a task grouped by the result of `key`, sorted by group. */
export function addRows(rows: readonly UsageRow[], key: (row: UsageRow, model: string) => string): Cost[] {
  return costsOf(
    rows.flatMap((row) => row.usage.map((usage) => ({ ...usage, model: key(row, usage.model) }))),
  );
}

/** Returns the sum of all costs. */
export function totalCost(costs: readonly Cost[]): Cost {
  const [total] = costsOf(costs.map(({ key: _key, ...cost }) => ({ ...cost, model: 'total' })));
  return total ?? NO_COST;
}

const NO_COST: Cost = {
  key: 'total',
  tokens: 0,
  microUsd: 0,
  calls: 0,
  inputTokens: 0,
  cachedTokens: 0,
  outputTokens: 0,
  unseen: 0,
};

/** Adds up the rows with the same `model` field, which contains the name of the group. */
export function costsOf(rows: readonly ModelUsage[]): Cost[] {
  return addUsage(rows).map(({ model: key, ...cost }) => ({ key, ...cost }));
}

function subtracted(row: ModelUsage, before: ModelUsage | undefined): ModelUsage {
  if (before === undefined) return row;
  const less = (field: NumberField): number => Math.max(0, row[field] - before[field]);
  return {
    ...row,
    tokens: less('tokens'),
    microUsd: less('microUsd'),
    calls: less('calls'),
    inputTokens: less('inputTokens'),
    cachedTokens: less('cachedTokens'),
    outputTokens: less('outputTokens'),
    unseen: less('unseen'),
  };
}

type NumberField = Exclude<keyof ModelUsage, 'model' | 'unpriced'>;
