/** Chooses tasks, turns and batches. A task is selected if it matches every field that is present. */
export interface TaskSelection {
  /** Name of a task of the configuration. */
  readonly task?: string;
  /** Name of an agent that has run a step of the task. */
  readonly agent?: string;
  readonly tenant?: string;
  /** Name of the deployment whose workers ran the task. Needs `buildId`. */
  readonly deployment?: string;
  readonly buildId?: string;
  /** The earliest start: a duration before now, such as `'2h'`, or a time. A number is in ms since 1970. */
  readonly since?: string | number | Date;
  /** The latest start, in the same forms. */
  readonly until?: string | number | Date;
}

/** A selection after its checks. Its times are in ms since 1970, so it means the same whenever it is used. */
export interface FixedSelection extends Omit<TaskSelection, 'since' | 'until'> {
  readonly since?: number;
  readonly until?: number;
}
