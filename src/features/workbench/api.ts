/** The functions that the page calls on its server, with their requests and answers. */
import type { AccountStatus } from '../../client/budget/budgets';
import type { AgentStatus } from '../../client/crdt/replicas';
import type { BatchStatus, HalfDoneRow } from '../batch/client';
import type { BreakerStatus } from '../../client/breaker/breakers';
import type { Evaluation, ScoredRow } from '../evaluation/client/read-evaluation';
import type { ForkPreview, Forked } from '../../client/task/fork';
import type { InboxItem } from '../../client/task/inbox';
import type { KnowledgeCheck } from '../../client/crdt/knowledge-check';
import type { KnowledgeStatus } from '../../client/crdt/knowledge-status';
import type { UserKnowledgeStatus } from '../../client/crdt/user-knowledge';
import type { ShownUser } from '../../format/user-knowledge';
import type { LeaderReport } from '../../client/election/leader';
import type { TaskSummary } from '../../client/task/list-tasks';
import type { CadreStatus } from '../../client/status/cadre-status';
import type { SentMessage } from '../../client/task/send-message';
import type { StepCall } from '../../client/task/step-calls';
import type { PendingStep } from '../../client/task/task-description';
import type { TaskLineage } from '../../client/task/task-lineage';
import type { StreamedText } from '../../client/streams/task-stream';
import type { BreakerCommandKind } from '../../core/breaker/report';
import type { Budget } from '../../core/budget/budget';
import type { CostKey } from '../../core/budget/cost';
import type { ScheduleStatus } from '../../core/time/schedule';
import type { TaskSelection } from '../../core/task/selection';
import type { ListApi, ShownCost } from './list-api';
import type { MemberApi } from './member-api';
import type { Stored } from '../../core/values/stored';
import type { LoggedTaskEvent } from '../../core/event-log/projection';
import type { StoredFile } from '../../core/values/stored-file';
import type { ThreadMessage } from '../../core/thread/message';
import type { ChatApi } from './chat-api';
import type { AgentForm, StartRequest } from './start-api';
import type { Field } from '../../format/field';
import type { SaidMessage } from '../../client/task/say';
import type { PromptMessage } from '../../core/prompts/prompt-message';
import type { TimelineSpan } from '../../core/timeline/span';
import type { UndoPreview } from '../undo/core/preview';
import type { StoredFolder } from '../../core/values/stored-folder';
import type { ChangedFile } from '../workspace/storage/list-changes';
import type { UndoExtent, UndoStatus } from '../../core/saga/take-back';
import type { ThreadJob } from '../../core/thread/job';
import type { FilterName } from './task-filters';
import type { InboxApi } from './client/inbox-api';
import type { TryApi } from './try-api';
import type { TenantKnowledgeStatus } from '../../client/crdt/tenant-knowledge';

