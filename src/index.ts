/** `cadre`: define agents and configure a cadre. */
export type {
  EndEvent,
  EndOutcome,
  HookQuestion,
  Hooks,
  QuestionEvent,
  TurnEndEvent,
} from './activities/hooks/hooks';
export {
  type Agent,
  type AgentDefinition,
  type AgentMemory,
  type AgentSchemas,
  type AnyAgent,
  type Undo,
  defineAgent,
} from './activities/define-agent';
export type { AgentThrottle } from './activities/throttle';
export type { AgentPolicy, CompensationPolicy } from './activities/definition/agent-policy';
export {
  type CommandAgentDefinition,
  type CommandContext,
  commandAgent,
} from './activities/command/command-agent';
export type { TaskContext } from './core/task/task-scope';
export type { TenantBudget } from './activities/budget/tenant-budget';
export type { Budget, DailyBudget, ParentTask } from './core/budget/budget';
export type { BreakerPolicy, OnOpenPolicy } from './activities/breaker/policy';
export {
  type PlannedTaskDefinition,
  type RunTaskDefinition,
  type Task,
  type WorkflowTaskDefinition,
  defineTask,
} from './activities/tasks/define-task';
export { type PlannedStep, type StepOptions, type VoteOptions, step } from './activities/tasks/step';
export type { OutputReference, ReferenceTo, WithReferences } from './activities/tasks/output';
export type { ReceiveOptions, RunContext } from './activities/run/run-context';
export type { AgentCallOptions, CallAgent, StopOptions, VoteCallOptions } from './activities/delegation/call';
export type { Outcome } from './core/errors/outcome';
export type { Amount, ModelUsage } from './core/budget/usage';
export type { AgentContext } from './activities/agent-context';
export type { AgentLog } from './activities/agent-log';
export type { Answer, Ask, Question } from './activities/questions/ask';
export { person } from './activities/questions/person';
export type { Call, RecordedCalls } from './activities/calls/call';
export type { Board } from './activities/board/board';
export type { AgentKnowledge } from './activities/crdt/learning';
export type { Once, OnceOptions, Reconciled } from './activities/saga/once';
export type { CadreConfig } from './activities/team/cadre-config';
export { defineTeam } from './activities/team/define-team';
export { modelAgent } from './models/model-agent';
export type { ModelAgentDefinition, WrappedAgentDefinition } from './models/model-definition';
export type { Delegate } from './models/delegation/delegates';
export { type WaitTaskOptions, waitTask } from './models/delegation/wait-task';
export type { ReasoningEffort } from './models/providers/reasoning-effort';
export type { Prompt, PromptContext } from './models/prompts/prompt-functions';
export type { ToolApprovalRequest } from './models/tools/tool-approval';
export type { ModelTool } from './models/tools/model-tools';
export type { McpAddress, McpProgram, McpServer, McpServers, McpToolRights } from './models/mcp/mcp-server';
export { closeMcpServers } from './models/mcp/mcp-connections';
export { toolContext } from './models/tools/tool-context';
export type { ToolContext, ToolRights } from './models/tools/tool-types';
export { type Generation, generate } from './models/generate';
export { untrusted } from './util/untrusted';
export { type FetchInput, type FetchToolOptions, type Fetched, fetchTool } from './models/tools/fetch-tool';
export {
  type FileToolOptions,
  type FileTools,
  type ListFilesInput,
  type ReadFileInput,
  type WriteFileInput,
  type WritingFileTools,
  fileTools,
} from './models/tools/file-tools';
export { insideRoot } from './models/tools/inside-root';
export {
  CadreError,
  FAILURES,
  type FailureInfo,
  type FailureType,
  fixFor,
  isCadreError,
} from './core/errors/failures';
export type { Decision } from './core/event-log/decision';
export type { Json } from './core/values/json';
export type { AgentStep, Plan, Step, VoteStep } from './core/task/plan';
export type { Ballot, CastBallot, Quorum, Vote, VoteOutcome } from './core/task/vote';
export type { OpenBreaker, Roster, RosterEntry } from './core/attempt/policy';
/** Temporal's own: `throw ApplicationFailure.nonRetryable('no such city', 'CityUnknown')`. */
export { ApplicationFailure } from '@temporalio/common';
export { type FileOptions, file } from './activities/schemas/file';
export type { StoredFile } from './core/values/stored-file';
export { storeFile } from './storage/store-file';
export { mappedRows, readRows } from './features/map/storage/mapped-rows';
export type { MappedRows } from './core/delegation/mapped-rows';
export { folder } from './activities/schemas/folder';
export type { StoredFolder } from './core/values/stored-folder';
export { localFolder, storeFolder } from './storage/folder/store-folder';
export { openFolder } from './storage/folder/open-folder';
export { mergeFolders } from './models/workspace/merge-folders';
export type { WorkspaceOptions } from './models/workspace/options';
export type { Sandbox } from './models/workspace/sandboxes/sandbox';
export { bubblewrap } from './models/workspace/sandboxes/bubblewrap';
export type { ArtifactStore } from './storage/artifact-store';
export type { ArtifactReference, Stored } from './core/values/stored';
export type { EncryptionKeys } from './storage/encryption/keyring';
export type { TemporalExtensions, TemporalPlugin } from './storage/temporal-extensions';
