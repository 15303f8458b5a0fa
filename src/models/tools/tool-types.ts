/** The types of a tool call: its rights, its context and its record. */
import type { ToolSet } from 'ai';
import type { AgentContext } from '../../activities/agent-context';
import type { AgentLike } from '../../activities/tasks/step';
import type { CallLimit } from '../../core/delegation/types';
import type { Decision } from '../../core/event-log/decision';
import type { SourceField } from '../../core/source/error-source';
import type { StreamMark } from '../../core/streams/entry';
import type { ScopeFields, TaskScope } from '../../core/task/task-scope';
import type { LostCall } from '../../core/thread/replaced-write';
import type { DecidedRights } from '../../storage/transcript/entries';
import type { ToolApproval } from './tool-approval';
import type { Stored } from '../../core/values/stored';
import type { StoredFolder } from '../../core/values/stored-folder';
import type { Change } from '../../core/task/step-changes';

/**
 * A right that is fixed, or a synchronous function that decides it once for each call. If the function throws or returns
 * another value, the call is a write that is not allowed after untrusted text. Batches, evaluations, rehearsals and
 * `cadre doctor` assume that too. The result is stored, so a retry or a deployment does not change an open call.
 */
export type PerCall<Value, Input = unknown> =
  | Value
  // The type of a method keeps a tool with a specific input assignable to `ModelTool`.
  | { decide(input: Input, scope: ScopeFields): Value }['decide'];

/** Rights of a tool and limits for its results. All fields are optional. */
export interface ToolRights<Input = unknown> {
  /**
   * Asks a person before a call runs: before each call, or if the function returns true for the call's input.
   * After untrusted text, a write tool with `approval` asks before each call, whatever the function returns.
   * Default false.
   */
  readonly approval?: ToolApproval<Input>;
  /**
   * `read`: the tool changes nothing. `write`: the tool may change something. It asks a person after the model
   * has read untrusted text, such as tool results and outputs of other steps. A tool with `compensate` is always a
   * write. Default `write`.
   *
   * @example
   * effect: ({ method }) => (method === 'GET' ? 'read' : 'write')
   */
  readonly effect?: PerCall<'read' | 'write', Input>;
  /**
   * Allows a tool with the effect `write` after the model has read untrusted text. Set it only if the call is
   * harmless whoever asks for it. Default false.
   *
   * @example
   * allowWritesAfterUntrusted: ({ to }, { context }) => to === context.user.email
   */
  readonly allowWritesAfterUntrusted?: PerCall<boolean, Input>;
  /** True if results never contain untrusted text, such as a sum or a receipt. Default false. */
  readonly trusted?: boolean;
  /**
   * True if equal calls of a write tool are wanted, such as clicks or pings. Default false: after a call has completed,
   * an equal one gets its result or asks a person. A lost reply asks for a repeatable tool as for any other.
   */
  readonly repeatable?: boolean;
  /**
   * `fail` (default): a write that has failed is unfinished work, unless the model makes up for it. `return`: the model
   * gets the error, and may answer without that write. The later writes of its answer still run, and its lost reply
   * holds up only further calls of this tool.
   */
  readonly onFailure?: 'fail' | 'return';
  /** @internal Present if an MCP server says that the tool only reads. The trust rule ignores that claim. */
  readonly readOnlyHint?: true;
  /** @internal Present if an MCP server says that the tool may write. */
  readonly writeHint?: true;
  /** @internal Runs the functions that `fixRights` has replaced by their safe values. */
  readonly decideCall?: (
    input: unknown,
    scope: TaskScope,
    onError: (error: unknown) => void,
  ) => DecidedRights;
  /** @internal The key of an MCP tool's server in the option `mcp`. */
  readonly server?: string;
  /** @internal Present for an MCP tool, which gets no idempotency key. */
  readonly hasNoKey?: true;
  /**
   * Maximum size in bytes of each text in a result or error that the model sees. Longer text is truncated
   * with a note. The record keeps all of it. Default 262,144; 1,024 to 16,777,216, or `Infinity`.
   */
  readonly maxResultBytes?: number;
}

/**
 * Context of a running tool. Each call has its own `idempotencyKey` and its own names for `once` and `ask`.
 * The tool's result is recorded as a whole, so there is no `calls`. Its changes to `knowledge` are recorded with the
 * result, and are discarded if it throws.
 */
export type ToolContext = Omit<AgentContext, 'call' | 'calls' | 'checkpoint' | 'lastCheckpoint'> & {
  /**
   * Versions of the files that the conversation has read and written, by path. They are restored in a retry.
   */
  readonly files?: Map<string, string>;
};

/** A tool call that is about to run. */
export interface ToolCall {
  readonly toolCallId: string;
  readonly name: string;
  readonly rights: ToolRights;
  readonly input: unknown;
  /** `needsApproval` of an AI SDK tool. It applies in addition to the rights. */
  readonly approval?: ToolApproval;
  /** Returns the reason if a rule of the agent forbids the call. */
  readonly denial?: (() => Promise<string | undefined>) | undefined;
  /** The agent that runs the call as a step. Present for a tool with `compensate`. */
  readonly step?: AgentLike | undefined;
  /** Present if the tool runs in the browser. `run` is then not called. */
  readonly browser?: BrowserOutput | undefined;
  /** `input` differs from the call's if an earlier attempt has begun it. */
  readonly run: (context: ToolContext, input: unknown) => unknown;
  /** Converts the result of `run` for the record. Default: the result itself, which must be JSON. */
  readonly toRecord?: (output: unknown, input: unknown) => Promise<RecordedOutput>;
  /** Receives the record before its output is returned, also in a retry. */
  readonly onRecord?: (record: RecordedOutput) => void;
}