/** Each function is a POST to `/api/NAME` with its request as JSON. */
export interface PageApi extends ChatApi, InboxApi, ListApi, MemberApi, TryApi {
  team(): Promise<TeamInfo>;
  status(): Promise<CadreStatus>;
  tasks(request: TasksRequest): Promise<TaskPage>;
  /** The rows of a batch that continue as tasks. */
  rowTasks(request: TaskRequest & { readonly limit: number }): Promise<TaskPage>;
  /** Number of tasks that wait for a person, up to 100. */
  waiting(): Promise<number>;
  /** The events of a task, and what its agents do at the moment, until the task ends. */
  feed(request: FeedRequest, signal: AbortSignal): AsyncIterable<FeedItem>;
  /** Facts about a task that its log does not have. */
  task(request: TaskRequest): Promise<TaskFacts>;
  halfDoneRows(request: TaskRequest): Promise<readonly HalfDoneRow[]>;
  /** The input of a row, or of a task that was started by name. Null if it is unknown. */
  input(request: TaskRequest): Promise<StoredValue | null>;
  /** The latest scores of a batch. Null if it has none. */
  evaluation(request: TaskRequest): Promise<EvaluationSummary | null>;
  /** One page of a batch's table. */
  rows(request: RowsRequest, signal?: AbortSignal): Promise<RowPage>;
  /** The results of a batch so far, as the text of a file. */
  results(request: ResultsRequest, signal: AbortSignal): AsyncIterable<ResultsItem>;
  /** Runs the failed rows of a batch again. */
  retry(request: TaskRequest): Promise<void>;
  threads(request: ThreadsRequest): Promise<ThreadPage>;
  /** A thread with its last `limit` messages. */
  thread(request: { readonly key: string; readonly limit: number }): Promise<ThreadChat>;
  /** The calls of models and tools that a step has made. */
  calls(request: StepRequest): Promise<readonly StepCall[]>;
  /** The messages of the step's call number `index`, from 0. Empty if they were not recorded. */
  messages(request: StepRequest & { readonly index: number }): Promise<readonly PromptMessage[]>;
  timeline(request: TaskRequest): Promise<TimelineSpan>;
  /** Reads a value from the artifact store. */
  stored(request: { readonly value: Stored }): Promise<StoredValue>;
  /** The beginning of the difference between two versions of a folder. */
  folderChanges(request: FolderChangesRequest): Promise<FolderChanges>;
  /** Stores a file for the input of a task. */
  upload(request: {
    readonly name: string;
    readonly type: string;
    readonly base64: string;
  }): Promise<StoredFile>;
  start(request: StartRequest): Promise<TaskRequest>;
  send(
    request: TaskRequest & Keyed & { readonly name: string; readonly data: unknown },
  ): Promise<SentMessage>;
  say(request: StepRequest & Keyed & { readonly text: string }): Promise<SaidMessage>;
  /** `undo`: also undoes the half-done rows of a batch, and waits for that. `step`: stops only that call. */
  cancel(request: TaskRequest & { readonly undo?: boolean; readonly step?: string }): Promise<void>;
  /** Continues a task that reached its budget, or undoes the steps of a task that was terminated. */
  resume(request: TaskRequest & { readonly budget?: Budget }): Promise<TaskRequest>;
  undoPreview(request: TaskRequest): Promise<UndoPreview>;
  /** Starts the undo of a completed task or batch, and returns the task that does it. */
  undo(request: TaskRequest): Promise<TaskRequest>;
  fork(request: ForkRequest): Promise<Forked>;
  forkPreview(request: Omit<ForkRequest, 'overrides'>): Promise<ForkPreview>;
  /** Returns the other teams of the namespace that have workers. */
  teamsWithWorkers(): Promise<readonly string[]>;
  leader(): Promise<LeaderReport>;
  breakers(): Promise<readonly BreakerStatus[]>;
  operate(request: BreakerRequest): Promise<BreakerStatus>;
  /** Returns the daily budgets and those of up to `tasks` tasks. */
  budgets(request: {
    readonly tasks: number;
  }): Promise<readonly (AccountStatus & { readonly thread?: ThreadName })[]>;
  cost(request: { readonly by: CostKey }): Promise<ShownCost>;
  schedules(): Promise<readonly (ScheduleStatus & { readonly warning: string | undefined })[]>;
  pauseSchedule(request: { readonly task: string; readonly paused: boolean }): Promise<ScheduleStatus>;
  agents(): Promise<readonly AgentStatus[]>;
  knowledge(): Promise<KnowledgeReport>;
  tenantKnowledge(request: { readonly tenant: string }): Promise<TenantKnowledgeStatus>;
  userKnowledge(request: UserRequest): Promise<UserKnowledgeReport>;
}

