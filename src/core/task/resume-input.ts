/**
 * The input of an execution that continues from an earlier state: a continue-as-new, a resume of a terminated
 * execution, or a fork. At most 1 MiB of JSON.
 */
export interface Resume<State> {
  readonly snapshot: State;
  readonly origin: ResumeOrigin;
  /** Values that a fork has changed, by path. The snapshot already contains them. */
  readonly overrides: Readonly<Record<string, unknown>>;
}

/** The execution that a resumed one continues. */
export type ResumeOrigin = {
  readonly workflowId: string;
  readonly runId: string;
} /** `startedAt`: the start of a task's first run, in ms since 1970. Absent in histories of earlier releases. */ & (
  | { readonly kind: 'continuedAsNew'; readonly startedAt?: number }
  /**
   * The execution was ended from outside at `at` (ms since 1970) and could run no more code. The undo of a completed
   * task has this origin too, with `takenBack` in its snapshot, so that workers of all versions undo its steps.
   */
  | { readonly kind: 'terminated'; readonly at: number }
  /** The execution reached its budget at `at` (ms since 1970) and continues with a larger one. */
  | { readonly kind: 'raised'; readonly at: number }
  /**
   * The fork shares the log of the other execution up to event `number`. The other execution is not affected.
   */
  | { readonly kind: 'forked'; readonly number: number }
);
