import type { AgentStep } from 'cadre';

/** A step of a scenario. It starts after the step before it. */
export interface JobStep extends Pick<AgentStep, 'id' | 'agent' | 'kind' | 'approval'> {
  /** Present in a `map`, which runs one row at a time: the steps of each row. `agent` then reads the outcomes. */
  readonly rows?: readonly (readonly JobStep[])[];
}

/** The output of a mapped row, or the type of its failure. */
export type RowOutcome = { readonly result: unknown } | { readonly failed: string };

/** The input of every task of the team. Each path turns it into its own kind of steps. */
export interface Job {
  /** Id of the cell, under which the service logs the requests. */
  readonly cell: string;
  readonly steps: readonly JobStep[];
  /** The key of a task with `queue`. */
  readonly key?: string;
}

/** The input of every agent of the team. */
export interface StepInput {
  readonly cell: string;
  readonly id: string;
  /** Output of the step before, or null in the first step. */
  readonly previous: unknown;
}