/** Facts that stay the same while the server runs. */
export interface TeamInfo {
  readonly cadre: string;
  /** The Temporal server, for commands that the reader copies. */
  readonly server?: { readonly address: string; readonly namespace: string };
  readonly version: string;
  /** Name of the person who runs the server. Answers are signed with it unless the page says otherwise. */
  readonly user: string;
  readonly agentForms: readonly AgentForm[];
  readonly forms: readonly TaskForm[];
  /** The agents of the configuration. */
  readonly agents: readonly { readonly name: string; readonly description: string }[];
  /** The names of tools, by the names of their steps' agents. */
  readonly toolNames: Readonly<Record<string, string>>;
  /** The fields of the context by which model agents keep memories. */
  readonly memoryFields: readonly string[];
  /** True if the team can plan for a goal in words. */
  readonly plans: boolean;
}

/** A task of the configuration that the page can start. */
export interface TaskForm {
  readonly name: string;
  readonly description: string;
  /** Type of its workflow, if it is written as workflow code. */
  readonly workflow?: string;
  /** JSON schema of its input. Null if the schema's library has none. */
  readonly input: Readonly<Record<string, unknown>> | null;
}

export interface TasksRequest {
  /** Words that the goal, the input, the id or the error must contain. */
  readonly search?: string;
  /** Default `all`. */
  readonly show?: FilterName;
  readonly selection?: TaskSelection;
  readonly limit: number;
  /** True: continues the search of the last request with this selection, if the server still has it. */
  readonly continues?: boolean;
  /** True: the page polls a search that has ended. A slow search is then not repeated each time. */
  readonly refreshes?: boolean;
}

export interface TaskPage {
  readonly tasks: readonly TaskSummary[];
  /** True if a higher `limit` may return more tasks. */
  readonly more: boolean;
  /** Present if the search has stopped early, after this number of workflows. Older tasks may match too. */
  readonly searched?: { readonly workflows: number; readonly canContinue: boolean };
  /** Start of the search, in ms since 1970. Present if that is so long ago that tasks may have changed. */
  readonly readAt?: number;
}

/** A request that starts or decides something. */
export interface Keyed {
  /** A random text. Equal requests with the same key have one effect. */
  readonly idempotencyKey?: string;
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
  /** Link to the workflow in Temporal's Web UI, if there is a workflow and the address is known. */
  readonly webUi?: string;
  /** The task with its forks and the tasks that resumed it. */
  readonly family: TaskLineage;
  /** Present if the undo of the task or batch was requested. */
  readonly undo?: { readonly id: string; readonly status: UndoStatus };
  /** Present if that undo has ended. */
  readonly undone?: UndoExtent;
  /** Present for a batch. A batch has no log. */
  readonly batch?: BatchStatus & { readonly task: string };
  /** Present for a turn of a thread, and for its forks. */
  readonly thread?: ThreadName;
  /** True for the row of a batch. It has a log, but it is not a workflow that can be cancelled or forked. */
  readonly row?: true;
}

export interface RowsRequest extends TaskRequest {
  /** Position of the first row that may be returned. Default 1. */
  readonly from?: number;
  /** `open`: rows that have not ended. `missed`: rows with a score below 1. Default `all`. */
  readonly shown?: 'all' | 'completed' | 'failed' | 'open' | 'missed';
  /** Words that the input, the result, the error, the expected value or the score's reason must contain. */
  readonly search?: string;
}

export interface RowPage {
  readonly rows: readonly TableRow[];
  /** The `from` of the next page. Absent on the last page. */
  readonly next?: number;
}

