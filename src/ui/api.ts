/** The functions that the page calls on its server, with their requests and answers. */
import type { AccountStatus } from '../client/budgets';
import type { AgentStatus } from '../client/agents';
import type { BatchStatus, FailedRow, HalfDoneRow } from '../client/batch';
import type { BreakerStatus } from '../client/breakers';
import type { CadreCost } from '../client/cadre-cost';
import type { ForkPreview, Forked } from '../client/fork';
import type { InboxItem } from '../client/inbox';
import type { KnowledgeCheck } from '../client/knowledge-check';
import type { KnowledgeStatus } from '../client/knowledge-status';
import type { LeaderReport } from '../client/leader';
import type { TaskSummary } from '../client/list-tasks';
import type { CadreStatus } from '../client/status/cadre-status';
import type { SentMessage } from '../client/send-message';
import type { StepCall } from '../client/step-calls';
import type { StepQuestion } from '../client/step-question';
import type { PendingStep } from '../client/task-description';
import type { TaskLineage } from '../client/task-lineage';
import type { StreamedText } from '../client/task-stream';
import type { BreakerCommandKind } from '../core/breaker/report';
import type { Budget } from '../core/budget/budget';
import type { CostKey } from '../core/cost';
import type { ScheduleStatus } from '../core/schedule';
import type { Stored } from '../core/stored';
import type { LoggedTaskEvent } from '../core/task/projection';
import type { Resolution } from '../core/task/compensation-stack';
import type { StoredFile } from '../core/files/stored-file';
import type { SaidMessage } from '../client/steering/say';

/** Each function is a POST to `/api/NAME` with its request as JSON. */
export interface PageApi {
  team(): Promise<TeamInfo>;
  status(): Promise<CadreStatus>;
  tasks(request: TasksRequest): Promise<TaskPage>;
  /** Number of tasks that wait for a person, up to 100. */
  waiting(): Promise<number>;
  inbox(): Promise<readonly InboxItem[]>;
  /** The events of a task, and what its agents do at the moment, until the task ends. */
  feed(request: FeedRequest, signal: AbortSignal): AsyncIterable<FeedItem>;
  /** Facts about a task that its log does not have. */
  task(request: TaskRequest): Promise<TaskFacts>;
  halfDoneRows(request: TaskRequest): Promise<readonly HalfDoneRow[]>;
  /** The first failed rows of a batch. */
  failedRows(request: TaskRequest): Promise<readonly FailedRow[]>;
  /** The calls of models and tools that a step has made. */
  calls(request: StepRequest): Promise<readonly StepCall[]>;
  question(request: StepRequest): Promise<StepQuestion>;
  /** Reads a value from the artifact store. */
  stored(request: { readonly value: Stored }): Promise<StoredValue>;
  /** Stores a file for the input of a task. */
  upload(request: {
    readonly name: string;
    readonly type: string;
    readonly base64: string;
  }): Promise<StoredFile>;
  start(request: StartRequest): Promise<TaskRequest>;
  answer(request: AnswerRequest): Promise<void>;
  send(request: TaskRequest & { readonly name: string; readonly data: unknown }): Promise<SentMessage>;
  say(request: StepRequest & { readonly text: string }): Promise<SaidMessage>;
  resolve(request: StepRequest & { readonly how: Resolution; readonly note: string }): Promise<void>;
  /** `undo`: also undoes the half-done rows of a batch, and waits for that. */
  cancel(request: TaskRequest & { readonly undo?: boolean }): Promise<void>;
  /** Continues a task that reached its budget, or undoes the steps of a task that was terminated. */
  resume(request: TaskRequest & { readonly budget?: Budget }): Promise<TaskRequest>;
  fork(request: ForkRequest): Promise<Forked>;
  forkPreview(request: Omit<ForkRequest, 'overrides'>): Promise<ForkPreview>;
  leader(): Promise<LeaderReport>;
  breakers(): Promise<readonly BreakerStatus[]>;
  operate(request: BreakerRequest): Promise<BreakerStatus>;
  /** Returns the daily budgets and those of up to `tasks` tasks. */
  budgets(request: { readonly tasks: number }): Promise<readonly AccountStatus[]>;
  cost(request: { readonly by: CostKey }): Promise<CadreCost<CostKey>>;
  schedules(): Promise<readonly ScheduleStatus[]>;
  pauseSchedule(request: { readonly task: string; readonly paused: boolean }): Promise<ScheduleStatus>;
  agents(): Promise<readonly AgentStatus[]>;
  knowledge(): Promise<KnowledgeReport>;
}

