/** `cadre/client`: start and watch tasks. */
import './check-sdk';
export {
  CadreClient,
  type CadreClientOptions,
  type StartOptions,
  type StartWorkflowOptions,
} from '../assembly/cadre-client';
export type { TaskSummary } from './task/list-tasks';
export type { TaskSelection } from '../core/task/selection';
export {
  BatchHandle,
  type BatchOptions,
  type BatchStatus,
  type FailedRow,
  type HalfDoneRow,
  type RowResult,
  type UndoReport,
} from '../features/batch/client';
export type { ChangedRow, Comparison } from '../features/evaluation/client/compare-evaluations';
export type { EvaluationResult } from '../features/evaluation/client/evaluate';
export type {
  EvaluationOptions,
  ScoreFunction,
  Scorer,
  Verdict,
} from '../features/evaluation/client/evaluation-options';
export type { Evaluation, ScoredRow } from '../features/evaluation/client/read-evaluation';
export type { ScorerInput } from '../features/evaluation/core/judge-task';
export type { Rehearsal, RehearsalOptions } from '../features/rehearsal/client/rehearsal';
export type { BatchTotals } from '../core/task/rows';
export {
  type ConnectionFlags,
  type ResolvedConnection,
  connect,
  resolveConnection,
} from './connection/connection';
export type { AgentStatus, ReplicaStatus } from './crdt/replicas';
export type { KnowledgeCheck } from './crdt/knowledge-check';
export type { CrdtStatus, EntryStatus, KnowledgeStatus, Written } from './crdt/knowledge-status';
export type { KnowledgeMigration, MigrateOptions } from './crdt/migrate-knowledge';
export type { TenantKnowledge, TenantKnowledgeStatus } from './crdt/tenant-knowledge';
export type { UserKnowledge, UserKnowledgeStatus } from './crdt/user-knowledge';
export type { Exchange } from './crdt/shared-knowledge';
export type { DatedDecision } from '../core/crdt/replicas/replica-state';
export type { BreakerStatus } from './breaker/breakers';
export type { BreakerPhase, BreakerReason, BreakerState } from '../core/breaker/breaker';
export type { BreakerCommandKind } from '../core/breaker/report';
export type { BreakerSettings } from '../core/breaker/settings';
export type { Schedule, ScheduleChange, ScheduleStatus } from '../core/time/schedule';
export type { AccountStatus, AccountTask } from './budget/budgets';
export type { AccountRow } from '../core/budget/format';
export type { TaskContext } from '../core/task/task-scope';
export type { Budget, ParentTask } from '../core/budget/budget';
export type { CadreCost, CostOptions } from './budget/cadre-cost';
export type { CostChain, StepCost, TaskCost } from './task/task-cost';
export type { Cost, CostKey } from '../core/budget/cost';
export type { ModelUsage } from '../core/budget/usage';
export type { Candidacy, LeaderReport } from './election/leader';
export type { AgentAt, BreakerAt, FleetCut, FleetReach, TaskAt, UnreadAt } from './deployment/fleet';
export type { CutSignals, SignalCount } from '../core/event-log/fleet';
export type { AgentsStatus, CadreStatus, OpenBreakerStatus, StatusOptions } from './status/cadre-status';
export type { Attention, OpenStatus, OpenTask } from './status/open-tasks';
export type { Part } from './status/part';
export type { QueueUse, WorkerStatus, WorkersStatus } from './status/worker-status';
export type { LockHolder, LockState } from '../core/saga/lock';
export { readSagaFile } from './saga/saga-file';
export type { SagaFileProblem } from './saga/saga-text';
export type { SagaInput, SagaStep } from '../core/saga/saga-input';
export type { SweepReport, SweptExecution } from './task/resume';
export type { Announcement, PastTerm, TermEnd } from '../core/election/election';
export type { Ballot, CastBallot, Quorum, Tally, Vote, VoteOutcome } from '../core/task/vote';
export type { CallsOptions, StepCall } from './task/step-calls';
export type { PromptMessage, PromptPart } from '../core/prompts/prompt-message';
export type { TimelineSpan } from '../core/timeline/span';
export type { AgentQuestion, ApprovalQuestion, StepQuestion } from './task/step-question';
export type { ChangedCall } from '../core/delegation/changed-call';
export type { PendingStep, TaskDescription } from './task/task-description';
export { TaskFailedError } from './task/task-failed-error';
export type { SendOptions, SentMessage } from './task/send-message';
export { type AnswerOptions, TaskHandle } from '../assembly/task-handle';
export type { InboxItem } from './task/inbox';
export type { QuestionCard } from '../core/cards/card';
export type { TaskFiles } from '../features/workspace/client/task-files';
export { localFolder } from '../storage/folder/store-folder';
export { type ArtifactStore, FileArtifactStore } from '../storage/artifact-store';
export { openArtifacts } from '../storage/open-artifacts';
export {
  S3ArtifactStore,
  type S3ArtifactStoreOptions,
  type S3Credentials,
} from '../storage/s3/s3-artifact-store';
export {
  CadreError,
  FAILURES,
  type FailureInfo,
  type FailureType,
  fixFor,
  isCadreError,
} from '../core/errors/failures';
export type { Decision } from '../core/event-log/decision';
export type { Plan, Step } from '../core/task/plan';
export type { Stored } from '../core/values/stored';
export type { TaskEvent } from '../core/event-log/event';
export type { StepState, TaskPhase, TaskResult, TaskState } from '../core/event-log/state';
export { evolve, foldTask } from '../core/event-log/fold';
export type { TaskInput } from '../core/task/input';
export type { InputOfTask, ResultOfTask, TypedTask } from '../core/team/typed-task';
export type { LogEntry, LoggedTaskEvent } from '../core/event-log/projection';
/**
 * Classes that build a state from a history, for your own projections. Their method `next(fact)` takes the
 * facts of a {@link TaskLog} in order.
 */
