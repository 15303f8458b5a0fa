import type { Amount, Budget, CadreConfig } from '../../../src';
import type { CadreClient } from '../../../src/assembly/cadre-client';
import type { Resolution } from '../../../src/core/saga/compensation-stack';
import type { UndoResult } from '../../../src/core/saga/take-back';
import type { TemporaryFolder } from '../../support/temporary-folder';
import type { HostKind } from '../stage/hosts';
import type { Service } from '../stage/service';
import type { JobStep } from '../team/job';
import type { TaskScope } from '../../../src/core/task/task-scope';

/** A column of the table: one way to run steps. */
export interface Path {
  readonly title: string;
  readonly host: HostKind;
  /** Names of the rows that CI runs on this path. On threads, it also runs each row that `run` lacks. */
  readonly inCi: 'all' | readonly string[];
  /** Prepares the path for one cell. */
  readonly open: (context: PathContext) => Start;
}

export interface PathContext {
  readonly cell: string;
  readonly client: CadreClient;
  readonly service: Service;
  readonly folder: TemporaryFolder;
  /** Changes to the team's configuration. The host already has them. */
  readonly config: CadreConfig | undefined;
  /** Start of the ids that the task gives to the steps of the scenario. Default: none. */
  readonly prefix?: string;
  /** Aborts when the cell has ended. */
  readonly signal: AbortSignal;
}

/** Starts steps that run one after another. Give it two or more: `row-task` becomes a task at the second. */
export type Start = (steps: readonly JobStep[], options?: RunOptions) => Promise<Run>;

export interface RunOptions extends TaskScope {
  readonly budget?: Budget;
  /** The key in the queue. Only the path `queued` has it. Default: a new key. */
  readonly key?: string;
  /** A person's answers to approvals and questions, by step. The service logs each as `STEP answered`. */
  readonly answers?: Readonly<Record<string, string>>;
}

export type Outcome =
  /** The output of the last step. */
  | { readonly result: unknown }
  /** The type of the failure of a step. */
  | { readonly failed: string }
  /** The reason why the whole task or batch stopped. */
  | { readonly stopped: 'BudgetReached' | 'Cancelled' };

/** Steps that were started on any path. */
export interface Run {
  outcome(): Promise<Outcome>;
  /** Returns the cost that Cadre reports. */
  cost(): Promise<Amount>;
  /** Cancels the steps, and has them undone. */
  cancel(): Promise<void>;
  /** Resolves when a person must decide about the failure of `step` or of its compensation. */
  parked(step: string): Promise<void>;
  resolve(step: string, how: Resolution): Promise<void>;
  /** Continues with a larger budget. */
  resume(budget: Budget): Promise<Run>;
  /** Requests the undo of the completed steps. */
  undo(): Promise<UndoRun>;
  /** Resolves when the task waits in its queue. Batches and `callTask` lack it. */
  queued?(): Promise<void>;
  /** Replaces the turn's message with other steps. Only the path `thread` has it. */
  edit?(steps: readonly JobStep[], options: { readonly undo: boolean }): Promise<Run>;
}

/** The undo of completed steps. */
export interface UndoRun extends Pick<Run, 'parked' | 'resolve' | 'queued'> {
  result(): Promise<UndoResult>;
}