/** Facts that stay the same while the server runs. */
export interface TeamInfo {
  readonly cadre: string;
  readonly version: string;
  /** Name of the person who runs the server. Answers are signed with it unless the page says otherwise. */
  readonly user: string;
  readonly forms: readonly TaskForm[];
  /** True if the team can plan for a goal in words. */
  readonly plans: boolean;
}

/** A task of the configuration that the page can start. */
export interface TaskForm {
  readonly name: string;
  readonly description: string;
  /** JSON schema of its input. Null if the schema's library has none. */
  readonly input: Readonly<Record<string, unknown>> | null;
}

export interface TasksRequest {
  /** Words that the goal or the id must contain. */
  readonly search?: string;
  readonly limit: number;
}

export interface TaskPage {
  readonly tasks: readonly TaskSummary[];
  /** True if there are more tasks than `limit`. */
  readonly more: boolean;
}

export interface TaskRequest {
  /** The task's id. */
  readonly id: string;
}

export interface StepRequest extends TaskRequest {
  readonly step: string;
}

export interface FeedRequest extends TaskRequest {
  /** Number of the last event that the page has. */
  readonly after: number;
}

export type FeedItem =
  | { readonly kind: 'events'; readonly events: readonly LoggedTaskEvent[] }
  | { readonly kind: 'text'; readonly text: StreamedText }
  | { readonly kind: 'pending'; readonly pending: readonly PendingStep[] }
  /** The task has ended, and there are no more events. */
  | { readonly kind: 'ended' }
  | { readonly kind: 'failed'; readonly failure: PageFailure };

export interface TaskFacts {
  /** Link to the workflow in Temporal's Web UI, if its address is known. */
  readonly webUi?: string;
  /** The task with its forks and the tasks that resumed it. */
  readonly family: TaskLineage;
  /** Present for a batch. A batch has no log. */
  readonly batch?: BatchStatus;
  /** True for the row of a batch. It has a log, but it is not a workflow that can be cancelled or forked. */
  readonly row?: true;
}

export interface StoredValue {
  readonly value: unknown;
  /** Present if the value is too large for the page. `value` is then its beginning as text. */
  readonly bytes?: number;
}

export interface StartRequest {
  /** Name of a task of the configuration. Absent: the team plans for the goal. */
  readonly task?: string;
  readonly goal?: string;
  /** Folder of documents for the goal, as a path on the workers. */
  readonly docs?: string;
  readonly input?: unknown;
  readonly budget?: Budget;
}

export interface AnswerRequest extends StepRequest {
  readonly answer: string;
  /** Hash of the question that the person saw. */
  readonly hash: string;
  readonly note: string;
  readonly by: string;
}

export interface ForkRequest extends TaskRequest {
  /** Number of the last event to keep. */
  readonly number: number;
  readonly overrides: Readonly<Record<string, unknown>>;
}

export interface BreakerRequest {
  readonly key: string;
  readonly how: BreakerCommandKind;
  readonly note: string;
}

export interface KnowledgeReport {
  readonly knowledge: KnowledgeStatus | null;
  readonly check: KnowledgeCheck;
}

/** An error as the page shows it. */
export interface PageFailure {
  readonly type: string;
  readonly message: string;
  /** Advice on how to fix it. */
  readonly fix?: string;
  /** Problems of single fields of an input. */
  readonly fields?: readonly { readonly field: string; readonly message: string }[];
}