export { AgentProjection } from '../core/crdt/replicas/replica-projection';
export { BreakerProjection } from '../core/breaker/breaker-projection';
export { ElectionProjection } from '../core/election/projection';
export type { HistoryFact } from '../core/event-log/history-facts';
export { TaskProjection } from '../core/event-log/projection';
export type { DeployWorkersOptions, WorkerVersions } from './deployment/workers';
export type { DeployedWorkers } from './deployment/deploy-workers';
export type { AdoptOptions, AdoptedField, Adoption } from './team-record/adopt';
export type { TeamRecord } from './team-record/team-record';
export type { TaskLineage } from './task/task-lineage';
export type { ForkOptions, Forked } from './task/fork';
export type { BulkPreview, BulkReport } from '../features/bulk/core/bulk';
export type { UndoResult } from '../core/saga/take-back';
export type { SelectionUndo } from '../features/undo/client/selection/undo-selection';
export type { SelectionUndoPreview, SelectionUndoReport } from '../features/undo/core/selection-undo';
export type { UndoPreview } from '../features/undo/core/preview';
export type { ForkOverrides } from '../core/event-log/fork';
export type { Point, TaskMoment } from '../core/event-log/point';
export {
  type Difference,
  type Divergence,
  type LogComparison,
  compareLogs,
  diffStates,
  firstDivergence,
} from '../core/event-log/diff';
export { type Reason, whyOf } from '../core/event-log/why';
export { type FactSource, type FollowOptions, type LogDiff, TaskLog } from './event-log/task-log';
export type { StreamedText } from './streams/task-stream';
export type { PartsOptions } from './streams/task-parts';
export type { TaskPart } from '../core/streams/part';
export {
  type ExportCheck,
  type ExportCheckOptions,
  type ExportProblem,
  checkExport,
} from './event-log/export-check';
export type { Exported } from './event-log/history-export';
export { type HistoryFile, fileSource } from './event-log/history-file';
export type { ReadProblem } from './event-log/read-problems';
export type { ExportHeader } from '../core/event-log/export-format';
export type { CancelOptions } from './task/cancel-options';
export type { SaidMessage, SayOptions } from './task/say';
export {
  Thread,
  type ThreadCost,
  type ThreadOptions,
  type ThreadSendOptions,
} from '../features/thread/client/thread';
export type { ThreadJob } from '../core/thread/job';
export type { ListedThread } from '../features/thread/client/list-threads';
export type { MessagePart, ThreadMessage } from '../core/thread/message';
export type {
  DeleteOptions,
  Deletion,
  KeptData,
  PruneOptions,
  PruneReport,
} from '../features/deletion/client/report';
export type { EraseOptions, Erasure } from '../features/deletion/client/erasure';
