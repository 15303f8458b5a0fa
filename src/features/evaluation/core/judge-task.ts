/** The data that a scorer or a judge gets for one row. */
export interface ScorerInput {
  /** The row without `expected`. The cells of a table are texts. */
  readonly input: unknown;
  /** The result of the task. */
  readonly output: unknown;
  /** Absent if the row has none. A cell of a table is a text. */
  readonly expected?: unknown;
}

/** One row of a judge's batch. */
export interface JudgeRow {
  /** Name of the agent. */
  readonly judge: string;
  /** Number of the judged row. */
  readonly id: number;
  readonly given: ScorerInput;
}