export type ModelOutput = Awaited<ReturnType<NonNullable<AiTool['toModelOutput']>>>;

export interface RecordedOutput {
  readonly output?: unknown;
  /** Message of the error that the tool threw, or the reason why its result was refused. */
  readonly error?: string;
  /** The result of the tool's `toModelOutput`. Records of earlier releases have none. */
  readonly modelOutput?: ModelOutput;
  /** The message of its error, if `output` differs from the value that it needs. */
  readonly modelOutputError?: string;
  /** One line of Cadre in square brackets. The model gets it after the result or the error, outside the untrusted marks. */
  readonly note?: string;
  /** Present if the reply was lost, so that the call may have had an effect. */
  readonly isUnanswered?: true;
  /** Present if the result of a write says that it has failed. */
  readonly isReported?: true;
  /** Present if `modelOutput` is an error. Absent in records of 0.8.0 and earlier. */
  readonly hasErrorOutput?: true;
  /** Present with `isUnanswered` or `isReported` if the tool has read its idempotency key. */
  readonly hasReadKey?: true;
  /** Present if the tool has thrown after it called `once`. */
  readonly hasUsedOnce?: true;
}

/** The expected output of a tool that runs in the browser. */
export interface BrowserOutput {
  /** Returns its JSON schema, if it has one. */
  readSchema(): Promise<unknown>;
  check(value: unknown): Promise<{ readonly output: unknown } | { readonly error: string }>;
}

/** The input of the step that runs a tool with `compensate`. Tasks record it, so only add fields. */
export interface ToolStepInput {
  readonly toolCallId: string;
  /** The parsed input as JSON, which a person may have approved. */
  readonly input: unknown;
  /** The input as the model sent it, if that differs. */
  readonly sent?: unknown;
  /** Present for the second try of a call whose result was a failure: the idempotency key of the first. */
  readonly key?: string;
  readonly files?: ToolRecord['files'];
}

export type ToolStepOutput = RecordedOutput &
  Pick<ToolRecord, 'files' | 'key'> &
  Pick<StreamMark, 'data'> & {
    /** The tool's changes to the knowledge of its caller. */
    readonly storedKnowledge?: Stored<readonly Change[]>;
  };

/** Record of a tool call. */
export interface ToolRecord extends SourceField, RecordedOutput {
  /** Message for the model if a person refused the call. */
  readonly refusal?: string;
  /** Present if the call may run, and does so as a step. */
  readonly step?: true;
  /** Present if the tool did not run, because a replaced agent or an earlier call had the same input. */
  readonly reused?: true;
  /** Present if the call does not run, because its step would exceed a limit of the task. */
  readonly limit?: CallLimit;
  /** Present if the step of a tool with `compensate` has completed with a failure as its result: its idempotency key. */
  readonly key?: string;
  /** Present with `isUnanswered`, except in records of 0.8.0. */
  readonly lostCall?: LostCall;
  readonly decisions?: readonly Decision[];
  /** Versions of the files that the tool changed in {@link ToolContext}. */
  readonly files?: Readonly<Record<string, string>>;
  readonly knowledge?: readonly Change[];
  readonly streamed?: StreamMark;
  /** The version after a tool of the workspace. */
  readonly workspace?: StoredFolder;
  /** The version before it, if that differs. */
  readonly workspaceBefore?: StoredFolder;
}

/** The value that a tool of the workspace returns. */
export type WorkspaceResult = Required<Pick<ToolRecord, 'output' | 'workspace'>>;

/** The workspace of a conversation, as its tool calls need it. */
export interface ToolWorkspace {
  readonly version: StoredFolder;
  has(tool: string): boolean;
  /** Starts a call of the latest answer when the workspace tools before it have ended. Other tools wait for all. */
  inOrder<Result>(tool: string, start: () => Promise<Result>): Promise<Result>;
  /** Continues with the version in a transcript. `hasCalls`: true if tools have run before it. */
  restore(version: StoredFolder, hasCalls: boolean): void;
  /**
   * Merges the version that a delegate returns, after those of the delegates before it. Call it when the delegate
   * starts. Resolves to a note for the model, or to undefined if there is nothing to report.
   */
  merge(agent: string, returned: Promise<StoredFolder | undefined>): Promise<string | undefined>;
  /** Continues with the changes of the latest answer's delegates, when all have ended. */
  takeMerges(): void;
  /** Continues with the version in the record of a call. */
  noteRecord(tool: string, record: ToolRecord): void;
}

export type AiTool = ToolSet[string];

/** Options that Cadre adds to those of an AI SDK tool. */
export interface ToolOptions {
  readonly cadre: ToolContext;
}
