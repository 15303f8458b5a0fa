/** Types of a task for clients that do not load its code. */

/** A task that `defineTask` returns. */
export interface TypedTask {
  readonly name: string;
  /** Never present at run time. It only carries the types. */
  readonly types?: { readonly input: unknown; readonly result: unknown } | undefined;
}

/** The type of the task's input. */
export type InputOfTask<Task extends TypedTask> = NonNullable<Task['types']>['input'];

/** The type of the task's result. */
export type ResultOfTask<Task extends TypedTask> = NonNullable<Task['types']>['result'];
