/**
 * Settings of a task in workflow code. They are an extra last argument of the workflow, so that they cannot
 * clash with fields of its input. The worker's interceptor removes that argument before the code runs.
 */
import { isRecord } from '../values/json';
import type { Resume } from './resume-input';
import type { TaskInput } from './input';
import type { DatePaths } from './input-dates';
import type { TaskState } from '../event-log/state';

export interface WorkflowSettings
  extends Partial<
    Pick<
      TaskInput,
      'goal' | 'docs' | 'budget' | 'parent' | 'context' | 'tenant' | 'lock' | 'timeLimit' | 'unwinding'
    >
  > {
  /** Present if the schema of the workflow's task has not parsed the input yet. */
  readonly unparsed?: true;
  /** Places of the Dates in the parsed input, which arrive as texts. */
  readonly dates?: DatePaths;
  /** Root and start (ms since 1970) of the task's first run. Later runs use its account and its time limit. */
  readonly firstRun?: { readonly root: string; readonly at: number };
  /** State from which the task continues with a larger budget. */
  readonly resume?: Resume<TaskState>;
  /** Signals that arrived before the workflow of the task was known. */
  readonly signals?: readonly EarlySignal[];
}

export interface EarlySignal {
  readonly name: string;
  readonly args: readonly unknown[];
}

/** Argument of the local activity that finds a task, by its name or by the type of its workflow. */
export type ResolveTaskRequest = { readonly input: unknown } & (
  | { readonly task: string }
  | { readonly workflow: string }
);

/** The workflow of a task and its parsed input. */
export interface ResolvedTask {
  readonly workflow: string;
  readonly input: unknown;
  /** Absent if the input has no Date. */
  readonly dates?: DatePaths;
}

const FIELD = '$cadre';

/** Appends `settings` to the arguments of a workflow, unless they are empty. */
export function withSettings(args: readonly unknown[], settings: WorkflowSettings): unknown[] {
  return Object.keys(settings).length === 0 ? [...args] : [...args, { [FIELD]: settings }];
}

/** Separates the arguments of a workflow's code from the settings. */
export function splitSettings(all: readonly unknown[]): { args: unknown[]; settings?: WorkflowSettings } {
  const last = all.at(-1);
  const settings = isRecord(last) ? last[FIELD] : undefined;
  return isRecord(settings) ? { args: all.slice(0, -1), settings } : { args: [...all] };
}