/** A row of a batch, with shortened values. */
export interface TableRow {
  /** Position in the rows that were given last, from 1. */
  readonly row: number;
  /** The number in the id `BATCH.row-NUMBER`. */
  readonly number: number;
  readonly outdated?: true;
  /** `task`: the row continues as a task. `open`: it runs or has not started. */
  readonly state: 'completed' | 'failed' | 'task' | 'open';
  /** Present if the undo of the completed row has begun. */
  readonly undo?: UndoStatus;
  readonly input: readonly Field[];
  readonly output: readonly Field[];
  /** Number of the row's warnings. Absent if there are none. */
  readonly warnings?: number;
  /** Empty unless the row has failed. */
  readonly error: string;
  readonly microUsd: number;
  /** Number of calls whose cost is an estimate. Absent if there are none. */
  readonly unseen?: number;
  /** Present in an evaluation, unless the row has completed in a retry since it was scored. */
  readonly scored?: Pick<ScoredRow, 'kind' | 'score'> & {
    readonly expected: string;
    readonly reason: string;
  };
}

export interface EvaluationSummary extends Omit<Evaluation, 'rows'> {
  /** Number of rows with a score below 1. */
  readonly missed: number;
}

export type ResultsFormat = 'csv' | 'jsonl';

export interface ResultsRequest extends TaskRequest {
  readonly format: ResultsFormat;
}

export type ResultsItem =
  | { readonly kind: 'piece'; readonly text: string }
  | Extract<FeedItem, { readonly kind: 'ended' | 'failed' }>;

export interface ThreadsRequest {
  /** Finds only the thread with this id. An empty text is no filter, also in the next two fields. */
  readonly id?: string;
  readonly tenant?: string;
  readonly owner?: string;
  readonly limit: number;
}

export interface ThreadName {
  readonly id: string;
  /** Hash of the id, for addresses. */
  readonly key: string;
}

export interface ThreadSummary extends ThreadName {
  readonly title?: string;
  readonly owner?: string;
  /** Only a thread from 0.7.0 or earlier can have several. */
  readonly tenants: readonly string[];
  /** Beginning of the first message. */
  readonly first: string;
  /** State of the first unfinished turn, or of the last turn if all have ended. `waiting`: for a person. */
  readonly state: 'queued' | 'running' | 'waiting' | 'answered' | 'failed' | 'stopped';
  /** Number of ended turns. */
  readonly turns: number;
  /** Beginning of the user's message in that turn. */
  readonly last: string;
  readonly microUsd: number;
  /** Number of calls whose cost is an estimate. Absent if there are none. */
  readonly unseen?: number;
  /** Time of the last activity, in ms since 1970. Present only in the list of recent threads. */
  readonly at?: number;
}

export interface ThreadPage {
  readonly threads: readonly ThreadSummary[];
  readonly more: boolean;
  /** Present if the search has stopped early, after this number of turns. A higher `limit` reads further ones. */
  readonly searched?: number;
}

export interface ThreadChat extends ThreadSummary {
  readonly messages: readonly ThreadMessage[];
  readonly jobs: readonly ThreadJob[];
  /** The open questions of the running turn and of the jobs. */
  readonly questions: readonly InboxItem[];
  /** Ids of the unfinished turns, the running one first. */
  readonly open: readonly string[];
  /** True if there are earlier messages. */
  readonly more: boolean;
}

export interface StoredValue {
  readonly value: unknown;
  /** Present if the value is too large for the page. `value` is then its beginning as text. */
  readonly bytes?: number;
}

export interface FolderChangesRequest {
  readonly version: StoredFolder;
  /** Default: the first version, from which `version` descends. */
  readonly base?: StoredFolder;
}

export interface FolderChanges {
  readonly files: readonly ShownChange[];
  /** Number of changes, including those that `files` leaves out. */
  readonly total: number;
}

/** A change whose path is quoted if it has special characters. */
export interface ShownChange extends ChangedFile {
  /** The kind before the change, if that differs. */
  readonly was?: ChangedFile['kind'];
  /** The lines of a unified diff. */
  readonly lines?: readonly string[];
  /** The reason if `lines` is absent or shortened. */
  readonly omitted?: 'binary' | 'size';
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

export type UserRequest = Pick<ShownUser, 'field' | 'id' | 'tenant'>;

export interface UserKnowledgeReport extends UserKnowledgeStatus {
  readonly user: ShownUser;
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
