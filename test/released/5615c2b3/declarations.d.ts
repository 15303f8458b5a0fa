import type * as now from 'cadre/client';
import { StandardSchemaV1 } from '@standard-schema/spec';
import { Duration, DataConverter, ApplicationFailure, LoadedDataConverter } from '@temporalio/common';
import { LanguageModelV3, EmbeddingModelV3, SharedV3ProviderOptions } from '@ai-sdk/provider';
import { ClientPlugin, ConnectionPlugin, Client, ConnectionOptions } from '@temporalio/client';
import {
  WorkerInterceptors,
  NativeConnectionPlugin,
  WorkerPlugin,
  BundlerPlugin,
  WorkerOptions,
  Worker,
  NativeConnection,
  LogLevel,
} from '@temporalio/worker';
import { ModelMessage, TextPart as TextPart$1, ImagePart, FilePart, UIMessage } from 'ai';
import { AuthProvider, OAuthClientProvider } from '@modelcontextprotocol/client';
import { z } from 'zod';
import { TestWorkflowEnvironment } from '@temporalio/testing';
type TaskContext = import('cadre').TaskContext;
interface TaskScope {
  readonly context?: TaskContext;
  readonly tenant?: string;
}
interface ScopeFields {
  readonly context: TaskContext;
  readonly tenant?: string;
}
interface Amount {
  readonly tokens: number;
  readonly microUsd: number;
  readonly calls: number;
}
interface ModelUsage extends Amount {
  readonly model: string;
  readonly inputTokens: number;
  readonly cachedTokens: number;
  readonly outputTokens: number;
  readonly unseen: number;
  readonly unpriced?: true;
}
interface Spent extends Amount {
  readonly steps: number;
}
interface MaximumCost extends Amount {
  readonly unpriced?: true;
}
type Limits = Partial<Spent>;
interface Reservation extends Spent {
  readonly at: number;
  readonly isBlock?: true;
}
interface AccountState {
  readonly version: 1;
  readonly account: string;
  readonly limits: Limits;
  readonly revision: number;
  readonly day?: string;
  readonly used: Spent;
  readonly unseen: Spent;
  readonly reserved: Spent;
  readonly reservations: Readonly<Record<string, Reservation>>;
  readonly refused: number;
  readonly short?: Shortfall & {
    readonly at: number;
  };
  readonly workers: Readonly<Record<string, LastMessage>>;
}
interface LastMessage {
  readonly turn: number;
  readonly at: number;
  readonly short?: AccountReply['short'];
}
interface Shortfall {
  readonly account: string;
  readonly limit: 'tokens' | 'money' | 'calls' | 'steps' | 'depth' | 'wallTime';
  readonly allowed: number;
  readonly used: number;
  readonly reserved: number;
  readonly asked: number;
  readonly later?: true;
  readonly suggested?: number;
}
type AccountOperation = {
  readonly id: string;
} & (
  | {
      readonly do: 'reserve';
      readonly amount: Spent;
      readonly isBlock?: true;
    }
  | {
      readonly do: 'settle';
      readonly amount: Spent;
      readonly keeps?: Readonly<Record<string, Spent>>;
    }
);
interface AccountExchange {
  readonly worker: string;
  readonly turn: number;
  readonly limits: Limits;
  readonly revision: number;
  readonly operations: readonly AccountOperation[];
}
interface AccountReply {
  readonly short: Readonly<Record<string, Shortfall>>;
}
interface Decision {
  readonly type: string;
  readonly rationale: string;
  readonly evidence?: unknown;
}
declare const FAILURES: {
  readonly InputInvalid: {
    readonly retryable: false;
    readonly fix: string;
  };
  readonly InputTooLarge: {
    readonly retryable: false;
    readonly fix: string;
  };
  readonly NameInvalid: {
    readonly retryable: false;
    readonly fix: string;
  };
  readonly PolicyInvalid: {
    readonly retryable: false;
    readonly fix: string;
  };
  readonly GoalEmpty: {
    readonly retryable: false;
    readonly fix: string;
  };
  readonly PlanInvalid: {
    readonly retryable: false;
    readonly fix: string;
  };
  readonly PlanMissing: {
    readonly retryable: false;
    readonly fix: string;
  };
  readonly AgentUnknown: {
    readonly retryable: false;
    readonly fix: string;
  };
  readonly AgentInputInvalid: {
    readonly retryable: false;
    readonly fix: string;
  };
  readonly AgentOutputInvalid: {
    readonly retryable: false;
    readonly fix: string;
  };
  readonly OutputTooLarge: {
    readonly retryable: false;
    readonly fix: string;
  };
  readonly CommandFailed: {
    readonly retryable: true;
    readonly fix: string;
  };
  readonly SandboxFailed: {
    readonly retryable: true;
    readonly fix: string;
  };
  readonly MergeConflict: {
    readonly retryable: false;
    readonly fix: string;
  };
  readonly FolderNotFound: {
    readonly retryable: false;
    readonly fix: string;
  };
  readonly ApplyConflict: {
    readonly retryable: false;
    readonly fix: string;
  };
  readonly CheckpointTooLarge: {
    readonly retryable: false;
    readonly fix: string;
  };
  readonly ArtifactMissing: {
    readonly retryable: true;
    readonly fix: string;
  };
  readonly ArtifactsUnavailable: {
    readonly retryable: true;
    readonly fix: string;
  };
  readonly EncryptionKeyMissing: {
    readonly retryable: true;
    readonly fix: string;
  };
  readonly KeyServiceUnavailable: {
    readonly retryable: true;
    readonly fix: string;
  };
  readonly DecryptionFailed: {
    readonly retryable: false;
    readonly fix: string;
  };
  readonly PayloadUnreadable: {
    readonly retryable: false;
    readonly fix: string;
  };
  readonly EffectInvalid: {
    readonly retryable: false;
    readonly fix: string;
  };
  readonly OutcomeUnknown: {
    readonly retryable: false;
    readonly fix: string;
  };
  readonly RecordsMissing: {
    readonly retryable: false;
    readonly fix: string;
  };
  readonly ActionUndone: {
    readonly retryable: false;
    readonly fix: string;
  };
  readonly LedgerUnavailable: {
    readonly retryable: true;
    readonly fix: string;
  };
  readonly LedgerNotShared: {
    readonly retryable: false;
    readonly fix: string;
  };
  readonly DocumentsUnreadable: {
    readonly retryable: false;
    readonly fix: string;
  };
  readonly HandedBack: {
    readonly retryable: false;
    readonly fix: string;
  };
  readonly OutOfTime: {
    readonly retryable: true;
    readonly fix: string;
  };
  readonly WorkerLost: {
    readonly retryable: true;
    readonly fix: string;
  };
  readonly BatchStopped: {
    readonly retryable: false;
    readonly fix: string;
  };
  readonly BreakerOpen: {
    readonly retryable: false;
    readonly fix: string;
  };
  readonly Paced: {
    readonly retryable: false;
    readonly fix: string;
  };
  readonly BudgetReached: {
    readonly retryable: false;
    readonly fix: string;
  };
  readonly ModelRefused: {
    readonly retryable: false;
    readonly fix: string;
  };
  readonly ModelUnavailable: {
    readonly retryable: true;
    readonly fix: string;
  };
  readonly ModelOutputInvalid: {
    readonly retryable: false;
    readonly fix: string;
  };
  readonly WorkIncomplete: {
    readonly retryable: false;
    readonly fix: string;
  };
  readonly RequiredCallRefused: {
    readonly retryable: false;
    readonly fix: string;
  };
  readonly ModelUnknown: {
    readonly retryable: false;
    readonly fix: string;
  };
  readonly ModelKeyMissing: {
    readonly retryable: false;
    readonly fix: string;
  };
  readonly ToolsUnavailable: {
    readonly retryable: true;
    readonly fix: string;
  };
  readonly ToolsChanged: {
    readonly retryable: false;
    readonly fix: string;
  };
  readonly PriceUnknown: {
    readonly retryable: false;
    readonly fix: string;
  };
  readonly QuestionAsked: {
    readonly retryable: false;
    readonly fix: string;
  };
  readonly QuestionInvalid: {
    readonly retryable: false;
    readonly fix: string;
  };
  readonly QuestionExpired: {
    readonly retryable: false;
    readonly fix: string;
  };
  readonly StepFailed: {
    readonly retryable: false;
    readonly fix: string;
  };
  readonly CallInvalid: {
    readonly retryable: false;
    readonly fix: string;
  };
  readonly CodeChanged: {
    readonly retryable: false;
    readonly fix: string;
  };
  readonly MessageRefused: {
    readonly retryable: false;
    readonly fix: string;
  };
  readonly MessageTimedOut: {
    readonly retryable: false;
    readonly fix: string;
  };
  readonly VoteUndecided: {
    readonly retryable: false;
    readonly fix: string;
  };
  readonly NeedsAttention: {
    readonly retryable: false;
    readonly fix: string;
  };
  readonly NotParked: {
    readonly retryable: false;
    readonly fix: string;
  };
  readonly ApprovalRefused: {
    readonly retryable: false;
    readonly fix: string;
  };
  readonly ApprovalTimedOut: {
    readonly retryable: false;
    readonly fix: string;
  };
  readonly NotAsked: {
    readonly retryable: false;
    readonly fix: string;
  };
  readonly TimeLimitReached: {
    readonly retryable: false;
    readonly fix: string;
  };
  readonly TerminatedBefore: {
    readonly retryable: false;
    readonly fix: string;
  };
  readonly UndoIncomplete: {
    readonly retryable: false;
    readonly fix: string;
  };
  readonly UndoRefused: {
    readonly retryable: false;
    readonly fix: string;
  };
  readonly NothingToResume: {
    readonly retryable: false;
    readonly fix: string;
  };
  readonly LockHeld: {
    readonly retryable: false;
    readonly fix: string;
  };
  readonly QueueFull: {
    readonly retryable: false;
    readonly fix: string;
  };
  readonly AgentNotFound: {
    readonly retryable: false;
    readonly fix: string;
  };
  readonly ExchangeRefused: {
    readonly retryable: false;
    readonly fix: string;
  };
  readonly ClockAhead: {
    readonly retryable: false;
    readonly fix: string;
  };
  readonly KnowledgeFull: {
    readonly retryable: false;
    readonly fix: string;
  };
  readonly HistoryFileInvalid: {
    readonly retryable: false;
    readonly fix: string;
  };
  readonly TaskExists: {
    readonly retryable: false;
    readonly fix: string;
  };
  readonly ForkRefused: {
    readonly retryable: false;
    readonly fix: string;
  };
  readonly DeletionRefused: {
    readonly retryable: false;
    readonly fix: string;
  };
  readonly DeletionUnfinished: {
    readonly retryable: true;
    readonly fix: string;
  };
  readonly MoveRefused: {
    readonly retryable: false;
    readonly fix: string;
  };
  readonly MoveUnfinished: {
    readonly retryable: true;
    readonly fix: string;
  };
  readonly TaskNotFound: {
    readonly retryable: false;
    readonly fix: string;
  };
  readonly NoLeader: {
    readonly retryable: true;
    readonly fix: string;
  };
  readonly TermTooLow: {
    readonly retryable: false;
    readonly fix: string;
  };
  readonly NoWorker: {
    readonly retryable: true;
    readonly fix: string;
  };
  readonly WorkflowStuck: {
    readonly retryable: true;
    readonly fix: string;
  };
  readonly ServerUnreachable: {
    readonly retryable: true;
    readonly fix: string;
  };
  readonly AccessDenied: {
    readonly retryable: false;
    readonly fix: string;
  };
  readonly ServerUnavailable: {
    readonly retryable: false;
    readonly fix: string;
  };
  readonly DatabaseInUse: {
    readonly retryable: false;
    readonly fix: string;
  };
  readonly ConfigInvalid: {
    readonly retryable: false;
    readonly fix: string;
  };
  readonly FunctionsUnavailable: {
    readonly retryable: false;
    readonly fix: string;
  };
  readonly DeploymentFailed: {
    readonly retryable: false;
    readonly fix: string;
  };
  readonly VersionLimitReached: {
    readonly retryable: false;
    readonly fix: string;
  };
  readonly SdkMismatch: {
    readonly retryable: false;
    readonly fix: string;
  };
};
type ReleasedFailureType = keyof typeof FAILURES;
type FailureType = ReleasedFailureType | now.FailureType;
interface ErrorFields {
  readonly code?: string | number;
  readonly details?: unknown;
  readonly cause?: {
    readonly type: string;
    readonly message: string;
  } & ErrorFields;
}
interface FailureInfo extends ErrorFields {
  readonly type: string;
  readonly message: string;
  readonly final?: true;
  readonly began?: true;
  readonly needsPerson?: true;
  readonly short?: Shortfall;
  readonly usage?: readonly ModelUsage[];
  readonly repeated?: readonly Decision[];
}
declare class CadreError extends Error {
  readonly name = 'CadreError';
  readonly type: FailureType;
  readonly details: unknown;
  constructor(
    type: FailureType,
    message: string,
    options?: {
      details?: unknown;
      cause?: unknown;
    },
  );
  get retryable(): boolean;
  get fix(): string;
}
declare function isCadreError(
  error: object | string | number | bigint | boolean | symbol | null | undefined,
): error is CadreError;
declare function isCadreError(error: unknown): error is CadreError &
  (
    | {
        readonly type: Exclude<FailureType, 'StepFailed'>;
      }
    | {
        readonly type: 'StepFailed';
        readonly details: {
          readonly failed: {
            readonly step: string;
            readonly agent: string;
            readonly failure: FailureInfo;
          };
        };
      }
  );
declare function fixFor(type: string, { task, step, short, undone }?: FixContext): string | undefined;
interface FixContext {
  readonly task?: string;
  readonly step?: string;
  readonly short?: Shortfall | undefined;
  readonly undone?: boolean;
}
type Json =
  | null
  | boolean
  | number
  | string
  | Json[]
  | {
      [key: string]: Json;
    };
type FieldProblem = readonly [path: readonly string[], expected: string];
declare const STEP_KINDS: readonly ['compensable', 'pivot', 'retryable'];
type StepKind = (typeof STEP_KINDS)[number];
interface UnwindingOptions {
  readonly groups?: 'together' | 'oneByOne';
  readonly onFailure?: 'hold' | 'goOn';
}
interface SagaOptions {
  readonly unwinding?: UnwindingOptions;
  readonly timeLimit?: number;
  readonly lock?: string;
}
interface StackEntry {
  readonly step: string;
  readonly agent: string;
}
interface StackedEntry extends StackEntry {
  readonly group: number;
}
type StepOutcome = 'completed' | 'unknown';
type Compensation = StackEntry & {
  readonly outcome: StepOutcome;
  readonly early?: true;
} & (
    | {
        readonly kind: 'running';
      }
    | {
        readonly kind: 'undone';
      }
    | {
        readonly kind: 'failed';
        readonly failure: FailureInfo;
      }
    | {
        readonly kind: 'retry';
      }
    | {
        readonly kind: 'skipped';
        readonly failure: FailureInfo;
        readonly note: string;
      }
  );
declare const RESOLUTIONS: readonly ['retry', 'skip', 'fail'];
type Resolution = (typeof RESOLUTIONS)[number];
interface GivenUnwinding {
  readonly groups?: UnwindingOptions['groups'] | 'sequential';
  readonly onFailure?: UnwindingOptions['onFailure'] | 'continue';
}
interface GivenSagaOptions extends Omit<SagaOptions, 'unwinding'> {
  readonly unwinding?: GivenUnwinding;
}
type Stored<Value = unknown> =
  | {
      readonly value: Value;
    }
  | ArtifactReference;
interface ArtifactReference {
  readonly artifact: string;
  readonly bytes: number;
}
interface StoredFile extends ArtifactReference {
  readonly type: 'file';
  readonly name: string;
  readonly mediaType: string;
}
interface JobRecord extends TaskScope {
  readonly id: string;
  readonly name: string;
  readonly turn: string;
  readonly at: number;
}
interface Notice {
  readonly job: string;
  readonly name: string;
  readonly status: 'completed' | 'failed' | 'cancelled' | 'terminated';
  readonly result?: unknown;
  readonly failure?: Pick<FailureInfo, 'type' | 'message'>;
}
interface ThreadJob extends Pick<JobRecord, 'id' | 'name' | 'turn' | 'at'> {
  readonly task: string;
  readonly status: 'running' | 'waiting' | 'undone' | Notice['status'];
}
interface ThreadMessage {
  readonly id: string;
  readonly role: 'user' | 'assistant';
  readonly turn: string;
  readonly text: string;
  readonly parts: readonly MessagePart[];
  readonly agent?: string;
  readonly imported?: true;
  readonly failure?: FailureInfo;
  readonly stopReason?: 'stopWhen' | 'file' | 'silence';
  readonly finishReason?: 'length';
  readonly notice?: Notice;
  readonly ui?: {
    readonly parts?: readonly {
      readonly type: string;
      readonly [field: string]: unknown;
    }[];
    readonly metadata?: unknown;
    readonly usage?: readonly ModelUsage[];
    readonly at?: number;
    readonly context?: TaskContext;
  };
}
type MessagePart =
  | {
      readonly type: 'text';
      readonly text: string;
    }
  | StoredFile
  | {
      readonly type: 'tool';
      readonly toolCallId: string;
      readonly tool: string;
      readonly input: unknown;
      readonly output?: unknown;
      readonly error?: string;
      readonly undone?: true;
    };
interface EndedAnswer {
  readonly turn: string;
  readonly status: 'completed' | 'failed' | 'cancelled';
  readonly agent?: string;
  readonly usage?: {
    readonly inputTokens: number;
    readonly outputTokens: number;
    readonly totalTokens: number;
  };
  readonly cost?: number;
  readonly at?: number;
  readonly context?: TaskContext;
}
interface Hooks {
  readonly onQuestion?: (event: QuestionEvent) => unknown;
  readonly onEnd?: (event: EndEvent) => unknown;
  readonly onTurnEnd?: {
    hook(event: Readonly<TurnEndEvent>): unknown;
  }['hook'];
}
interface HookEvent extends ScopeFields {
  readonly task: string;
  readonly thread?: string;
  readonly idempotencyKey: string;
}
interface QuestionEvent extends HookEvent {
  readonly step: string;
  readonly agent: string;
  readonly question: HookQuestion;
}
type HookQuestion =
  | {
      readonly kind: 'question';
      readonly text: string;
      readonly hash: string;
      readonly options?: readonly string[];
      readonly about?: unknown;
      readonly from?: readonly string[];
      readonly until?: number;
    }
  | {
      readonly kind: 'approval';
      readonly text: string;
      readonly hash: string;
      readonly options: readonly string[];
      readonly about: unknown;
    }
  | {
      readonly kind: 'parked';
      readonly text: string;
      readonly options: readonly Resolution[];
      readonly undoing: boolean;
    };
interface EndEvent extends HookEvent {
  readonly batch: boolean;
  readonly outcome: EndOutcome;
}
interface TurnEndEvent<
  Message = {
    readonly id: string;
    readonly role: 'user' | 'assistant';
    readonly parts: readonly {
      readonly type: string;
      readonly [field: string]: unknown;
    }[];
    readonly metadata?: unknown;
  },
> extends HookEvent {
  readonly thread: string;
  readonly number: number;
  readonly status: 'completed' | 'failed' | 'cancelled';
  readonly messages: readonly (Message & {
    readonly role: 'user' | 'assistant';
  })[];
  readonly answer?: EndedAnswer;
  readonly replaced: readonly string[];
  readonly usage: {
    readonly inputTokens: number;
    readonly outputTokens: number;
    readonly totalTokens: number;
  };
}
type EndOutcome =
  | {
      readonly kind: 'completed';
      readonly result: unknown;
    }
  | {
      readonly kind: 'failed';
      readonly failure: {
        readonly type: string;
        readonly message: string;
      };
    }
  | {
      readonly kind: 'cancelled';
    };
interface BreakerSettings {
  readonly failureRate: number;
  readonly slowCallRate: number;
  readonly slowCallDuration: number;
  readonly window:
    | {
        readonly calls: number;
      }
    | {
        readonly seconds: number;
      };
  readonly minimumCalls: number;
  readonly cooldown: number;
  readonly cooldownMax: number;
  readonly probes: number;
  readonly maxProbeTime: number;
}
interface Budget {
  readonly tokens?: number;
  readonly money?: number;
  readonly calls?: number;
  readonly steps?: number;
  readonly depth?: number;
  readonly wallTime?: Duration;
}
type DailyBudget = Pick<Budget, 'tokens' | 'money' | 'calls'>;
interface BudgetLine {
  readonly account: string;
  readonly limits: Limits;
  readonly revision: number;
}
interface Spending {
  readonly lines: readonly BudgetLine[];
  readonly until?: number;
  readonly depth?: number;
}
interface ParentTask extends Spending, TaskScope {
  readonly task: string;
}
interface TaskBudget extends Spending {
  readonly given?: Budget;
  readonly parent?: Spending;
  readonly revision: number;
}
interface Repeated {
  readonly turn: number;
  readonly groups: number;
  readonly refused: number;
}
type CountedReports = readonly {
  readonly worker: string;
  readonly turns: readonly number[];
}[];
interface Permit {
  readonly id: string;
  readonly grantedAt: number;
  readonly to?: {
    readonly worker: string;
    readonly turn: number;
  };
}
interface Limit {
  readonly calls: number;
  readonly slots: readonly Permit[];
  readonly turnedAwayAt: number;
  readonly alone: number;
  readonly well: number;
  readonly rise?: number;
  readonly duration: number;
  readonly next: number;
}
interface Tally$1 {
  readonly calls: number;
  readonly failures: number;
  readonly slow: number;
}
interface CallGroup$1 extends Tally$1 {
  readonly beganAt: number;
  readonly endedAt: number;
}
interface Window extends Tally$1 {
  readonly groups: readonly CallGroup$1[];
}
type BreakerReason =
  | (Tally$1 & {
      readonly by: 'failures' | 'slowCalls';
    })
  | {
      readonly by: 'hand';
      readonly note: string;
    };
type ReleasedBreakerPhase =
  | {
      readonly kind: 'closed';
      readonly since: number;
      readonly window: Window;
    }
  | {
      readonly kind: 'open';
      readonly since: number;
      readonly until: number;
      readonly failedProbes: number;
      readonly why: BreakerReason;
    }
  | {
      readonly kind: 'halfOpen';
      readonly since: number;
      readonly failedProbes: number;
      readonly why: BreakerReason;
      readonly permits: readonly Permit[];
      readonly reported: Tally$1;
    }
  | {
      readonly kind: 'isolated';
      readonly since: number;
      readonly note: string;
    };
type BreakerPhase = ReleasedBreakerPhase | Later<ReleasedBreakerPhase, now.BreakerPhase, 'kind'>;
interface BreakerState {
  readonly version: 1;
  readonly settings: BreakerSettings;
  readonly phase: BreakerPhase;
  readonly pacedUntil?: number;
  readonly limit?: Limit;
  readonly opened: number;
  readonly refused: number;
  readonly granted: number;
  readonly lastError?: string;
  readonly counted?: CountedReports;
}
type ProbeEnd =
  | {
      readonly failed: boolean;
      readonly slow: boolean;
    }
  | 'ignored';
interface BreakerView {
  readonly kind: BreakerPhase['kind'];
  readonly retryAfter: number;
  readonly pacedFor: number;
  readonly limited?: true;
  readonly why?: BreakerReason;
}
interface TimeLimits<Time = number> {
  startToClose: Time;
  heartbeatTimeout: Time;
  scheduleToClose?: Time;
  scheduleToStart?: Time;
}
interface RetrySettings<Time = number> {
  maximumAttempts: number;
  initialInterval: Time;
  backoffCoefficient: number;
  maximumInterval: Time;
}
interface ResolvedPolicy extends Readonly<TimeLimits> {
  readonly retry: ResolvedRetry;
  readonly defaults?: readonly string[];
  readonly perCall?: readonly ('startToClose' | 'maximumAttempts')[];
  readonly local: boolean;
  readonly pool?: string;
  readonly breaker?: ResolvedBreaker;
  readonly compensation?: ResolvedCompensation;
  readonly skills?: readonly string[];
  readonly trusted?: true;
  readonly steerable?: true;
}
interface ResolvedBreaker {
  readonly key: string;
  readonly onOpen: OnOpen;
}
type OnOpen =
  | 'wait'
  | 'fail'
  | {
      readonly fallback: string;
    };
interface ResolvedCompensation
  extends Pick<ResolvedPolicy, 'startToClose' | 'heartbeatTimeout' | 'defaults'> {
  readonly retry: ResolvedRetry;
}
type ResolvedRetry = Readonly<RetrySettings>;
interface StepPolicy extends Readonly<Partial<TimeLimits>> {
  readonly retry?: Partial<ResolvedRetry>;
}
interface RosterEntry {
  readonly name: string;
  readonly description: string;
  readonly skills: readonly string[];
  readonly pool?: string;
  readonly input?: Readonly<Record<string, unknown>>;
  readonly queue: {
    readonly name: string;
    readonly pollers?: number;
    readonly backlog?: number;
  };
  readonly breaker?: OpenBreaker;
}
interface OpenBreaker {
  readonly key: string;
  readonly kind: BreakerPhase['kind'];
}
interface Roster {
  readonly agents: readonly RosterEntry[];
  readonly openBreakers: readonly OpenBreaker[];
}
type StreamedPart =
  | {
      readonly type: `data-${string}`;
      readonly id?: string | undefined;
      readonly data: unknown;
      readonly transient?: boolean | undefined;
    }
  | {
      readonly type: 'source-url';
      readonly sourceId: string;
      readonly url: string;
      readonly title?: string;
    }
  | {
      readonly type: 'source-document';
      readonly sourceId: string;
      readonly mediaType: string;
      readonly title: string;
      readonly filename?: string;
    }
  | {
      readonly type: 'file';
      readonly mediaType: string;
      readonly url: string;
    };
type ReplicaId = string;
type Dot = readonly [replica: ReplicaId, counter: number];
type CausalContext = Map<ReplicaId, number[]>;
type VersionVector = Readonly<Record<ReplicaId, number>>;
type Sibling = readonly [
  replica: ReplicaId,
  counter: number,
  ms: number,
  logical: number,
  value: Json,
  term?: number,
];
type Entries = Map<string, readonly Sibling[]>;
interface CrdtType<Operation = unknown, Value extends Json | undefined = Json | undefined> {
  readonly problems: (operation: unknown) => FieldProblem[];
  effect(entries: Entries, operation: Operation, on: Writing): Effect$1 | undefined;
  readonly stores?: (value: unknown) => boolean;
  readonly value: (entries: Entries) => Value;
}
interface Writing {
  readonly dot: Dot;
  readonly maxEntries: number;
}
interface Effect$1 {
  readonly write?: {
    readonly key: string;
    readonly value: Json;
    readonly term?: number;
  };
  readonly replaces: Iterable<readonly [key: string, siblings: readonly Sibling[]]>;
}
type HybridTime = readonly [ms: number, logical: number];
interface LogAddition {
  readonly append: Json;
}
interface Removal {
  readonly remove: string;
  readonly dots: readonly Dot[];
}
interface MapAssignment {
  readonly set: string;
  readonly value: Json;
  readonly term?: number;
}
interface SetAddition {
  readonly add: Json;
}
interface Assignment$1 {
  readonly assign: Json;
  readonly term?: number;
}
interface Addition {
  readonly by: number;
}
declare const CRDT_TYPES: {
  readonly gCounter: CrdtType<Addition, number>;
  readonly pnCounter: CrdtType<Addition, number>;
  readonly lwwRegister: CrdtType<Assignment$1, Json | undefined>;
  readonly mvRegister: CrdtType<Assignment$1, Json[]>;
  readonly gSet: CrdtType<SetAddition, Json[]>;
  readonly orSet: CrdtType<Removal | SetAddition, Json[]>;
  readonly lwwMap: CrdtType<MapAssignment | Removal, Record<string, Json>>;
  readonly orMap: CrdtType<MapAssignment | Removal, Record<string, Json[]>>;
  readonly appendLog: CrdtType<LogAddition, Json[]>;
};
type CrdtName = keyof typeof CRDT_TYPES;
type ValueOf<Name extends CrdtName> = ReturnType<(typeof CRDT_TYPES)[Name]['value']>;
type OperationOf<Name extends CrdtName> = Name extends CrdtName
  ? (typeof CRDT_TYPES)[Name] extends CrdtType<infer Operation>
    ? Operation
    : never
  : never;
interface Place {
  readonly type: CrdtName;
  readonly name: string;
}
interface Knowledge {
  readonly context: CausalContext;
  readonly crdts: Map<CrdtName, Map<string, Entries>>;
  readonly replaced: CausalContext;
  readonly leftOut: CausalContext;
  reach: 'keys' | 'all';
}
interface KnowledgeJson {
  readonly context: ContextJson;
  readonly crdts: Readonly<
    Record<string, Readonly<Record<string, Readonly<Record<string, readonly Sibling[]>>>>>
  >;
  readonly replaced?: ContextJson;
  readonly leftOut?: ContextJson;
  readonly reach: Knowledge['reach'];
}
type ContextJson = Readonly<Record<string, readonly number[]>>;
type Operation = Place & OperationOf<CrdtName> & {};
interface ReplicaJson {
  readonly version: 1;
  readonly id: ReplicaId;
  readonly time: HybridTime;
  readonly knowledge: KnowledgeJson;
}
declare const MAX_ENTRIES = 2000;
declare const CLOCK_AHEAD_MAXIMUM: number;
declare class ReplicaState {
  readonly id: ReplicaId;
  readonly knowledge: Knowledge;
  static create(id: ReplicaId): ReplicaState;
  static read(json: unknown, what?: string): ReplicaState;
  as(id: ReplicaId): ReplicaState;
  copy(id: ReplicaId): ReplicaState;
  get lastWrite(): number;
  get context(): CausalContext;
  get versionVector(): VersionVector;
  apply(
    operation: Operation,
    now: number,
    maxEntries?: number,
    isConcurrent?: (sibling: Sibling) => boolean,
  ): Knowledge | undefined;
  merge(from: Knowledge, now: number, refusesConflict?: () => boolean): boolean;
  since(seen: CausalContext): Knowledge;
  value<Name extends CrdtName>(type: Name, name: string): ValueOf<Name>;
  entries(place: Place): Entries;
  toJSON(): ReplicaJson;
}
type Mode = 'now' | 'later';
type Reading<M extends Mode, Value> = M extends 'now' ? Value : Promise<Value>;
interface KnowledgeOf<M extends Mode> {
  counter(name: string): CounterOf<M>;
  growOnlyCounter(name: string): Omit<CounterOf<M>, 'decrement'>;
  register(name: string): RegisterOf<M>;
  multiValueRegister(name: string): MultiValueRegisterOf<M>;
  set(name: string): SetOf<M>;
  growOnlySet(name: string): Omit<SetOf<M>, 'remove'>;
  map(name: string): MultiValueMapOf<M>;
  lastWriteMap(name: string): MapOf<M>;
  log(name: string): LogOf<M>;
}
interface CounterOf<M extends Mode> {
  increment(by?: number): void;
  decrement(by?: number): void;
  value(): Reading<M, number>;
}
interface RegisterOf<M extends Mode> {
  assign(
    value: Json,
    options?: {
      readonly term?: number;
    },
  ): void;
  value(): Reading<M, Json | undefined>;
}
interface MultiValueRegisterOf<M extends Mode> {
  assign(value: Json): void;
  values(): Reading<M, Json[]>;
}
interface SetOf<M extends Mode> {
  add(value: Json): void;
  remove(value: Json): Reading<M, boolean>;
  has(value: Json): Reading<M, boolean>;
  values(): Reading<M, Json[]>;
}
interface MapOf<M extends Mode> {
  set(
    key: string,
    value: Json,
    options?: {
      readonly term?: number;
    },
  ): void;
  delete(key: string): Reading<M, boolean>;
  get(key: string): Reading<M, Json | undefined>;
  value(): Reading<M, Record<string, Json>>;
}
interface MultiValueMapOf<M extends Mode> extends Omit<MapOf<M>, 'value'> {
  getAll(key: string): Reading<M, Json[]>;
  value(): Reading<M, Record<string, Json[]>>;
}
interface LogOf<M extends Mode> {
  append(value: Json): void;
  values(): Reading<M, Json[]>;
}
interface StepOrder {
  readonly saw: number;
  readonly at?: number;
}
interface LearningState {
  readonly count: number;
  readonly steps: Readonly<Record<string, StepOrder>>;
}
interface AgentKnowledge extends KnowledgeOf<'later'> {
  per(field: string): KnowledgeOf<'later'>;
}
interface ArtifactStore {
  put(content: Uint8Array): Promise<ArtifactReference>;
  get(reference: ArtifactReference): Promise<Uint8Array>;
  preview?(reference: ArtifactReference, length: number): Promise<Uint8Array>;
  record(name: string, content: Uint8Array): Promise<Uint8Array>;
  recall(name: string): Promise<Uint8Array | undefined>;
  listRecords?(folder: string): AsyncIterable<ListedRecord>;
  removeRecords?(folder: string): Promise<number>;
  removeRecord?(name: string): Promise<void>;
}
interface ListedRecord {
  readonly name: string;
  readonly writtenAt: number;
}
declare class FileArtifactStore implements ArtifactStore {
  readonly folder: string;
  constructor(folder: string);
  put(content: Uint8Array): Promise<ArtifactReference>;
  get(reference: ArtifactReference): Promise<Uint8Array>;
  preview(reference: ArtifactReference, length: number): Promise<Uint8Array>;
  record(name: string, content: Uint8Array): Promise<Uint8Array>;
  recall(name: string): Promise<Uint8Array | undefined>;
  listRecords(folder: string): AsyncIterable<ListedRecord>;
  removeRecords(folder: string): Promise<number>;
  removeRecord(name: string): Promise<void>;
}
interface AgentLog {
  debug(message: string, attributes?: Record<string, unknown>): void;
  info(message: string, attributes?: Record<string, unknown>): void;
  warn(message: string, attributes?: Record<string, unknown>): void;
  error(message: string, attributes?: Record<string, unknown>): void;
}
interface HandedBack {
  readonly attemptsUsed: number;
  readonly checkpoint?: unknown;
  readonly called?: true;
  readonly waited?: true;
  readonly held?: number;
  readonly missed?: number;
  readonly outages?: number;
  readonly throttled?: number;
}
interface AskedQuestion {
  readonly name: string;
  readonly question: string;
  readonly options?: readonly string[];
  readonly about?: Stored;
  readonly from?: readonly string[];
  readonly purpose?: 'toolApproval' | 'browserCalls' | 'other';
  readonly hash: string;
}
type GivenAnswer = {
  readonly name: string;
  readonly hash: string;
} & (
  | {
      readonly kind: 'answered';
      readonly answer: string;
      readonly by: string;
      readonly note: string;
      readonly at: number;
    }
  | {
      readonly kind: 'expired';
    }
);
interface Question$1 {
  readonly name: string;
  readonly question: string;
  readonly options?: readonly string[];
  readonly about?: unknown;
  readonly answerWithin?: Duration;
  readonly from?: readonly string[];
}
interface Answer {
  readonly answer: string;
  readonly by: string;
  readonly note: string;
  readonly at: number;
}
type Ask = (question: Question$1) => Promise<Answer>;
interface CallTrace<Result> {
  readonly operation?: 'embeddings';
  readonly request?: () => CallFacts;
  readonly result?: (result: Result) => CallFacts;
}
interface CallFacts {
  readonly attributes?: Readonly<Record<string, string | number | string[] | undefined>>;
  readonly content?: () => Readonly<Record<string, unknown>>;
  readonly error?: string | undefined;
}
interface PromptMessage {
  readonly role: 'system' | 'user' | 'assistant' | 'tool';
  readonly content: readonly PromptPart[];
}
type PromptPart =
  | {
      readonly type: 'text' | 'reasoning';
      readonly text: string;
    }
  | {
      readonly type: 'file';
      readonly mediaType: string;
      readonly name?: string;
      readonly bytes?: number;
      readonly url?: string;
    }
  | {
      readonly type: 'tool-call';
      readonly tool: string;
      readonly id: string;
      readonly input: unknown;
    }
  | {
      readonly type: 'tool-result';
      readonly tool: string;
      readonly id: string;
      readonly output: unknown;
      readonly failed?: true;
    };
interface Call<Result> {
  readonly kind: 'model' | 'tool';
  readonly name: string;
  readonly request: unknown;
  readonly unordered?: true;
  readonly reserves?: MaximumCost;
  readonly reservesLess?: (asked: MaximumCost, short: Shortfall) => MaximumCost | undefined;
  readonly run: (reserved?: MaximumCost) => Promise<Result>;
  readonly usageOf?: (result: Result) => ModelUsage;
  readonly unpaid?: (error: unknown) => boolean;
  readonly messages?: () => readonly PromptMessage[];
  readonly trace?: CallTrace<Result> | false;
}
interface RecordedCalls {
  run<Result>(call: Call<Result>): Promise<Result>;
  progress?(): Promise<CallProgress>;
}
interface CallProgress {
  readonly agent: string;
  readonly isReplaying: boolean;
}
interface ModelV4 {
  readonly specificationVersion: 'v4';
  readonly provider: string;
  readonly modelId: string;
}
type LanguageModelOption =
  | string
  | LanguageModelV3
  | (ModelV4 & {
      readonly doGenerate: unknown;
      readonly doStream: unknown;
    });
type EmbeddingModelOption =
  | string
  | EmbeddingModelV3
  | (ModelV4 & {
      readonly doEmbed: unknown;
    });
interface RecordedToolOptions<Input> {
  readonly approval?: boolean | ((input: Input) => boolean | PromiseLike<boolean>);
}
interface ModelAccess<ToolContext> {
  readonly model: (model?: LanguageModelOption) => LanguageModelV3;
  readonly embeddingModel: (model: EmbeddingModelOption) => EmbeddingModelV3;
  readonly tool: <Input, Output>(
    name: string,
    run: (input: Input, context: ToolContext) => Output,
    options?: RecordedToolOptions<NoInfer<Input>>,
  ) => (input: Input) => Promise<Awaited<Output>>;
}
interface EffectLedger {
  begin(effect: Effect, intent: Intent, replaces?: string): Promise<EffectStanding>;
  settle(effect: Effect, outcome: Stored): Promise<Settlement>;
  withdraw(effect: Effect, intentId: string): Promise<void>;
  tombstone(action: string): Promise<void>;
  isTombstoned(action: string): Promise<boolean>;
  erase?(action: string): Promise<number>;
}
interface Effect {
  readonly action: string;
  readonly agent: string;
  readonly name: string;
}
interface Intent {
  readonly id: string;
  readonly resolutions: number;
  readonly attemptAt: number;
}
interface ActionRecord {
  readonly effects: readonly EffectRecord[];
  readonly undoneAt?: number;
}
interface EffectRecord extends Pick<Effect, 'agent' | 'name'> {
  readonly intent?: Intent;
  readonly outcome?: Stored;
}
type EffectStanding =
  | {
      readonly kind: 'fresh';
    }
  | {
      readonly kind: 'done';
      readonly outcome: Stored;
    }
  | {
      readonly kind: 'unknown';
      readonly intent: Intent;
    }
  | {
      readonly kind: 'undone';
    };
interface Settlement {
  readonly outcome: Stored;
  readonly undone: boolean;
}
interface OnceOptions<Result> {
  reconcile?: () => Promise<Reconciled<Result>>;
  notApplied?: (error: unknown) => boolean;
}
type Reconciled<Result> =
  | {
      done: true;
      result: Result;
    }
  | {
      done: false;
    };
type Once = <Result>(
  name: string,
  run: () => Promise<Result> | Result,
  options?: OnceOptions<Result>,
) => Promise<Result>;
interface Approval {
  readonly answerWithin?: number;
  readonly validFor?: number;
}
interface HumanAnswer {
  readonly step: string;
  readonly answer: string;
  readonly hash: string;
  readonly note: string;
  readonly by?: string;
}
declare const QUORUMS: readonly ['majority', 'twoThirds', 'unanimous'];
type Quorum = (typeof QUORUMS)[number];
interface Vote {
  readonly agents: readonly string[];
  readonly quorum?: Quorum;
  readonly requireQuorum?: boolean;
  readonly choices?: readonly unknown[];
  readonly timeLimit?: number;
}
interface Ballot {
  readonly choice: unknown;
  readonly reason?: string;
}
interface CastBallot extends Ballot {
  readonly voter: number;
  readonly agent: string;
}
interface Tally {
  readonly choice: unknown;
  readonly ballots: number;
}
type Undecided = 'tie' | 'noQuorum' | 'noBallots' | 'timeLimit';
interface VoteOutcome {
  readonly choice: unknown;
  readonly by: 'quorum' | 'leader';
  readonly term: number;
  readonly tally: readonly Tally[];
  readonly voters: number;
  readonly reason?: string;
}
interface StoredFolder extends ArtifactReference {
  readonly type: 'folder';
  readonly files: number;
}
interface WithWorkspace<Result> {
  readonly result: Result;
  readonly workspace: StoredFolder;
}
interface InternalStepFields {
  readonly call?: CallOrigin;
  readonly run?: {
    readonly parses?: true;
    readonly sharesKnowledge?: true;
  };
  readonly wait?: Wait;
  readonly map?: MapCall;
  readonly storedInput?: Stored;
  readonly conversation?: Stored<string>;
  readonly workspace?: StoredFolder;
  readonly callerChanges?: readonly ArtifactReference[];
}
interface MapCall {
  readonly task: string;
  readonly atOnce: number;
  readonly hasDefaultAtOnce?: true;
}
interface Mapped {
  readonly by: string;
  readonly untrusted?: string;
}
interface CallOrigin {
  readonly by: string;
  readonly key: string;
  readonly place?: string;
  readonly toolCallId?: string;
  readonly after: number;
  readonly untrusted?: string;
  readonly spare?: true;
  readonly correctable?: true;
  readonly queued?: true;
  readonly mayRepeat?: string;
}
interface Wait {
  readonly message?: string;
  readonly until?: number;
}
interface Delivery {
  readonly step: string;
  readonly at: number;
}
interface CallerState {
  readonly since: number;
  readonly delivered: readonly Delivery[];
  readonly lost?: readonly string[];
  readonly postponed?: readonly string[];
  readonly unfinished?: readonly string[];
  readonly logged?: Logged;
  readonly full?: true;
}
interface Logged {
  readonly agent: string;
  readonly count: number;
  readonly untrusted?: string;
}
interface CallsState {
  readonly seed: string;
  readonly callers: Readonly<Record<string, CallerState>>;
  readonly ended: readonly string[];
}
interface TaskMessage {
  readonly id: string;
  readonly name: string;
  readonly data: Stored;
  readonly sentAt: number;
}
interface Mailbox {
  readonly ids: readonly string[];
  readonly unread: readonly TaskMessage[];
}
interface Plan {
  readonly steps: readonly Step[];
  readonly result?: string;
  readonly sharesKnowledge?: boolean;
}
type Step = AgentStep | VoteStep;
interface AgentStep extends StepBase {
  readonly agent: string;
  readonly vote?: undefined;
  readonly kind?: StepKind;
  readonly compensate?: false | CompensatingAgent;
  readonly approval?: Approval;
  readonly policy?: StepPolicy;
}
interface CompensatingAgent {
  readonly agent: string;
  readonly input?: unknown;
}
interface VoteStep extends StepBase {
  readonly vote: Vote;
  readonly agent?: undefined;
  readonly kind?: undefined;
  readonly compensate?: undefined;
  readonly approval?: undefined;
  readonly policy?: undefined;
}
interface StepBase extends InternalStepFields {
  readonly id: string;
  readonly instruction: string;
  readonly needs?: readonly string[];
  readonly input?: unknown;
}
interface PlanProblem {
  readonly code:
    | 'NotAPlan'
    | 'NoSteps'
    | 'TooManySteps'
    | 'TooManyNeeds'
    | 'TooManyVoters'
    | 'TooLarge'
    | 'StepInvalid'
    | 'DuplicateStep'
    | 'UnknownAgent'
    | 'UnknownNeed'
    | 'CyclicNeeds'
    | 'PivotMisplaced';
  readonly step?: string;
  readonly path?: readonly (string | number)[];
  readonly message: string;
}
declare const VALUE: unique symbol;
type ReferenceTo<Value> = import('cadre').ReferenceTo<Value>;
type OutputReference<Value> = ReferenceTo<Value> & FieldsOf<NonNullable<Value>>;
type Primitive = string | number | boolean | bigint | symbol | null | undefined;
type FieldsOf<Value> = Value extends Primitive
  ? unknown
  : Value extends readonly (infer Item)[]
    ? {
        readonly [index: number]: OutputReference<Item>;
      }
    : {
        readonly [Field in keyof Value]-?: OutputReference<Exclude<Value[Field], undefined>>;
      };
type WithReferences<Value> = unknown extends Value ? unknown : ReferenceTo<Value> | PartsOf<Value>;
type PartsOf<Value> = Value extends Primitive
  ? Value
  : {
      readonly [Field in keyof Value]: WithReferences<Value[Field]>;
    };
interface AgentLike {
  readonly name: string;
  readonly input: StandardSchemaV1;
  readonly output: StandardSchemaV1;
  act(input: never, context: never): unknown;
}
type InputOf<Agent extends AgentLike> =
  unknown extends StandardSchemaV1.InferInput<Agent['input']>
    ? Parameters<Agent['act']>[0]
    : StandardSchemaV1.InferInput<Agent['input']>;
type OutputOf<Agent extends AgentLike> = StandardSchemaV1.InferOutput<Agent['output']>;
interface PlannedStep<Output = unknown> {
  readonly id: string;
  readonly output: OutputReference<Output>;
}
interface CommonOptions$1 {
  readonly id?: string;
  readonly instruction?: string;
  readonly needs?: readonly PlannedStep[];
}
interface StepOptions<Output = unknown> extends CommonOptions$1, Pick<AgentStep, 'kind' | 'policy'> {
  readonly approval?: true | Approval;
  readonly compensate?: false | Undoing<Output>;
}
interface Undoing<Output = unknown> {
  readonly agent: AgentLike;
  readonly input?: (output: OutputReference<Output>) => unknown;
}
type VoteOptions = CommonOptions$1 & Omit<Vote, 'agents'>;
type AgentOf<Who> = Who extends AgentLike
  ? Who
  : Who extends readonly (infer Agent extends AgentLike)[]
    ? Agent
    : never;
type OptionsOf<Who> = Who extends AgentLike ? StepOptions<OutputOf<Who>> : VoteOptions;
type StepOutputOf<Who> = Who extends AgentLike ? OutputOf<Who> : VoteOutcome;
declare function step<const Who extends AgentLike | readonly AgentLike[]>(
  who: Who,
  input: WithReferences<InputOf<AgentOf<Who>>>,
  options?: OptionsOf<Who>,
): PlannedStep<StepOutputOf<Who>>;
interface MappedRows<Output = unknown> extends ArtifactReference {
  readonly type: 'rows';
  readonly count: number;
  readonly types?: {
    readonly output: Output;
  };
}
interface MapResult<Output = unknown> {
  readonly rows: MappedRows<Output>;
  readonly completed: number;
  readonly failed: number;
}
type MappedRow<Output = unknown> = {
  readonly row: number;
  readonly id?: string | number;
} & (
  | {
      readonly kind: 'completed';
      readonly output: Output;
    }
  | {
      readonly kind: 'failed';
      readonly failure: FailureInfo;
    }
);
interface Trust {
  readonly trusted?: boolean;
}
type AgentCallOptions<Output = unknown> = Omit<StepOptions<Output>, 'needs'> &
  Trust & {
    readonly conversation?: boolean | string;
  };
type VoteCallOptions = Omit<VoteOptions, 'needs'> & Trust;
type InputOfAll<Agents> = (Agents extends AgentLike ? (input: InputOf<Agents>) => void : never) extends (
  input: infer Input,
) => void
  ? Input
  : never;
type AsJson<Value> = unknown extends Value
  ? Value
  : Value extends string | number | boolean
    ? Value
    : Value extends {
          toJSON(): infer Json;
        }
      ? Json
      : Value extends (infer Item)[]
        ? Item[] extends Value
          ? AsJson<Item>[]
          : FieldsAsJson<Value>
        : Value extends FieldsAsJson<Value>
          ? Value
          : FieldsAsJson<Value>;
type FieldsAsJson<Value> = {
  [Key in keyof Value]: AsJson<Value[Key]>;
};
interface TaskLike<Input, Result> {
  readonly name: string;
  readonly types?: {
    readonly input: Input;
    readonly result: Result;
  };
  readonly act?: never;
}
interface CallAgent {
  <Input, Result>(
    task: TaskLike<Input, Result>,
    input: NoInfer<Input>,
    options?: Pick<AgentCallOptions, 'id' | 'instruction' | 'trusted'>,
  ): Promise<AsJson<Result>>;
  <const Who extends AgentLike | readonly AgentLike[]>(
    who: Who,
    input: InputOfAll<AgentOf<Who>>,
    options?: Who extends AgentLike ? AgentCallOptions<OutputOf<Who>> : VoteCallOptions,
  ): Promise<AsJson<StepOutputOf<Who>>>;
}
interface MapOptions extends Pick<AgentCallOptions, 'id' | 'trusted'> {
  readonly atOnce?: number;
}
type MapTask = import('cadre').RunContext['map'];
interface AgentContext extends ScopeFields {
  readonly goal: string;
  readonly generatedGoal?: true;
  readonly instruction: string;
  readonly inputFrom: readonly string[];
  readonly step: string;
  readonly caller?: string;
  readonly conversation?: Stored<string>;
  readonly workspace?: StoredFolder;
  readonly task: string;
  readonly parent: ParentTask;
  readonly signal: AbortSignal;
  readonly idempotencyKey: string;
  readonly term: number;
  readonly attempt: number;
  readonly resolutions: number;
  readonly lastCheckpoint: unknown;
  readonly checkpoint: (value: unknown) => void;
  readonly heartbeat: () => void;
  readonly stream: {
    write(text: string | StreamedPart): void;
  }['write'];
  readonly once: Once;
  readonly calls: RecordedCalls;
  readonly model: ModelAccess<never>['model'];
  readonly embeddingModel: ModelAccess<never>['embeddingModel'];
  readonly tool: ModelAccess<Omit<AgentContext, 'call' | 'calls' | 'checkpoint' | 'lastCheckpoint'>>['tool'];
  readonly ask: Ask;
  readonly call: CallAgent;
  readonly decide: (decision: Decision) => void;
  readonly knowledge: AgentKnowledge;
  readonly artifacts: ArtifactStore;
  readonly log: AgentLog;
}
type Outcome =
  | 'failure'
  | 'final'
  | 'ignored'
  | {
      readonly paced: number;
    };
interface BreakerPolicy {
  key?: string;
  failureRate?: number;
  slowCallRate?: number;
  slowCallDuration?: Duration;
  window?:
    | {
        calls: number;
      }
    | {
        seconds: number;
      };
  minimumCalls?: number;
  cooldown?: Duration;
  cooldownMax?: Duration;
  probes?: number;
  maxProbeTime?: Duration;
  classify?: (error: unknown) => Outcome | undefined;
}
type OnOpenPolicy =
  | 'wait'
  | 'fail'
  | {
      readonly fallback:
        | string
        | {
            readonly name: string;
          };
    };
interface AgentPolicy extends Partial<TimeLimits<Duration>> {
  retry?: Partial<RetrySettings<Duration>>;
  local?: boolean;
  breaker?: BreakerPolicy;
  onOpen?: OnOpenPolicy;
}
type CompensationPolicy = Pick<AgentPolicy, 'startToClose' | 'heartbeatTimeout' | 'retry'>;
declare const MAIN = 'main';
declare const LEADER_WORK: readonly ['plan', 'assign', 'arbitrate', 'aggregate'];
type LeaderWork = (typeof LEADER_WORK)[number];
type EnvelopeKind = 'act' | 'undo' | 'lead' | 'lock' | LeaderWork;
interface Envelope extends TaskScope {
  readonly root: string;
  readonly step: string;
  readonly kind: EnvelopeKind;
  readonly term: number;
  readonly version: 1;
  readonly budget?: Spending;
}
interface AgentThrottle {
  key?: string | ((task: ScopeFields) => string);
  atOnce?: number;
  perSecond?: number;
}
interface AgentDefinition<Input, Output> {
  name: string;
  description: string;
  skills?: readonly string[];
  pool?: string;
  input: StandardSchemaV1<unknown, Input>;
  output: StandardSchemaV1<unknown, Output>;
  policy?: AgentPolicy;
  agents?: readonly AnyAgent$1[];
  trusted?: boolean;
  budget?: DailyBudget;
  throttle?: AgentThrottle;
  memory?: AgentMemory;
  act(input: Input, context: AgentContext): Promise<Output> | Output;
  compensate?(undo: Undo<Input, Output>, context: AgentContext): Promise<void> | void;
  compensation?: CompensationPolicy;
  settings?: readonly (string | number | undefined)[];
  resumable?: boolean;
}
interface AgentMemory {
  replicas?: number;
  maxEntries?: number;
}
interface Undo<Input, Output> {
  readonly input: Input;
  readonly outcome: StepOutcome;
  readonly output?: Output;
  readonly reason: FailureInfo;
  readonly action: string;
}
interface Agent<Input = unknown, Output = unknown> extends AgentDefinition<Input, Output> {
  readonly skills: readonly string[];
  readonly resolvedPolicy: ResolvedPolicy;
  readonly replicas: number;
  readonly maxEntries: number;
  readonly breakerSettings?: BreakerSettings;
}
type AnyAgent$1 = Agent<any, any>;
interface AgentSchemas<Name extends string, Input, Given, Put> {
  readonly name: Name;
  readonly input: StandardSchemaV1<Given, Input>;
  readonly output: StandardSchemaV1<unknown, Put>;
}
declare function defineAgent<
  Input,
  Output,
  const Name extends string = string,
  Given = unknown,
  Put extends Output = Output,
>(
  definition: AgentDefinition<Input, Output> & AgentSchemas<Name, Input, Given, Put>,
): Agent<Input, Output> & AgentSchemas<Name, Input, Given, Put>;
type ProgramVariables = Readonly<Record<string, string | true>>;
type CommandContext = Pick<
  AgentContext,
  'goal' | 'instruction' | 'inputFrom' | 'step' | 'task' | 'idempotencyKey'
>;
interface CommandAgentDefinition<Input, Output>
  extends Omit<AgentDefinition<Input, Output>, 'input' | 'output' | 'act'> {
  readonly command: string;
  readonly args?: readonly string[] | ((input: Input, context: CommandContext) => readonly string[]);
  readonly stdin?: (input: Input, context: CommandContext) => string;
  readonly root: string;
  readonly cwd?: string | ((input: Input, context: CommandContext) => string);
  readonly env?: ProgramVariables;
  readonly exitCodes?: {
    readonly final?: readonly number[];
  };
  readonly maxOutputBytes?: number;
  readonly input?: StandardSchemaV1<unknown, Input>;
  readonly output?: StandardSchemaV1<unknown, Output>;
}
declare function commandAgent<Input = unknown, Output = string, const Name extends string = string>(
  definition: CommandAgentDefinition<Input, Output> & {
    readonly name: Name;
  },
): Agent<Input, Output> & {
  readonly name: Name;
};
type TenantBudget = DailyBudget | ((tenant: string) => DailyBudget | undefined);
interface Schedule<Input = unknown> extends TaskScope {
  readonly cron: string;
  readonly timeZone?: string;
  readonly input: Input;
  readonly budget?: Budget;
}
interface DeclaredSchedule {
  readonly settings: Schedule & {
    readonly timeZone: string;
  };
  checkInput(): Promise<unknown>;
}
interface SchedulableTask {
  readonly name: string;
  readonly schedule?: DeclaredSchedule;
}
interface ScheduleStatus extends Schedule {
  readonly task: string;
  readonly timeZone: string;
  readonly state: 'active' | 'paused' | 'notApplied';
  readonly pending?: Exclude<ScheduleChange['change'], 'none'>;
  readonly nextAt?: number;
  readonly lastTask?: string;
  readonly skipped: number;
}
interface ScheduleChange {
  readonly task: string;
  readonly change: 'create' | 'update' | 'delete' | 'none';
}
interface RunContext extends ScopeFields {
  readonly call: CallAgent;
  readonly map: MapTask;
  readonly sleep: (duration: Duration) => Promise<void>;
  readonly ask: (
    question:
      | string
      | (Omit<Question$1, 'name'> & {
          readonly name?: string;
        }),
  ) => Promise<Omit<Answer, 'at'>>;
  readonly receive: <Data = unknown>(name: string, options?: ReceiveOptions<Data>) => Promise<NoInfer<Data>>;
  readonly now: () => number;
  readonly random: () => number;
}
interface ReceiveOptions<Data = unknown> {
  readonly schema?: StandardSchemaV1<unknown, Data>;
  readonly within?: Duration;
}
interface CommonDefinition<Schema extends StandardSchemaV1, Name extends string> {
  readonly name: Name;
  readonly description: string;
  readonly input: Schema;
  readonly schedule?: Schedule<NoInfer<StandardSchemaV1.InferInput<Schema>>>;
}
interface SharingOption {
  readonly sharesKnowledge?: boolean;
}
interface QueueOption<Schema extends StandardSchemaV1> {
  readonly queue?: (input: StandardSchemaV1.InferOutput<Schema>) => string;
}
interface RunTaskDefinition<Schema extends StandardSchemaV1, Result, Name extends string>
  extends CommonDefinition<Schema, Name>,
    QueueOption<Schema>,
    SharingOption {
  run(input: StandardSchemaV1.InferOutput<Schema>, context: RunContext): Result;
}
interface PlannedTaskDefinition<
  Schema extends StandardSchemaV1,
  Returned extends PlannedStep,
  Name extends string,
> extends CommonDefinition<Schema, Name>,
    QueueOption<Schema>,
    SharingOption {
  plan(input: StandardSchemaV1.InferOutput<Schema>): Returned;
}
interface WorkflowTaskDefinition<Schema extends StandardSchemaV1, Result, Name extends string>
  extends CommonDefinition<Schema, Name> {
  workflow(input: StandardSchemaV1.InferOutput<Schema>): Promise<Result>;
}
type GivenRunContext = Omit<RunContext, 'map'> & Partial<Pick<RunContext, 'map'>>;
interface Task<Input = unknown, Result = unknown, Name extends string = string> {
  readonly name: Name;
  readonly description: string;
  readonly input: StandardSchemaV1;
  readonly schedule?: DeclaredSchedule;
  readonly sharesKnowledge?: true;
  readonly queue?: (input: unknown) => string;
  readonly run?: (input: unknown, context: GivenRunContext) => unknown;
  readonly plan?: (input: unknown) => Plan;
  readonly planCode?: string;
  readonly workflow?: string;
  readonly types?: {
    readonly input: Input;
    readonly result: Result;
  };
}
type ResultOf<Returned extends PlannedStep> = Returned extends PlannedStep<infer Result> ? Result : never;
declare function defineTask<Schema extends StandardSchemaV1, Result, const Name extends string>(
  definition: RunTaskDefinition<Schema, Result, Name>,
): Task<StandardSchemaV1.InferInput<Schema>, Awaited<Result>, Name>;
declare function defineTask<Schema extends StandardSchemaV1, Result, const Name extends string>(
  definition: WorkflowTaskDefinition<Schema, Result, Name>,
): Task<StandardSchemaV1.InferInput<Schema>, Result, Name>;
declare function defineTask<
  Schema extends StandardSchemaV1,
  Returned extends PlannedStep,
  const Name extends string,
>(
  definition: PlannedTaskDefinition<Schema, Returned, Name>,
): Task<StandardSchemaV1.InferInput<Schema>, ResultOf<Returned>, Name>;
declare function defineTask<Schema extends StandardSchemaV1>(
  definition:
    | (RunTaskDefinition<Schema, unknown, string> & {
        plan?: never;
      })
    | (PlannedTaskDefinition<Schema, PlannedStep, string> & {
        run?: never;
      }),
): Task<StandardSchemaV1.InferInput<Schema>>;
declare const person: Agent<
  {
    question?: string | undefined;
    options?: string[] | undefined;
    about?: unknown;
    answerWithin?: string | number | undefined;
    from?: string[] | undefined;
    needs: Record<string, unknown>;
  },
  {
    answer: string;
    by: string;
    note: string;
  }
> &
  AgentSchemas<
    'person',
    {
      question?: string | undefined;
      options?: string[] | undefined;
      about?: unknown;
      answerWithin?: string | number | undefined;
      from?: string[] | undefined;
      needs: Record<string, unknown>;
    },
    {
      question?: string | undefined;
      options?: string[] | undefined;
      about?: unknown;
      answerWithin?: string | number | undefined;
      from?: string[] | undefined;
      needs?: Record<string, unknown> | undefined;
    },
    {
      answer: string;
      by: string;
      note: string;
    }
  >;
type EncryptionKeys = string | (() => string | Promise<string>);
interface Keyring {
  seal(bytes: Uint8Array, context: string): Promise<Uint8Array>;
  open(bytes: Uint8Array, context: string): Promise<Uint8Array>;
}
type TemporalPlugin = ClientPlugin & ConnectionPlugin & NativeConnectionPlugin & WorkerPlugin & BundlerPlugin;
interface TemporalExtensions {
  dataConverter?: DataConverter;
  interceptors?: WorkerInterceptors;
  plugins?: readonly TemporalPlugin[];
  encryptionKeys?: EncryptionKeys;
}
type Leadership = 'elected' | 'server';
interface CadreConfig extends TemporalExtensions {
  cadre?: string;
  agents?: readonly AnyAgent$1[];
  tasks?: readonly Task[];
  embedded?: boolean;
  budget?: DailyBudget;
  tenantBudget?: TenantBudget;
  leadership?: Leadership;
  lease?: Duration;
  onQuestion?: NonNullable<Hooks['onQuestion']>;
  onEnd?: NonNullable<Hooks['onEnd']>;
  onTurnEnd?: NonNullable<Hooks['onTurnEnd']>;
  workflows?: string;
  activities?: object;
}
declare function defineConfig(config: CadreConfig): CadreConfig;
declare function defineTeam(config: CadreConfig): CadreConfig & {
  readonly agents: readonly AnyAgent$1[];
  readonly tasks: readonly Task[];
};
interface ModelObject {
  readonly specificationVersion: 'v3' | 'v4';
  readonly provider: string;
  readonly modelId: string;
  readonly supportedUrls: LanguageModelV3['supportedUrls'];
  doGenerate(options: any): PromiseLike<any>;
  doStream(options: any): PromiseLike<any>;
}
type AcceptedModel =
  | string
  | ModelObject
  | (Omit<ModelObject, 'specificationVersion'> & {
      readonly specificationVersion: 'v2';
    });
interface MessageWithFiles {
  readonly role: 'user';
  readonly content: readonly (Exclude<UserPart, string> | StoredFile)[];
}
type UserPart = Extract<
  ModelMessage,
  {
    role: 'user';
  }
>['content'][number];
type PromptContext = Omit<AgentContext, 'call'>;
type Prompt =
  | string
  | readonly (TextPart$1 | ImagePart | FilePart | StoredFile)[]
  | readonly (ModelMessage | MessageWithFiles)[];
type AcceptedPrompt = Prompt | Version7Prompt;
type Version7Prompt =
  | readonly (Version7UserPart | StoredFile)[]
  | readonly {
      readonly role: 'system' | 'user' | 'assistant' | 'tool';
      readonly content: string | readonly (Version7UserPart | Version7AnswerPart | StoredFile)[];
    }[];
type Version7UserPart =
  | {
      readonly type: 'text';
      readonly text: string;
    }
  | {
      readonly type: 'image';
      readonly image: string | object;
    }
  | {
      readonly type: 'file';
      readonly mediaType: string;
      readonly data: string | object;
    };
type Version7AnswerPart =
  | {
      readonly type: 'reasoning';
      readonly text: string;
    }
  | {
      readonly type: 'tool-call' | 'tool-result';
      readonly toolCallId: string;
      readonly toolName: string;
    }
  | {
      readonly type: 'custom' | 'reasoning-file' | 'tool-approval-request' | 'tool-approval-response';
    };
type PromptFunction<Input, Result = Prompt> = (
  input: Input,
  context: PromptContext,
) => Result | Promise<Result>;
interface DataPart {
  readonly type: `data-${string}`;
  readonly id?: string;
  readonly data: unknown;
}
type MessageFunction<Input, Result = AcceptedPrompt> = (
  input: Input,
  context: PromptContext & {
    readonly dataParts?: readonly DataPart[];
  },
) => Result | Promise<Result>;
interface Delegate extends Pick<AgentCallOptions, 'approval' | 'policy' | 'trusted'> {
  readonly agent: AnyAgent$1 | Task;
  readonly onFailure?: 'fail' | 'return';
  readonly remembers?: boolean;
  readonly showActivity?: boolean;
  readonly background?: boolean;
  readonly allowWritesAfterUntrusted?: boolean;
}
interface TaskGoal {
  readonly goal: string;
  readonly generatedGoal?: true;
}
interface StepInputs extends TaskGoal {
  readonly instruction: string;
  readonly input?: unknown;
  readonly storedInput?: Stored;
  readonly caller?: string;
  readonly conversation?: Stored<string>;
  readonly workspace?: StoredFolder;
  readonly untrusted?: string;
  readonly outputs: Readonly<Record<string, Stored>>;
}
interface Suspension {
  readonly calls: readonly Step[];
  readonly policies: Readonly<Record<string, ResolvedPolicy>>;
  readonly delivered: readonly Delivery[];
  readonly lost?: readonly string[];
  readonly postponed?: readonly string[];
  readonly unfinished?: readonly string[];
  readonly since: number;
  readonly handedBack?: HandedBack;
  readonly logged?: Logged;
  readonly full?: true;
}
interface PinnedOptions {
  readonly options?: SagaOptions;
  readonly deadline?: number;
}
interface PinOutcome extends PinnedOptions {
  readonly policies: Readonly<Record<string, ResolvedPolicy>>;
}
interface TaskInput extends GivenSagaOptions, TaskScope {
  readonly goal: string;
  readonly generatedGoal?: true;
  readonly docs?: string;
  readonly plan?: Plan;
  readonly task?: string;
  readonly input?: unknown;
  readonly budget?: Budget;
  readonly parent?: ParentTask;
}
type RefusalCause = 'open' | 'halfOpen' | 'isolated' | 'paced' | 'failing' | 'setAside';
interface Refusal extends HandedBack {
  readonly breaker: string;
  readonly why: RefusalCause;
  readonly retryAfter: number;
  readonly began?: true;
}
interface ReportedCalls extends Tally$1 {
  readonly began: number;
  readonly ended: number;
}
interface BreakerReport {
  readonly holds?: {
    readonly worker: string;
    readonly turn: number;
    readonly permits: readonly string[];
  };
  readonly settings: BreakerSettings;
  readonly calls: readonly ReportedCalls[];
  readonly error?: string;
  readonly probes: readonly {
    readonly permit: string;
    readonly end: ProbeEnd;
  }[];
  readonly pacedFor?: number;
  readonly turnedAway?: {
    readonly beside: number;
  };
  readonly refused: number;
  readonly wanted: number;
  readonly repeats?: readonly Repeated[];
}
interface BreakerReply {
  readonly view: BreakerView;
  readonly permits: readonly string[];
  readonly waits?: readonly number[];
}
declare const BREAKER_COMMANDS: readonly ['trip', 'reset', 'isolate', 'release'];
type BreakerCommandKind = (typeof BREAKER_COMMANDS)[number];
interface Resume<State> {
  readonly snapshot: State;
  readonly origin: ResumeOrigin;
  readonly overrides: Readonly<Record<string, unknown>>;
}
type ResumeOrigin = {
  readonly workflowId: string;
  readonly runId: string;
} & (
  | {
      readonly kind: 'continuedAsNew';
      readonly startedAt?: number;
    }
  | {
      readonly kind: 'terminated';
      readonly at: number;
    }
  | {
      readonly kind: 'raised';
      readonly at: number;
    }
  | {
      readonly kind: 'forked';
      readonly number: number;
    }
);
interface Save {
  readonly target: string;
  readonly receipt: string;
  readonly row?: number;
  readonly coauthors?: readonly string[];
}
interface Saving {
  readonly done: readonly string[];
  readonly id?: string;
  readonly includedIn?: string;
  readonly retries?: number;
  readonly isSkipped?: true;
}
interface SaveState {
  readonly saves?: readonly Save[];
  readonly rowSaves?: Readonly<Record<string, Stored<readonly Save[]>>>;
  readonly undoneMaps?: readonly string[];
  readonly saving?: Saving;
  readonly parkedSave?: {
    readonly failure: FailureInfo;
    readonly undoing: boolean;
  };
  readonly savesUndone?: 'all' | 'skipped';
}
interface QueueState {
  readonly key: string;
  readonly behind?: string;
  readonly held?: true;
}
interface QueueHolder {
  readonly id: string;
  readonly needsResume: boolean;
}
type QueueEvent =
  | {
      readonly type: 'queued';
      readonly behind: string;
    }
  | {
      readonly type: 'dequeued';
    };
type ReleasedTaskPhase =
  | {
      readonly kind: 'planning';
    }
  | {
      readonly kind: 'running';
    }
  | {
      readonly kind: 'aggregating';
    }
  | {
      readonly kind: 'cancelling';
    }
  | {
      readonly kind: 'compensating';
    }
  | {
      readonly kind: 'awaitingApproval';
      readonly step: string;
    }
  | {
      readonly kind: 'awaitingAnswer';
      readonly step: string;
    }
  | {
      readonly kind: 'needsAttention';
      readonly step: string;
      readonly failure: FailureInfo;
    }
  | {
      readonly kind: 'completed';
    }
  | {
      readonly kind: 'failed';
      readonly failure: FailureInfo;
    }
  | {
      readonly kind: 'compensated';
      readonly failure: FailureInfo;
    }
  | {
      readonly kind: 'cancelled';
    }
  | {
      readonly kind: 'terminated';
      readonly how: 'terminated' | 'timedOut';
    };
type TaskPhase = ReleasedTaskPhase | Later<ReleasedTaskPhase, now.TaskPhase, 'kind'>;
type ReleasedStepState =
  | {
      readonly kind: 'waiting';
      readonly handedBack?: HandedBack;
    }
  | {
      readonly kind: 'awaitingApproval';
      readonly hash: string;
      readonly until?: number;
      readonly handedBack?: HandedBack;
    }
  | ({
      readonly kind: 'asking';
      readonly until?: number;
    } & AskedQuestion &
      HandedBack)
  | ({
      readonly kind: 'refused';
    } & Refusal)
  | {
      readonly kind: 'suspended';
      readonly handedBack?: HandedBack;
    }
  | {
      readonly kind: 'scheduled';
      readonly decisions?: Stored<readonly Decision[]>;
    }
  | {
      readonly kind: 'voting';
      readonly ballots: readonly CastBallot[];
      readonly spoiled: number;
      readonly withdrawn: number;
    }
  | {
      readonly kind: 'arbitrating';
      readonly ballots: readonly CastBallot[];
      readonly why: Undecided;
      readonly failure?: FailureInfo;
    }
  | {
      readonly kind: 'completed';
      readonly output: Stored;
      readonly decisions?: Stored<readonly Decision[]>;
      readonly knowledge?: Stored<readonly Operation[]>;
      readonly skipped?: string;
    }
  | {
      readonly kind: 'failed';
      readonly failure: FailureInfo;
    }
  | {
      readonly kind: 'parked';
      readonly failure: FailureInfo;
    }
  | {
      readonly kind: 'cancelled';
    };
type StepState = ReleasedStepState | Later<ReleasedStepState, now.StepState, 'kind'>;
interface TaskState extends TaskScope, SaveState {
  readonly version: 1;
  readonly own?: true;
  readonly root: string;
  readonly goal: string;
  readonly generatedGoal?: true;
  readonly docs?: string;
  readonly options?: SagaOptions;
  readonly deadline?: number;
  readonly budget?: TaskBudget;
  readonly locked?: true;
  readonly queue?: QueueState;
  readonly phase: TaskPhase;
  readonly term: number;
  readonly plan?: Plan;
  readonly planDecisions?: Stored<readonly Decision[]>;
  readonly plannedBy?: string;
  readonly defined?: true;
  readonly policies: Readonly<Record<string, ResolvedPolicy>>;
  readonly steps: Readonly<Record<string, StepState>>;
  readonly calls?: CallsState;
  readonly mailbox?: Mailbox;
  readonly assignments?: Readonly<Record<string, Assignment>>;
  readonly failures?: readonly FailureMark[];
  readonly cancellation?: 'requested' | 'timeLimit';
  readonly takenBack?: true;
  readonly reruns?: Readonly<Record<string, number>>;
  readonly row?: RowAddress;
  readonly mapped?: Mapped;
  readonly guardsRepeats?: true;
  readonly forkedMaps?: Readonly<Record<string, string>>;
  readonly attempted?: Readonly<Record<string, true>>;
  readonly resolutions?: Readonly<Record<string, number>>;
  readonly answers?: Readonly<Record<string, readonly GivenAnswer[]>>;
  readonly storedAnswers?: Readonly<Record<string, string>>;
  readonly approvals?: Readonly<
    Record<
      string,
      {
        readonly hash: string;
        readonly at: number;
      }
    >
  >;
  readonly timeUsed?: Readonly<Record<string, number>>;
  readonly stack?: readonly StackedEntry[];
  readonly compensations?: readonly Compensation[];
  readonly aggregated?: {
    readonly term: number;
    readonly by: string;
    readonly outputs?: Readonly<Record<string, Stored>>;
    readonly decisions?: Stored<readonly Decision[]>;
  };
  readonly learning?: LearningState;
  readonly remembered?: true;
  readonly usage?: Readonly<Record<string, readonly ModelUsage[]>>;
}
interface FailureMark {
  readonly step: string;
  readonly leaderFailures?: number;
  readonly final?: true;
}
interface RowAddress {
  readonly batch: string;
  readonly range: number;
  readonly row: number;
}
interface Assignment {
  readonly agent: string;
  readonly before: readonly string[];
  readonly fellBack?: number;
}
declare const INITIAL_TASK_STATE: TaskState;
interface TaskResult {
  readonly outputs: Readonly<Record<string, Stored>>;
  readonly term: number;
  readonly result?: string;
}
interface SourceField {
  readonly source?: string;
}
interface BatchTotals {
  readonly completed: number;
  readonly failed: number;
  readonly tasks: number;
  readonly usage: Readonly<Record<string, readonly ModelUsage[]>>;
}
interface MapRequest extends MapCall, Pick<StepInputs, 'input' | 'storedInput' | 'untrusted'> {
  readonly budget?: Budget;
  readonly forkOf?: string;
  readonly isRetried?: true;
  readonly outcome?: StepOutcome;
}
interface RowCounts {
  readonly batch: string;
  readonly total?: number;
  readonly completed: number;
  readonly failed: number;
  readonly spent: BatchTotals['usage'];
  readonly spentOnUndo?: BatchTotals['usage'];
  readonly isSettled?: true;
  readonly saves?: Stored<readonly Save[]>;
}
interface MapOutcome {
  readonly output: Stored;
  readonly rows: RowCounts;
  readonly failure?: FailureInfo;
  readonly cancelled?: true;
  readonly skipped?: number;
}
type Usage = readonly ModelUsage[];
type Decisions = Stored<readonly Decision[]>;
type ReleasedTaskEvent =
  | {
      readonly type: 'taskStarted';
      readonly root: string;
      readonly goal: string;
      readonly generatedGoal?: true;
      readonly docs?: string;
      readonly options?: SagaOptions;
      readonly deadline?: number;
      readonly budget?: TaskBudget;
      readonly context?: TaskContext;
      readonly tenant?: string;
      readonly mapped?: Mapped;
    }
  | ({
      readonly type: 'rowsCounted';
      readonly step: string;
    } & RowCounts)
  | {
      readonly type: 'taskResumed';
      readonly origin: ResumeOrigin;
      readonly snapshot: TaskState;
    }
  | {
      readonly type: 'planRequested';
      readonly term: number;
    }
  | {
      readonly type: 'planned';
      readonly plan: Plan;
      readonly policies: Readonly<Record<string, ResolvedPolicy>>;
      readonly by: string;
      readonly defined?: true;
      readonly queue?: string;
      readonly term: number;
      readonly decisions?: Decisions;
      readonly usage?: Usage;
    }
  | {
      readonly type: 'planFailed';
      readonly failure: FailureInfo;
    }
  | ({
      readonly type: 'pinned';
    } & PinOutcome)
  | {
      readonly type: 'stepAdded';
      readonly step: AgentStep;
    }
  | ({
      readonly type: 'stepSuspended';
      readonly step: string;
      readonly usage?: Usage;
    } & Suspension)
  | {
      readonly type: 'stepRechecked';
      readonly step: string;
    }
  | ({
      readonly type: 'messageArrived';
    } & TaskMessage)
  | {
      readonly type: 'messageIgnored';
      readonly id: string;
      readonly name: string;
      readonly why: 'repeated' | 'tooMany' | 'invalid';
    }
  | {
      readonly type: 'messageRead';
      readonly step: string;
      readonly id: string;
      readonly name: string;
    }
  | {
      readonly type: 'messageRejected';
      readonly step: string;
      readonly id: string;
      readonly name: string;
      readonly problem: string;
    }
  | {
      readonly type: 'queueRequested';
      readonly key: string;
    }
  | QueueEvent
  | {
      readonly type: 'lockRequested';
      readonly key: string;
    }
  | {
      readonly type: 'lockAcquired';
      readonly key: string;
    }
  | {
      readonly type: 'lockRefused';
      readonly key: string;
      readonly failure: FailureInfo;
    }
  | {
      readonly type: 'approvalRequested';
      readonly step: string;
      readonly hash: string;
      readonly until?: number;
    }
  | ({
      readonly type: 'approvalAnswered';
      readonly at?: number;
    } & HumanAnswer)
  | {
      readonly type: 'approvalTimedOut';
      readonly step: string;
    }
  | {
      readonly type: 'approvalWithdrawn';
      readonly step: string;
    }
  | ({
      readonly type: 'questionAsked';
      readonly step: string;
      readonly agent: string;
      readonly until?: number;
      readonly usage?: Usage;
      readonly storedAnswers?: string;
    } & AskedQuestion &
      HandedBack)
  | ({
      readonly type: 'questionAnswered';
      readonly step: string;
    } & Omit<
      GivenAnswer & {
        kind: 'answered';
      },
      'kind'
    >)
  | {
      readonly type: 'questionExpired';
      readonly step: string;
    }
  | {
      readonly type: 'questionWithdrawn';
      readonly step: string;
    }
  | {
      readonly type: 'leaderWorkReturned';
      readonly work: LeaderWork;
      readonly why: ReturnReason;
      readonly retryAfter?: number;
    }
  | {
      readonly type: 'assignRequested';
      readonly step: string;
      readonly term: number;
    }
  | {
      readonly type: 'assigned';
      readonly step: string;
      readonly agent: string;
      readonly policy: ResolvedPolicy;
      readonly by: string;
      readonly reason: string;
      readonly term: number;
      readonly decisions?: Decisions;
      readonly usage?: Usage;
    }
  | {
      readonly type: 'notAssigned';
      readonly step: string;
      readonly reason: string;
      readonly term: number;
      readonly decisions?: Decisions;
      readonly usage?: Usage;
    }
  | {
      readonly type: 'assignFailed';
      readonly step: string;
      readonly failure: FailureInfo;
    }
  | {
      readonly type: 'stepScheduled';
      readonly step: string;
      readonly agent: string;
      readonly term: number;
    }
  | {
      readonly type: 'stepStarted';
      readonly step: string;
      readonly attempt: number;
      readonly worker: string;
    }
  | ({
      readonly type: 'stepRetried';
      readonly step: string;
      readonly attempts: number;
      readonly failure?: FailureInfo;
    } & SourceField)
  | {
      readonly type: 'decisionsRecorded';
      readonly step: string;
      readonly decisions: Decisions;
    }
  | {
      readonly type: 'stepCompleted';
      readonly step: string;
      readonly output: Stored;
      readonly knowledge?: Stored<readonly Operation[]>;
      readonly usage?: Usage;
    }
  | ({
      readonly type: 'stepFailed';
      readonly step: string;
      readonly failure: FailureInfo;
    } & SourceField)
  | ({
      readonly type: 'stepParked';
      readonly step: string;
      readonly failure: FailureInfo;
    } & SourceField)
  | {
      readonly type: 'stepResolved';
      readonly step: string;
      readonly how: Resolution;
      readonly note: string;
      readonly inBulk?: true;
    }
  | {
      readonly type: 'stepCancelled';
      readonly step: string;
      readonly usage?: readonly ModelUsage[];
    }
  | ({
      readonly type: 'stepRefused';
      readonly step: string;
      readonly agent: string;
    } & Refusal)
  | ({
      readonly type: 'stepFellBack';
      readonly step: string;
      readonly agent: string;
      readonly from: string;
    } & Refusal)
  | ({
      readonly type: 'ballotRefused';
      readonly step: string;
      readonly voter: number;
      readonly agent: string;
    } & Pick<Refusal, 'breaker' | 'why' | 'retryAfter'>)
  | {
      readonly type: 'stepHandedBack';
      readonly step: string;
      readonly progressed?: true;
    }
  | {
      readonly type: 'ballotRequested';
      readonly step: string;
      readonly voter: number;
      readonly agent: string;
      readonly term: number;
    }
  | ({
      readonly type: 'ballotCast';
      readonly step: string;
      readonly late?: true;
      readonly decisions?: Decisions;
      readonly usage?: Usage;
    } & CastBallot)
  | ({
      readonly type: 'ballotSpoiled';
      readonly step: string;
      readonly voter: number;
      readonly agent: string;
      readonly failure: FailureInfo;
    } & SourceField)
  | {
      readonly type: 'ballotWithdrawn';
      readonly step: string;
      readonly voter: number;
      readonly agent: string;
      readonly usage?: readonly ModelUsage[];
    }
  | {
      readonly type: 'voteTimedOut';
      readonly step: string;
    }
  | {
      readonly type: 'arbitrationRequested';
      readonly step: string;
      readonly why: Undecided;
      readonly term: number;
    }
  | {
      readonly type: 'arbitrationFailed';
      readonly step: string;
      readonly failure: FailureInfo;
    }
  | {
      readonly type: 'voteDecided';
      readonly step: string;
      readonly outcome: VoteOutcome;
      readonly decisions?: Decisions;
      readonly usage?: Usage;
    }
  | {
      readonly type: 'aggregateRequested';
      readonly term: number;
    }
  | {
      readonly type: 'aggregated';
      readonly by: string;
      readonly term: number;
      readonly outputs?: Readonly<Record<string, Stored>>;
      readonly decisions?: Decisions;
      readonly usage?: Usage;
    }
  | {
      readonly type: 'aggregateFailed';
      readonly failure: FailureInfo;
    }
  | ({
      readonly type: 'compensationScheduled';
      readonly outcome: StepOutcome;
      readonly early?: true;
    } & StackEntry)
  | ({
      readonly type: 'compensationLate';
    } & StackEntry)
  | ({
      readonly type: 'compensationStarted';
      readonly attempt: number;
      readonly worker: string;
    } & StackEntry)
  | ({
      readonly type: 'compensated';
      readonly decisions?: Decisions;
      readonly usage?: Usage;
    } & StackEntry)
  | ({
      readonly type: 'compensationFailed';
      readonly failure: FailureInfo;
    } & StackEntry &
      SourceField)
  | {
      readonly type: 'compensationResolved';
      readonly step: string;
      readonly how: Resolution;
      readonly note: string;
      readonly inBulk?: true;
    }
  | {
      readonly type: 'remembered';
      readonly agents: readonly string[];
      readonly saves?: readonly Save[];
    }
  | {
      readonly type: 'rememberFailed';
      readonly failure: FailureInfo;
      readonly done?: readonly string[];
      readonly saves?: readonly Save[];
      readonly waits?: true;
      readonly undoing?: true;
    }
  | {
      readonly type: 'saveResolved';
      readonly how: Resolution;
      readonly note: string;
    }
  | {
      readonly type: 'savesUndone';
      readonly receipts: readonly string[];
      readonly maps: readonly string[];
    }
  | {
      readonly type: 'cancelRequested';
    }
  | {
      readonly type: 'timeLimitReached';
    }
  | {
      readonly type: 'continuedAsNew';
    }
  | {
      readonly type: 'taskCompleted';
      readonly undone?: true;
    }
  | {
      readonly type: 'taskFailed';
      readonly failure: FailureInfo;
    }
  | {
      readonly type: 'taskCancelled';
    }
  | {
      readonly type: 'taskTerminated';
      readonly how: 'terminated' | 'timedOut';
    };
type TaskEvent = ReleasedTaskEvent | Later<ReleasedTaskEvent, now.TaskEvent, 'type'>;
type ReturnReason = 'handedBack' | 'heartbeatLost' | 'staleTerm' | 'refused';
type TaskPart = TextPart | ToolCallPart | ToolResultPart | QuestionPart | StepPart | ResetPart;
interface CommonFields$1 {
  readonly cursor: string;
  readonly step: string;
  readonly agent: string;
}
interface TextPart extends CommonFields$1 {
  readonly type: 'text' | 'reasoning';
  readonly block: string;
  readonly text: string;
  readonly data?: StreamedPart;
}
interface ToolCallPart extends CommonFields$1 {
  readonly type: 'toolCall';
  readonly toolCallId: string;
  readonly tool: string;
  readonly input: unknown;
}
interface ToolResultPart extends CommonFields$1 {
  readonly type: 'toolResult';
  readonly toolCallId: string;
  readonly tool: string;
  readonly output?: unknown;
  readonly error?: string;
}
interface QuestionPart extends CommonFields$1 {
  readonly type: 'question';
  readonly question: string;
  readonly options?: readonly string[];
  readonly hash: string;
  readonly toolCallId?: string;
  readonly caller?: string;
}
interface StepPart extends CommonFields$1 {
  readonly type: 'step';
  readonly state: 'started' | 'completed' | 'failed' | 'cancelled' | 'undone';
  readonly caller?: string;
  readonly handoff?: true;
}
interface ResetPart extends CommonFields$1 {
  readonly type: 'reset';
  readonly blocks?: readonly string[];
}
type ToolApproval<Input = unknown> =
  | boolean
  | {
      check(input: Input): boolean | PromiseLike<boolean>;
    }['check'];
interface ToolApprovalRequest {
  readonly tool: string;
  readonly toolCallId: string;
  readonly input: unknown;
  readonly untrusted?: string;
}
interface ToolRights<Input = unknown> {
  readonly approval?: ToolApproval<Input>;
  readonly effect?: 'read' | 'write';
  readonly allowWritesAfterUntrusted?: boolean;
  readonly trusted?: boolean;
  readonly maxResultBytes?: number;
}
type ToolContext = Omit<AgentContext, 'call' | 'calls' | 'checkpoint' | 'lastCheckpoint'> & {
  readonly files?: Map<string, string>;
};
type ProviderOptions = SharedV3ProviderOptions;
type Model = string | ModelObject;
interface CheckedWork {
  readonly calls: Readonly<Record<string, number>>;
  readonly cutOff: boolean;
}
type McpToolRights = Pick<ToolRights, 'effect' | 'allowWritesAfterUntrusted' | 'approval'>;
interface CommonFields {
  readonly tools: 'all' | Readonly<Record<string, McpToolRights>>;
  readonly pinned?: string;
  readonly timeout?: Duration;
  readonly maxResultBytes?: number;
}
interface McpProgram extends CommonFields {
  readonly command: string;
  readonly args?: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
  readonly cwd?: string;
}
type PortableOAuthProvider = Omit<OAuthClientProvider, 'dpop'> & {
  dpop?(): unknown;
};
type TokenProvider = AuthProvider | PortableOAuthProvider;
interface McpAddress extends CommonFields {
  readonly url: string;
  readonly headers?:
    | ((scope: ScopeFields) => Readonly<Record<string, string>> | Promise<Readonly<Record<string, string>>>)
    | (() => Readonly<Record<string, string>> | Promise<Readonly<Record<string, string>>>);
  readonly authProvider?: TokenProvider | ((scope: ScopeFields) => TokenProvider | Promise<TokenProvider>);
}
type McpServer = McpProgram | McpAddress;
type McpServers = Readonly<Record<string, McpServer>>;
interface PreparedSettings<Chosen = Model> {
  readonly model?: Chosen | readonly Chosen[] | undefined;
  readonly providerOptions?: ProviderOptions | undefined;
  readonly maxSteps?: number | undefined;
  readonly activeTools?: readonly string[] | undefined;
  readonly options?: unknown;
  readonly breaker?: string | undefined;
}
declare const REASONING_EFFORTS: readonly ['none', 'minimal', 'low', 'medium', 'high', 'xhigh', 'max'];
type ReasoningEffort = (typeof REASONING_EFFORTS)[number];
interface ToolCompensation<Input = unknown> {
  compensate?(undo: Undo<Input, unknown>, context: AgentContext): Promise<void> | void;
}
interface ModelTool<Input = unknown> extends ToolRights<Input>, ToolCompensation<Input> {
  readonly description: string;
  readonly input: StandardSchemaV1<unknown, Input>;
  run(input: Input, context: ToolContext): unknown;
}
interface BrowserTool<Input = unknown>
  extends ToolRights<Input>,
    Pick<ModelTool<Input>, 'description' | 'input'> {
  readonly output?: StandardSchemaV1;
  readonly run?: never;
}
interface SdkTool<Input = unknown> extends ToolRights<Input>, ToolCompensation<Input> {
  readonly inputSchema: unknown;
  readonly description?: unknown;
  readonly needsApproval?: unknown;
  readonly execute?: ((input: Input, options: never) => unknown) | undefined;
}
type ModelTools<Inputs> = {
  readonly [Name in keyof Inputs]:
    | ModelTool<Inputs[Name]>
    | SdkTool<Inputs[Name]>
    | BrowserTool<Inputs[Name]>;
};
type EntryKind = 'file' | 'executable' | 'link' | 'folder';
type FileChange =
  | {
      readonly path: string;
      readonly kind: 'removed' | 'folder';
    }
  | {
      readonly path: string;
      readonly kind: 'file' | 'executable' | 'link';
      readonly content: Uint8Array;
    };
interface ListedFile {
  readonly path: string;
  readonly kind: EntryKind;
  readonly size: number;
  readonly stamp: string | number;
}
type IsIgnored = (path: string, isFolder: boolean) => boolean;
type Sandbox = (options: { readonly signal: AbortSignal }) => Promise<SandboxSession>;
interface SandboxSession {
  write(changes: readonly FileChange[]): Promise<void>;
  run(command: SandboxCommand): Promise<number>;
  list(isIgnored: IsIgnored): Promise<readonly ListedFile[]>;
  read(files: readonly ListedFile[]): Promise<readonly Uint8Array[]>;
  close(): Promise<void>;
}
interface SandboxCommand {
  readonly command: string;
  readonly network: boolean;
  readonly signal: AbortSignal;
  readonly onOutput: (text: string) => void;
}
interface WorkspaceOptions<Input = unknown> {
  readonly from?: PromptFunction<Input, StoredFolder | undefined>;
  readonly sandbox?: Sandbox;
  readonly setup?: string;
  readonly network?: boolean | 'setup';
  readonly rights?: Pick<
    ToolRights<{
      command: string;
    }>,
    'approval' | 'allowWritesAfterUntrusted'
  >;
  readonly timeLimit?: Duration;
}
type WorkspaceOption<Input> = true | NonNullable<WorkspaceOptions<Input>['from']> | WorkspaceOptions<Input>;
interface Common<Input, Output, Handoff, Prompted, Chosen>
  extends Omit<AgentDefinition<Input, Output>, 'input' | 'output' | 'act' | 'agents' | 'memory'> {
  readonly memory?: AgentMemory & {
    readonly per?: string;
  };
  readonly agents?: readonly (AnyAgent$1 | Task | Delegate)[];
  readonly handoffs?: readonly Handoff[];
  readonly input?: StandardSchemaV1<unknown, Input>;
  readonly prompt?: MessageFunction<NoInfer<Input>, Prompted>;
  readonly prepare?: PromptFunction<NoInfer<Input>, PreparedSettings<Chosen>>;
  readonly output?: StandardSchemaV1<unknown, Output>;
  readonly calls?: Readonly<
    Record<
      string,
      | number
      | {
          readonly min?: number;
          readonly max?: number;
        }
    >
  >;
  check?(
    this: void,
    output: NoInfer<Output>,
    work: CheckedWork & {
      readonly input: NoInfer<Input>;
    },
  ): string | undefined | Promise<string | undefined>;
  readonly maxSteps?: number;
  readonly stream?: boolean;
}
interface ModelAgentDefinition<Input, Output, Tools, Handoff = AnyAgent$1, Prompted = Prompt, Chosen = Model>
  extends Common<Input, Output, Handoff, Prompted, Chosen> {
  readonly model?: Chosen | readonly Chosen[];
  readonly instructions: string | PromptFunction<NoInfer<Input>, string>;
  readonly tools?: ModelTools<Tools>;
  readonly mcp?: McpServers;
  readonly temperature?: number;
  readonly maxOutputTokens?: number;
  readonly reasoningEffort?: ReasoningEffort;
  readonly providerOptions?: ProviderOptions;
}
interface WrappedAgentDefinition<Input, Output, Handoff = AnyAgent$1, Prompted = Prompt, Chosen = Model>
  extends Common<Input, Output, Handoff, Prompted, Chosen> {
  readonly agent: {
    readonly version: 'agent-v1';
    readonly tools: unknown;
    generate(options: never): unknown;
  };
  readonly instructions?: PromptFunction<NoInfer<Input>, string>;
  readonly rights?: Readonly<Record<string, ToolRights & ToolCompensation>>;
}
interface WorkspaceField<Input> {
  readonly workspace: WorkspaceOption<NoInfer<Input>>;
}
type HandedResult<Output> = Output extends WithWorkspace<infer Result> ? Result : Output;
type Handoff = AnyAgent$1 | string;
type HandedOutput<Target> = Target extends AnyAgent$1 ? OutputOf<Target> : unknown;
declare function modelAgent<
  Input = unknown,
  Output = string,
  const Name extends string = string,
  Tools = Record<string, never>,
  const Handoffs extends readonly Handoff[] = [],
  Given = unknown,
>(
  definition: (
    | ModelAgentDefinition<Input, Output, Tools, Handoff, AcceptedPrompt, AcceptedModel>
    | WrappedAgentDefinition<Input, Output, Handoff, AcceptedPrompt, AcceptedModel>
  ) &
    WorkspaceField<Input> & {
      readonly name: Name;
      readonly input?: StandardSchemaV1<Given, Input>;
      readonly handoffs?: Handoffs;
    },
): Agent<Input, WithWorkspace<Output | NoInfer<HandedResult<HandedOutput<Handoffs[number]>>>>> & {
  readonly name: Name;
  readonly input: StandardSchemaV1<Given, Input>;
};
declare function modelAgent<
  Input = unknown,
  Output = string,
  const Name extends string = string,
  Tools = Record<string, never>,
  const Handoffs extends readonly Handoff[] = [],
  Given = unknown,
>(
  definition: ModelAgentDefinition<Input, Output, Tools, Handoff, AcceptedPrompt, AcceptedModel> & {
    readonly name: Name;
    readonly input?: StandardSchemaV1<Given, Input>;
    readonly handoffs?: Handoffs;
  },
): Agent<Input, Output | NoInfer<HandedOutput<Handoffs[number]>>> & {
  readonly name: Name;
  readonly input: StandardSchemaV1<Given, Input>;
};
declare function modelAgent<
  Input = unknown,
  Output = unknown,
  const Name extends string = string,
  const Handoffs extends readonly Handoff[] = [],
  Given = unknown,
>(
  definition: WrappedAgentDefinition<Input, Output, Handoff, AcceptedPrompt, AcceptedModel> & {
    readonly name: Name;
    readonly input?: StandardSchemaV1<Given, Input>;
    readonly handoffs?: Handoffs;
  },
): Agent<Input, Output | NoInfer<HandedOutput<Handoffs[number]>>> & {
  readonly name: Name;
  readonly input: StandardSchemaV1<Given, Input>;
};
declare function modelAgent<
  Input = unknown,
  Output = unknown,
  const Name extends string = string,
  Tools = Record<string, never>,
>(
  definition: (
    | (ModelAgentDefinition<Input, Output, Tools, Handoff, AcceptedPrompt, AcceptedModel> & {
        readonly agent?: undefined;
      })
    | (WrappedAgentDefinition<Input, Output, Handoff, AcceptedPrompt, AcceptedModel> & {
        readonly model?: undefined;
        readonly tools?: undefined;
      })
  ) &
    Partial<WorkspaceField<Input>> & {
      readonly name: Name;
    },
): Agent<Input, Output> & {
  readonly name: Name;
};
declare function closeMcpServers(): Promise<void>;
declare function toolContext(options: { readonly toolCallId: string }): ToolContext;
type ContextModels = Pick<AgentContext, keyof ModelAccess<never>>;
declare const NO_MODELS: ContextModels;
interface Generation<Value, Chosen = Model> {
  readonly model?: Chosen;
  readonly system: string;
  readonly prompt: string;
  readonly output: StandardSchemaV1<unknown, Value>;
  readonly check?: (value: Value) => string | undefined | Promise<string | undefined>;
  readonly maxOutputTokens?: number;
  readonly answerTokens?: number;
  readonly temperature?: number;
  readonly providerOptions?: ProviderOptions;
  readonly stream?: boolean;
}
declare function generate<Value>(
  given: Omit<AgentContext, 'call' | 'context' | 'knowledge' | keyof typeof NO_MODELS> &
    Partial<Record<'knowledge', object>>,
  generation: Generation<Value, AcceptedModel>,
): Promise<Value>;
declare function untrusted(origin: string, text: string): string;
interface FetchToolOptions {
  readonly allow?: readonly string[];
  readonly allowPrivate?: boolean;
  readonly maxBytes?: number;
  readonly timeout?: Duration;
  readonly maxRedirects?: number;
  readonly headers?: Readonly<Record<string, Readonly<Record<string, string>>>>;
  readonly resolve?: (host: string) => Promise<readonly string[]>;
}
interface FetchInput {
  readonly url: string;
}
interface Fetched {
  readonly url: string;
  readonly status: number;
  readonly type: string;
  readonly text: string;
  readonly cut: boolean;
}
declare function fetchTool(options?: FetchToolOptions): ModelTool<FetchInput>;
interface FileToolOptions {
  readonly root: string;
  readonly write?: boolean;
  readonly maxBytes?: number;
}
interface ReadFileInput {
  readonly path: string;
  readonly from?: number | undefined;
}
interface ListFilesInput {
  readonly path?: string | undefined;
}
interface WriteFileInput {
  readonly path: string;
  readonly text: string;
}
interface FileTools {
  readonly readFile: ModelTool<ReadFileInput>;
  readonly listFiles: ModelTool<ListFilesInput>;
}
interface WritingFileTools extends FileTools {
  readonly writeFile: ModelTool<WriteFileInput>;
}
declare function fileTools(
  options: FileToolOptions & {
    readonly write: true;
  },
): WritingFileTools;
declare function fileTools(options: FileToolOptions): FileTools;
declare function insideRoot(root: string, path: string): Promise<string>;
interface FileOptions {
  readonly accept?: readonly string[];
}
declare function file(options?: FileOptions): z.ZodType<StoredFile, StoredFile | Blob>;
declare function storeFile(artifacts: Pick<ArtifactStore, 'put'>, file: Blob): Promise<StoredFile>;
interface ReadRowsOptions {
  readonly from?: number;
  readonly pageSize?: number;
}
declare function mappedRows<Output = unknown>(): z.ZodType<MappedRows<Output>, MappedRows<Output>>;
declare function readRows<Output>(
  artifacts: ArtifactStore,
  rows: MappedRows<Output>,
  options?: ReadRowsOptions,
): AsyncGenerator<MappedRow<Output>[]>;
interface LocalFolder {
  readonly type: 'localFolder';
}
declare function localFolder(path: string): LocalFolder;
declare function storeFolder(
  artifacts: Pick<ArtifactStore, 'put' | 'get'>,
  path: string,
  options?: {
    readonly base?: StoredFolder;
  },
): Promise<StoredFolder>;
declare function folder(): z.ZodType<StoredFolder, StoredFolder | LocalFolder>;
interface FolderReader {
  readonly entries: readonly {
    readonly path: string;
    readonly kind: EntryKind;
    readonly size: number;
  }[];
  read(path: string): Promise<Buffer>;
  writeTo(path: string): Promise<void>;
}
declare function openFolder(
  artifacts: Pick<ArtifactStore, 'put' | 'get'>,
  folder: StoredFolder,
): Promise<FolderReader>;
type Versions = {
  readonly base: StoredFolder;
  readonly versions: readonly StoredFolder[];
};
declare const mergeFolders: Agent<Versions, StoredFolder>;
interface BubblewrapOptions {
  readonly programs?: readonly string[];
  readonly memoryMiB?: number;
  readonly processes?: number;
}
declare function bubblewrap(options?: BubblewrapOptions): Sandbox;
type index_d$5_Agent<Input = unknown, Output = unknown> = Agent<Input, Output>;
type index_d$5_AgentCallOptions<Output = unknown> = AgentCallOptions<Output>;
type index_d$5_AgentContext = AgentContext;
type index_d$5_AgentDefinition<Input, Output> = AgentDefinition<Input, Output>;
type index_d$5_AgentKnowledge = AgentKnowledge;
type index_d$5_AgentLog = AgentLog;
type index_d$5_AgentMemory = AgentMemory;
type index_d$5_AgentPolicy = AgentPolicy;
type index_d$5_AgentSchemas<Name extends string, Input, Given, Put> = AgentSchemas<Name, Input, Given, Put>;
type index_d$5_AgentStep = AgentStep;
type index_d$5_AgentThrottle = AgentThrottle;
type index_d$5_Amount = Amount;
type index_d$5_Answer = Answer;
declare const index_d$5_ApplicationFailure: typeof ApplicationFailure;
type index_d$5_ArtifactReference = ArtifactReference;
type index_d$5_ArtifactStore = ArtifactStore;
type index_d$5_Ask = Ask;
type index_d$5_Ballot = Ballot;
type index_d$5_BreakerPolicy = BreakerPolicy;
type index_d$5_Budget = Budget;
type index_d$5_CadreConfig = CadreConfig;
type index_d$5_CadreError = CadreError;
declare const index_d$5_CadreError: typeof CadreError;
type index_d$5_Call<Result> = Call<Result>;
type index_d$5_CallAgent = CallAgent;
type index_d$5_CastBallot = CastBallot;
type index_d$5_CommandAgentDefinition<Input, Output> = CommandAgentDefinition<Input, Output>;
type index_d$5_CommandContext = CommandContext;
type index_d$5_CompensationPolicy = CompensationPolicy;
type index_d$5_DailyBudget = DailyBudget;
type index_d$5_Decision = Decision;
type index_d$5_Delegate = Delegate;
type index_d$5_EncryptionKeys = EncryptionKeys;
type index_d$5_EndEvent = EndEvent;
type index_d$5_EndOutcome = EndOutcome;
declare const index_d$5_FAILURES: typeof FAILURES;
type index_d$5_FailureInfo = FailureInfo;
type index_d$5_FailureType = FailureType;
type index_d$5_FetchInput = FetchInput;
type index_d$5_FetchToolOptions = FetchToolOptions;
type index_d$5_Fetched = Fetched;
type index_d$5_FileOptions = FileOptions;
type index_d$5_FileToolOptions = FileToolOptions;
type index_d$5_FileTools = FileTools;
type index_d$5_Generation<Value, Chosen = Model> = Generation<Value, Chosen>;
type index_d$5_HookQuestion = HookQuestion;
type index_d$5_Hooks = Hooks;
type index_d$5_Json = Json;
type index_d$5_ListFilesInput = ListFilesInput;
type index_d$5_MappedRows<Output = unknown> = MappedRows<Output>;
type index_d$5_McpAddress = McpAddress;
type index_d$5_McpProgram = McpProgram;
type index_d$5_McpServer = McpServer;
type index_d$5_McpServers = McpServers;
type index_d$5_McpToolRights = McpToolRights;
type index_d$5_ModelAgentDefinition<
  Input,
  Output,
  Tools,
  Handoff = AnyAgent$1,
  Prompted = Prompt,
  Chosen = Model,
> = ModelAgentDefinition<Input, Output, Tools, Handoff, Prompted, Chosen>;
type index_d$5_ModelTool<Input = unknown> = ModelTool<Input>;
type index_d$5_ModelUsage = ModelUsage;
type index_d$5_OnOpenPolicy = OnOpenPolicy;
type index_d$5_Once = Once;
type index_d$5_OnceOptions<Result> = OnceOptions<Result>;
type index_d$5_OpenBreaker = OpenBreaker;
type index_d$5_Outcome = Outcome;
type index_d$5_OutputReference<Value> = OutputReference<Value>;
type index_d$5_ParentTask = ParentTask;
type index_d$5_Plan = Plan;
type index_d$5_PlannedStep<Output = unknown> = PlannedStep<Output>;
type index_d$5_PlannedTaskDefinition<
  Schema extends StandardSchemaV1,
  Returned extends PlannedStep,
  Name extends string,
> = PlannedTaskDefinition<Schema, Returned, Name>;
type index_d$5_Prompt = Prompt;
type index_d$5_PromptContext = PromptContext;
type index_d$5_QuestionEvent = QuestionEvent;
type index_d$5_Quorum = Quorum;
type index_d$5_ReadFileInput = ReadFileInput;
type index_d$5_ReasoningEffort = ReasoningEffort;
type index_d$5_ReceiveOptions<Data = unknown> = ReceiveOptions<Data>;
type index_d$5_Reconciled<Result> = Reconciled<Result>;
type index_d$5_RecordedCalls = RecordedCalls;
type index_d$5_ReferenceTo<out Value> = ReferenceTo<Value>;
type index_d$5_Roster = Roster;
type index_d$5_RosterEntry = RosterEntry;
type index_d$5_RunContext = RunContext;
type index_d$5_RunTaskDefinition<
  Schema extends StandardSchemaV1,
  Result,
  Name extends string,
> = RunTaskDefinition<Schema, Result, Name>;
type index_d$5_Sandbox = Sandbox;
type index_d$5_Step = Step;
type index_d$5_StepOptions<Output = unknown> = StepOptions<Output>;
type index_d$5_Stored<Value = unknown> = Stored<Value>;
type index_d$5_StoredFile = StoredFile;
type index_d$5_StoredFolder = StoredFolder;
type index_d$5_Task<Input = unknown, Result = unknown, Name extends string = string> = Task<
  Input,
  Result,
  Name
>;
type index_d$5_TaskContext = TaskContext;
type index_d$5_TemporalExtensions = TemporalExtensions;
type index_d$5_TemporalPlugin = TemporalPlugin;
type index_d$5_TenantBudget = TenantBudget;
type index_d$5_ToolApprovalRequest = ToolApprovalRequest;
type index_d$5_ToolContext = ToolContext;
type index_d$5_ToolRights<Input = unknown> = ToolRights<Input>;
type index_d$5_TurnEndEvent<
  Message = {
    readonly id: string;
    readonly role: 'user' | 'assistant';
    readonly parts: readonly {
      readonly type: string;
      readonly [field: string]: unknown;
    }[];
    readonly metadata?: unknown;
  },
> = TurnEndEvent<Message>;
type index_d$5_Undo<Input, Output> = Undo<Input, Output>;
type index_d$5_Vote = Vote;
type index_d$5_VoteCallOptions = VoteCallOptions;
type index_d$5_VoteOptions = VoteOptions;
type index_d$5_VoteOutcome = VoteOutcome;
type index_d$5_VoteStep = VoteStep;
type index_d$5_WithReferences<Value> = WithReferences<Value>;
type index_d$5_WorkflowTaskDefinition<
  Schema extends StandardSchemaV1,
  Result,
  Name extends string,
> = WorkflowTaskDefinition<Schema, Result, Name>;
type index_d$5_WorkspaceOptions<Input = unknown> = WorkspaceOptions<Input>;
type index_d$5_WrappedAgentDefinition<
  Input,
  Output,
  Handoff = AnyAgent$1,
  Prompted = Prompt,
  Chosen = Model,
> = WrappedAgentDefinition<Input, Output, Handoff, Prompted, Chosen>;
type index_d$5_WriteFileInput = WriteFileInput;
type index_d$5_WritingFileTools = WritingFileTools;
declare const index_d$5_bubblewrap: typeof bubblewrap;
declare const index_d$5_closeMcpServers: typeof closeMcpServers;
declare const index_d$5_commandAgent: typeof commandAgent;
declare const index_d$5_defineAgent: typeof defineAgent;
declare const index_d$5_defineConfig: typeof defineConfig;
declare const index_d$5_defineTask: typeof defineTask;
declare const index_d$5_defineTeam: typeof defineTeam;
declare const index_d$5_fetchTool: typeof fetchTool;
declare const index_d$5_file: typeof file;
declare const index_d$5_fileTools: typeof fileTools;
declare const index_d$5_fixFor: typeof fixFor;
declare const index_d$5_folder: typeof folder;
declare const index_d$5_generate: typeof generate;
declare const index_d$5_insideRoot: typeof insideRoot;
declare const index_d$5_isCadreError: typeof isCadreError;
declare const index_d$5_localFolder: typeof localFolder;
declare const index_d$5_mappedRows: typeof mappedRows;
declare const index_d$5_mergeFolders: typeof mergeFolders;
declare const index_d$5_modelAgent: typeof modelAgent;
declare const index_d$5_openFolder: typeof openFolder;
declare const index_d$5_person: typeof person;
declare const index_d$5_readRows: typeof readRows;
declare const index_d$5_step: typeof step;
declare const index_d$5_storeFile: typeof storeFile;
declare const index_d$5_storeFolder: typeof storeFolder;
declare const index_d$5_toolContext: typeof toolContext;
declare const index_d$5_untrusted: typeof untrusted;
declare namespace index_d$5 {
  export {
    index_d$5_ApplicationFailure as ApplicationFailure,
    index_d$5_CadreError as CadreError,
    index_d$5_FAILURES as FAILURES,
    index_d$5_bubblewrap as bubblewrap,
    index_d$5_closeMcpServers as closeMcpServers,
    index_d$5_commandAgent as commandAgent,
    index_d$5_defineAgent as defineAgent,
    index_d$5_defineConfig as defineConfig,
    index_d$5_defineTask as defineTask,
    index_d$5_defineTeam as defineTeam,
    index_d$5_fetchTool as fetchTool,
    index_d$5_file as file,
    index_d$5_fileTools as fileTools,
    index_d$5_fixFor as fixFor,
    index_d$5_folder as folder,
    index_d$5_generate as generate,
    index_d$5_insideRoot as insideRoot,
    index_d$5_isCadreError as isCadreError,
    index_d$5_localFolder as localFolder,
    index_d$5_mappedRows as mappedRows,
    index_d$5_mergeFolders as mergeFolders,
    index_d$5_modelAgent as modelAgent,
    index_d$5_openFolder as openFolder,
    index_d$5_person as person,
    index_d$5_readRows as readRows,
    index_d$5_step as step,
    index_d$5_storeFile as storeFile,
    index_d$5_storeFolder as storeFolder,
    index_d$5_toolContext as toolContext,
    index_d$5_untrusted as untrusted,
  };
  export type {
    index_d$5_Agent as Agent,
    index_d$5_AgentCallOptions as AgentCallOptions,
    index_d$5_AgentContext as AgentContext,
    index_d$5_AgentDefinition as AgentDefinition,
    index_d$5_AgentKnowledge as AgentKnowledge,
    index_d$5_AgentLog as AgentLog,
    index_d$5_AgentMemory as AgentMemory,
    index_d$5_AgentPolicy as AgentPolicy,
    index_d$5_AgentSchemas as AgentSchemas,
    index_d$5_AgentStep as AgentStep,
    index_d$5_AgentThrottle as AgentThrottle,
    index_d$5_Amount as Amount,
    index_d$5_Answer as Answer,
    AnyAgent$1 as AnyAgent,
    index_d$5_ArtifactReference as ArtifactReference,
    index_d$5_ArtifactStore as ArtifactStore,
    index_d$5_Ask as Ask,
    index_d$5_Ballot as Ballot,
    index_d$5_BreakerPolicy as BreakerPolicy,
    index_d$5_Budget as Budget,
    index_d$5_CadreConfig as CadreConfig,
    index_d$5_Call as Call,
    index_d$5_CallAgent as CallAgent,
    index_d$5_CastBallot as CastBallot,
    index_d$5_CommandAgentDefinition as CommandAgentDefinition,
    index_d$5_CommandContext as CommandContext,
    index_d$5_CompensationPolicy as CompensationPolicy,
    index_d$5_DailyBudget as DailyBudget,
    index_d$5_Decision as Decision,
    index_d$5_Delegate as Delegate,
    index_d$5_EncryptionKeys as EncryptionKeys,
    index_d$5_EndEvent as EndEvent,
    index_d$5_EndOutcome as EndOutcome,
    index_d$5_FailureInfo as FailureInfo,
    index_d$5_FailureType as FailureType,
    index_d$5_FetchInput as FetchInput,
    index_d$5_FetchToolOptions as FetchToolOptions,
    index_d$5_Fetched as Fetched,
    index_d$5_FileOptions as FileOptions,
    index_d$5_FileToolOptions as FileToolOptions,
    index_d$5_FileTools as FileTools,
    index_d$5_Generation as Generation,
    index_d$5_HookQuestion as HookQuestion,
    index_d$5_Hooks as Hooks,
    index_d$5_Json as Json,
    index_d$5_ListFilesInput as ListFilesInput,
    index_d$5_MappedRows as MappedRows,
    index_d$5_McpAddress as McpAddress,
    index_d$5_McpProgram as McpProgram,
    index_d$5_McpServer as McpServer,
    index_d$5_McpServers as McpServers,
    index_d$5_McpToolRights as McpToolRights,
    index_d$5_ModelAgentDefinition as ModelAgentDefinition,
    index_d$5_ModelTool as ModelTool,
    index_d$5_ModelUsage as ModelUsage,
    index_d$5_OnOpenPolicy as OnOpenPolicy,
    index_d$5_Once as Once,
    index_d$5_OnceOptions as OnceOptions,
    index_d$5_OpenBreaker as OpenBreaker,
    index_d$5_Outcome as Outcome,
    index_d$5_OutputReference as OutputReference,
    index_d$5_ParentTask as ParentTask,
    index_d$5_Plan as Plan,
    index_d$5_PlannedStep as PlannedStep,
    index_d$5_PlannedTaskDefinition as PlannedTaskDefinition,
    index_d$5_Prompt as Prompt,
    index_d$5_PromptContext as PromptContext,
    Question$1 as Question,
    index_d$5_QuestionEvent as QuestionEvent,
    index_d$5_Quorum as Quorum,
    index_d$5_ReadFileInput as ReadFileInput,
    index_d$5_ReasoningEffort as ReasoningEffort,
    index_d$5_ReceiveOptions as ReceiveOptions,
    index_d$5_Reconciled as Reconciled,
    index_d$5_RecordedCalls as RecordedCalls,
    index_d$5_ReferenceTo as ReferenceTo,
    index_d$5_Roster as Roster,
    index_d$5_RosterEntry as RosterEntry,
    index_d$5_RunContext as RunContext,
    index_d$5_RunTaskDefinition as RunTaskDefinition,
    index_d$5_Sandbox as Sandbox,
    index_d$5_Step as Step,
    index_d$5_StepOptions as StepOptions,
    index_d$5_Stored as Stored,
    index_d$5_StoredFile as StoredFile,
    index_d$5_StoredFolder as StoredFolder,
    index_d$5_Task as Task,
    index_d$5_TaskContext as TaskContext,
    index_d$5_TemporalExtensions as TemporalExtensions,
    index_d$5_TemporalPlugin as TemporalPlugin,
    index_d$5_TenantBudget as TenantBudget,
    index_d$5_ToolApprovalRequest as ToolApprovalRequest,
    index_d$5_ToolContext as ToolContext,
    index_d$5_ToolRights as ToolRights,
    index_d$5_TurnEndEvent as TurnEndEvent,
    index_d$5_Undo as Undo,
    index_d$5_Vote as Vote,
    index_d$5_VoteCallOptions as VoteCallOptions,
    index_d$5_VoteOptions as VoteOptions,
    index_d$5_VoteOutcome as VoteOutcome,
    index_d$5_VoteStep as VoteStep,
    index_d$5_WithReferences as WithReferences,
    index_d$5_WorkflowTaskDefinition as WorkflowTaskDefinition,
    index_d$5_WorkspaceOptions as WorkspaceOptions,
    index_d$5_WrappedAgentDefinition as WrappedAgentDefinition,
    index_d$5_WriteFileInput as WriteFileInput,
    index_d$5_WritingFileTools as WritingFileTools,
  };
}
declare const COST_KEYS: readonly ['agent', 'model', 'task', 'day', 'tenant'];
type CostKey = (typeof COST_KEYS)[number];
interface Cost extends Omit<ModelUsage, 'model'> {
  readonly key: string;
}
interface LockHolder {
  readonly workflowId: string;
  readonly root: string;
}
interface LockState {
  readonly key: string;
  readonly holder: LockHolder;
  readonly since: number;
}
interface LockStart {
  readonly key: string;
  readonly holder: LockHolder;
  readonly since?: number;
}
interface SagaInput extends GivenSagaOptions {
  readonly name: string;
  readonly steps: readonly SagaStep$1[];
}
type SagaStep$1 = Omit<AgentStep, 'instruction'> & {
  readonly instruction?: string;
};
type SagaProblem = Omit<PlanProblem, 'code'> & {
  readonly code: PlanProblem['code'] | 'InputInvalid';
};
interface TypedTask {
  readonly name: string;
  readonly types?:
    | {
        readonly input: unknown;
        readonly result: unknown;
      }
    | undefined;
}
type InputOfTask<Task extends TypedTask> = NonNullable<Task['types']>['input'];
type ResultOfTask<Task extends TypedTask> = NonNullable<Task['types']>['result'];
type DateOrder = 'dmy' | 'mdy';
type DateOrders = Readonly<Record<string, DateOrder | 'both'>>;
type DecimalSeparator = '.' | ',';
interface BatchInput extends TaskScope {
  readonly version: 1 | 2;
  readonly task: string;
  readonly ranges: ArtifactReference;
  readonly firstGiven?: ArtifactReference;
  readonly rangeCount: number;
  readonly rowCount: number;
  readonly atOnce: number;
  readonly hasDefaultAtOnce?: true;
  readonly budget?: BatchBudget;
  readonly retries?: number;
  readonly usageBefore?: BatchTotals['usage'];
  readonly keepsFailed?: true;
  readonly updated?: BatchUpdate;
  readonly pause?: BatchPause;
  readonly teams?: readonly string[];
  readonly mapped?: Mapped;
  readonly reportsTo?: string;
  readonly original?: {
    readonly root: string;
    readonly ranges: ArtifactReference;
  };
  readonly undo?: true;
  readonly fromTable?: true;
  readonly decimals?: Decimals;
  readonly dateOrders?: DateOrders;
}
interface BatchUpdate {
  readonly origin: ArtifactReference;
  readonly given: ArtifactReference;
  readonly order: ArtifactReference;
  readonly changes: RowChanges;
}
interface RowChanges {
  readonly added: number;
  readonly changed: number;
  readonly outdated: number;
  readonly removed: number;
}
interface BatchPause {
  readonly limit: number;
  readonly row: number;
  readonly range: number;
}
type Decimals = Readonly<Record<string, DecimalSeparator | 'both'>>;
interface BatchBudget extends Spending {
  readonly given: Budget;
}
interface BatchProgress {
  readonly next: number;
  readonly totals: BatchTotals;
  readonly open?: readonly OpenRange[];
  readonly retryFollows?: boolean;
}
interface OpenRange {
  readonly range: number;
  readonly totals: BatchTotals;
  readonly entries?: number;
  readonly changed?: readonly number[] | 'all';
}
interface RowEvents {
  readonly row: number;
  readonly at: number;
  readonly events: readonly TaskEvent[];
}
type ExecutionStatus = 'running' | 'completed' | 'failed' | 'cancelled' | 'terminated' | 'timedOut';
interface HalfDoneRow {
  readonly row: number;
  readonly completed: readonly string[];
  readonly undoable: readonly string[];
  readonly pastPivot: boolean;
  readonly inTask: boolean;
}
interface PausedBatch {
  readonly remaining: number;
  readonly estimate?: {
    readonly sample: number;
    readonly tokens: number;
    readonly microUsd: number;
    readonly milliseconds: number;
  };
}
interface BatchStart {
  readonly id: string;
  readonly kind: 'new' | 'continued' | 'done';
  readonly rows: number;
  readonly agentsChanged?: boolean;
  readonly earlier?: string;
  readonly changes?: RowChanges;
  readonly outdated: readonly number[];
  readonly limit?: number;
  readonly warnings: readonly string[];
}
interface UndoReport {
  readonly undone: readonly number[];
  readonly completed: readonly number[];
  readonly failed: readonly number[];
  readonly waiting: readonly number[];
}
type UndoStatus = 'running' | 'done';
interface UndoResult {
  readonly undone: number;
  readonly skipped: number;
}
type RowResult = {
  readonly row: number;
  readonly firstRow?: number;
  readonly outdated?: true;
  readonly id?: string | number;
  readonly usage: readonly ModelUsage[];
} & (
  | {
      readonly kind: 'completed';
      readonly output: unknown;
    }
  | {
      readonly kind: 'failed';
      readonly failure: FailureInfo;
    }
);
type FailedRow = RowResult & {
  readonly kind: 'failed';
};
interface BatchStatus extends BatchTotals {
  readonly rows: number;
  readonly status: ExecutionStatus;
  readonly undo?: UndoStatus;
  readonly lastFailure?: string;
  readonly failure?: FailureInfo;
  readonly paused?: PausedBatch;
  readonly mappedBy?: string;
  readonly changes?: RowChanges;
}
declare class BatchHandle implements AsyncIterable<RowResult> {
  readonly id: string;
  readonly start?: BatchStart | undefined;
  readonly root: string;
  constructor(
    temporal: Client,
    artifacts: ArtifactStore,
    id: string,
    input: BatchInput,
    start?: BatchStart | undefined,
  );
  get rows(): number;
  get tenant(): string | undefined;
  get budget(): Budget | undefined;
  get retries(): number;
  [Symbol.asyncIterator](): AsyncGenerator<RowResult>;
  results({ signal }?: { readonly signal?: AbortSignal }): AsyncGenerator<RowResult>;
  inputs(): AsyncGenerator;
  finished(): AsyncGenerator<RowResult>;
  failed({ limit }?: { readonly limit?: number }): Promise<FailedRow[]>;
  halfDone(): Promise<HalfDoneRow[]>;
  status(): Promise<BatchStatus>;
  cancel(options: { readonly undo: true }): Promise<UndoReport>;
  cancel(options?: { readonly undo?: boolean }): Promise<void>;
  row(row: number): Promise<
    | {
        result: RowResult;
        events: readonly RowEvents[];
        input: unknown;
      }
    | undefined
  >;
}
interface BatchOptions extends TaskScope {
  readonly task: string;
  readonly rows: Iterable<unknown> | AsyncIterable<unknown> | string;
  readonly fileField?: string | undefined;
  readonly id?: string;
  readonly atOnce?: number;
  readonly budget?: Budget;
  readonly retryFailed?: boolean;
  readonly update?: boolean;
  readonly rerunChanged?: boolean;
  readonly limit?: number;
}
interface ProxyConnection {
  readonly type: 'http-connect';
  readonly targetHost: string;
  readonly basicAuth?: {
    readonly username: string;
    readonly password: string;
  };
}
interface ConnectionFlags {
  readonly address?: string;
  readonly namespace?: string;
  readonly profile?: string;
}
interface ResolvedConnection {
  readonly address: string;
  readonly namespace: string;
  readonly configured: boolean;
  readonly tls?: NonNullable<ConnectionOptions['tls']>;
  readonly apiKey?: string;
  readonly metadata?: Readonly<Record<string, string>>;
  readonly proxy?: ProxyConnection;
  readonly plugins?: TemporalPlugin[];
}
declare function resolveConnection(flags?: ConnectionFlags): ResolvedConnection;
declare function connect(to: ResolvedConnection, timeout?: number): Promise<Client>;
interface UnreadableTask {
  readonly id: string;
  readonly type: string;
  readonly message: string;
}
type ReleasedKey = Exclude<CostKey, 'task' | 'tenant'>;
interface CadreCost<By extends CostKey = ReleasedKey> {
  readonly by: By;
  readonly since?: number;
  readonly beganEarlier?: readonly string[];
  readonly costs: readonly Cost[];
  readonly total: Cost;
  readonly tasks: number;
  readonly unread: readonly string[];
  readonly unreadable?: readonly UnreadableTask[];
}
interface CostOptions<By extends CostKey = CostKey> {
  readonly by?: By;
  readonly since?: number;
}
interface TaskSelection {
  readonly task?: string;
  readonly agent?: string;
  readonly tenant?: string;
  readonly deployment?: string;
  readonly buildId?: string;
  readonly since?: string | number | Date;
  readonly until?: string | number | Date;
}
interface FixedSelection extends Omit<TaskSelection, 'since' | 'until'> {
  readonly since?: number;
  readonly until?: number;
}
interface TaskSummary {
  readonly id: string;
  readonly runId: string;
  readonly kind: 'task' | 'saga' | 'batch' | 'workflow';
  readonly goal: string;
  readonly task?: string;
  readonly agents?: readonly string[];
  readonly tenant?: string;
  readonly thread?: string;
  readonly owner?: string;
  readonly error?: {
    readonly type: string;
    readonly message: string;
  };
  readonly needsAttention?: string;
  readonly status: ExecutionStatus;
  readonly undo?: UndoStatus;
  readonly startedAt: number;
  readonly endedAt?: number;
  readonly usage?: readonly ModelUsage[];
  readonly rows?: Pick<BatchTotals, 'completed' | 'failed' | 'tasks'>;
  readonly unreadable?: {
    readonly type: string;
    readonly message: string;
  };
}
interface ListOptions extends TaskSelection {
  readonly limit?: number;
  readonly needsAttention?: boolean;
}
interface EffectRow {
  readonly id: string;
  readonly run: string;
  readonly task?: string;
  readonly time: number;
  readonly tenant?: string;
  readonly user?: string;
  readonly thread?: string;
  readonly tool: string;
  readonly input?: unknown;
  readonly outcome: 'undone' | 'stays';
  readonly reason?: string;
}
interface UndoPreview {
  readonly id: string;
  readonly undoes: readonly UndoItem[];
  readonly stays: readonly (UndoItem & {
    readonly reason: StayReason;
  })[];
  readonly forks: readonly string[];
  readonly warnings?: readonly UndoWarning[];
}
interface UndoWarning {
  readonly kind: string;
  readonly run?: string;
  readonly message: string;
}
type UndoEffects = Pick<UndoPreview, 'undoes' | 'stays'>;
interface UndoItem {
  readonly name: string;
  readonly step?: string;
  readonly count: number;
  readonly subject?: 'files' | 'knowledge' | 'memory';
}
type StayReason = 'step' | 'tool' | 'shared' | 'knowledge' | 'pivot' | 'tooLarge' | 'expired';
interface SelectionUndoPreview extends UndoEffects {
  readonly id: string;
  readonly token: string;
  readonly selection: FixedSelection;
  readonly runs: readonly RunToUndo[];
  readonly left: readonly LeftRun[];
  readonly laterTurns: readonly string[];
  readonly forks: readonly string[];
  readonly warnings?: readonly UndoWarning[];
  readonly narrows?: string;
}
interface PreviewWithEffects extends SelectionUndoPreview {
  readonly effects: readonly EffectRow[];
  readonly warnings: readonly UndoWarning[];
}
interface SelectedRun {
  readonly id: string;
  readonly called?: readonly string[];
  readonly onlyAsCaller?: true;
}
interface RunToUndo extends SelectedRun {
  readonly kind: 'task' | 'turn' | 'batch';
  readonly runId: string;
  readonly effects: number;
  readonly jobs?: readonly {
    readonly id: string;
    readonly runId: string;
  }[];
  readonly after: readonly number[];
  readonly ownerOnly?: readonly number[];
}
interface LeftRun extends SelectedRun {
  readonly reason: 'running' | 'undone' | 'nothingToUndo' | 'refused' | 'unreadable';
  readonly hasRemovedRows?: true;
  readonly message: string;
}
type RunUndoStatus = 'pending' | 'running' | 'waiting' | 'held' | 'undone' | 'failed';
interface RunProgress extends Partial<UndoResult> {
  readonly status: RunUndoStatus;
  readonly message?: string;
}
interface SelectionUndoReport extends UndoResult {
  readonly id: string;
  readonly status: 'notStarted' | 'running' | 'undone' | 'failed' | 'cancelled';
  readonly message?: string;
  readonly counts: Readonly<Record<RunUndoStatus, number>>;
  readonly runs: readonly (RunProgress & {
    readonly id: string;
  })[];
  readonly preview: SelectionUndoPreview;
}
interface UndoSelectionInput {
  readonly token: string;
  readonly atOnce: number;
}
interface PreviewUndoOptions {
  readonly only?: readonly string[] | undefined;
  readonly wholeRuns?: boolean | undefined;
}
interface SelectionUndoOptions {
  readonly token: string;
  readonly atOnce?: number | undefined;
}
interface SelectionUndo {
  readonly id: string;
  report(): Promise<SelectionUndoReport>;
  result(): Promise<SelectionUndoReport>;
  cancel(): Promise<void>;
}
type BulkAction = 'retry' | 'cancel';
interface BulkItem {
  readonly id: string;
  readonly step?: string;
  readonly message?: string;
  readonly command?: string;
}
interface LeftItem extends BulkItem {
  readonly reason: 'needsDecision' | 'ended' | 'refused' | 'unreadable';
  readonly message: string;
}
interface BulkPreview<Action = BulkAction> {
  readonly action: Action;
  readonly token: string;
  readonly selection: FixedSelection;
  readonly items: readonly BulkItem[];
  readonly left: readonly LeftItem[];
}
type BulkStatus = 'requested' | 'unneeded' | 'changed' | 'failed' | 'pending';
interface BulkOutcome extends BulkItem {
  readonly status: BulkStatus;
}
interface BulkReport<Action = BulkAction>
  extends Pick<BulkPreview<Action>, 'action' | 'token' | 'selection'> {
  readonly complete: boolean;
  readonly counts: Readonly<Record<BulkStatus, number>>;
  readonly items: readonly BulkOutcome[];
}
interface BulkOptions {
  readonly token: string;
  readonly signal?: AbortSignal | undefined;
}
interface CommonOptions {
  readonly expired?: boolean;
  readonly ledger?: EffectLedger;
}
interface DeleteOptions extends CommonOptions {
  readonly kind?: 'task' | 'thread';
}
interface PruneOptions extends CommonOptions {
  readonly olderThan: Duration;
  readonly remove?: boolean;
  readonly keepThreads?: boolean;
}
interface KeptData {
  readonly what: 'artifacts' | 'tombstones' | 'effects' | 'records' | 'history' | 'stream';
  readonly reason: string;
  readonly names: readonly string[];
}
interface StoppedTask {
  readonly id: string;
  readonly undoes: readonly UndoItem[];
  readonly dismissal?: 'dismissed' | 'workerTooOld';
}
interface Deletion {
  readonly id: string;
  readonly kind: 'task' | 'batch' | 'thread';
  readonly histories: number;
  readonly removed?: {
    readonly records: number;
    readonly effects: number;
  };
  readonly stopped?: readonly StoppedTask[];
  readonly kept: readonly KeptData[];
}
interface PruneReport {
  readonly before: number;
  readonly deletions: readonly Deletion[];
  readonly refused: readonly {
    readonly id: string;
    readonly reason: string;
  }[];
  readonly failed: readonly {
    readonly id: string;
    readonly reason: string;
  }[];
  readonly uploads: number;
  readonly undos?: readonly string[];
  readonly shrunk?: readonly {
    readonly id: string;
    readonly tasks: number;
    readonly records: number;
  }[];
  readonly kept: readonly KeptData[];
}
interface MemoryName {
  readonly field: string;
  readonly id: string | number;
  readonly tenant?: string;
}
interface EraseOptions {
  readonly owner: string;
  readonly memories?: readonly MemoryName[];
  readonly tenant?: string;
  readonly allTenants?: boolean;
  readonly preview?: boolean;
  readonly ledger?: EffectLedger;
}
interface Erasure {
  readonly owner: string;
  readonly threads: readonly Deletion[];
  readonly memories: readonly (MemoryName & {
    readonly wasEmpty: boolean;
  })[];
  readonly otherMemories: readonly MemoryName[];
  readonly failed: readonly {
    readonly id: string;
    readonly reason: string;
  }[];
  readonly kept: readonly KeptData[];
}
interface ScoredRow {
  readonly row: number;
  readonly id?: string | number;
  readonly key: string;
  readonly kind: 'scored' | 'failed' | 'unscored';
  readonly score: number;
  readonly reason?: string;
  readonly expected?: unknown;
  readonly preview: {
    readonly input: string;
    readonly output?: string;
  };
  readonly milliseconds: number;
}
interface Evaluation {
  readonly id: string;
  readonly task: string;
  readonly scorer: string;
  readonly score: number;
  readonly interval: readonly [low: number, high: number];
  readonly min?: number;
  readonly passed: boolean;
  readonly failed: number;
  readonly unscored: number;
  readonly usage: readonly ModelUsage[];
  readonly judge?: {
    readonly batch: string;
    readonly usage: readonly ModelUsage[];
  };
  readonly latency?: {
    readonly median: number;
    readonly p95: number;
    readonly max: number;
  };
  readonly rows: readonly ScoredRow[];
}
interface ChangedRow {
  readonly before: ScoredRow;
  readonly after: ScoredRow;
}
interface Comparison extends Pick<Evaluation, 'id' | 'score' | 'scorer'> {
  readonly better: readonly ChangedRow[];
  readonly worse: readonly ChangedRow[];
  readonly same: number;
  readonly added: number;
  readonly removed: number;
}
interface ScorerInput {
  readonly input: unknown;
  readonly output: unknown;
  readonly expected?: unknown;
}
type Verdict =
  | boolean
  | number
  | {
      readonly score: boolean | number;
      readonly reason?: string;
    };
type ScoreFunction = (row: ScorerInput) => Verdict | Promise<Verdict>;
type Scorer =
  | 'exact'
  | 'fields'
  | {
      readonly fields: readonly string[];
    }
  | {
      readonly judge: string;
    }
  | ScoreFunction;
interface EvaluationOptions
  extends Pick<BatchOptions, 'task' | 'rows' | 'fileField' | 'atOnce' | 'budget' | 'context' | 'tenant'> {
  readonly expected?: string;
  readonly scorer?: Scorer;
  readonly min?: number;
  readonly compare?: string;
  readonly id?: string;
  readonly signal?: AbortSignal;
}
interface EvaluationResult extends Evaluation {
  readonly comparison?: Comparison;
}
interface CallRef {
  readonly task: string;
  readonly step: string;
  readonly agent?: string;
  readonly call: number;
}
interface ProposedCall {
  readonly name: string;
  readonly input: unknown;
  readonly writes: boolean;
}
interface CallAnswer {
  readonly model: string;
  readonly text: string;
  readonly toolCalls: readonly ProposedCall[];
  readonly usage?: ModelUsage;
}
interface RehearsalOptions extends TaskSelection {
  readonly team: {
    readonly agents?: readonly object[];
    readonly tasks?: readonly object[];
  };
  readonly budget: Budget;
  readonly only?: {
    readonly id: string;
    readonly step?: string;
    readonly call?: number;
  };
  readonly model?: string;
  readonly instructions?: string;
  readonly baseline?: boolean;
  readonly prose?: readonly string[];
  readonly scorer?:
    | 'exact'
    | {
        readonly judge: string;
      }
    | ScoreFunction;
  readonly maxChanged?: number;
  readonly atOnce?: number;
  readonly onEstimate?: (estimate: RehearsalEstimate) => void | Promise<void>;
  readonly signal?: AbortSignal;
}
interface RehearsalEstimate extends Pick<Rehearsal, 'range'> {
  readonly answered?: number;
  readonly models: readonly {
    readonly model: string;
    readonly provider: string;
    readonly host?: string;
    readonly calls: number;
    readonly microUsd?: number;
  }[];
}
interface FieldChange {
  readonly call: CallRef;
  readonly path?: string;
  readonly before?: unknown;
  readonly after?: unknown;
}
interface CallGroup {
  readonly summary: string;
  readonly steps: number;
  readonly calls: readonly CallRef[];
  readonly field?: string;
  readonly changes?: readonly FieldChange[];
}
interface ExcusedGroup extends CallGroup {
  readonly reason: 'judge' | 'prose' | 'baseline' | 'order';
}
interface Differences {
  readonly steps: number;
  readonly groups: readonly CallGroup[];
}
interface RehearsalComparison {
  readonly compared: number;
  readonly changed: number;
  readonly writes: Differences;
  readonly reads: Differences;
  readonly texts: Differences;
  readonly excused?: readonly ExcusedGroup[];
  readonly unscored: number;
  readonly notRehearsed: readonly (CallGroup & {
    readonly reason: string;
  })[];
  readonly untried?: readonly CallGroup[];
  readonly failed: readonly CallGroup[];
  readonly pending: number;
}
interface Rehearsal extends RehearsalComparison {
  readonly id: string;
  readonly startedAt: number;
  readonly range?: {
    readonly since?: string;
    readonly until?: string;
  };
  readonly steps: number;
  readonly calls: number;
  readonly unreadable: readonly string[];
  readonly usage: readonly ModelUsage[];
  readonly recordedUsage: readonly ModelUsage[];
  readonly baseline?: RehearsalComparison & {
    readonly withLocalSettings: number;
  };
  readonly answers?: {
    readonly recorded: CallAnswer;
    readonly rehearsed: CallAnswer;
  };
  readonly stopped?: {
    readonly type: string;
    readonly message: string;
  };
  readonly passed: boolean;
  readonly problems: readonly string[];
  readonly warnings?: readonly string[];
}
type SweptExecution = {
  readonly id: string;
  readonly runId: string;
} & (
  | {
      readonly kind: 'resumed';
      readonly as: string;
    }
  | {
      readonly kind: 'resumedBefore';
      readonly as: string;
    }
  | {
      readonly kind: 'nothingToResume';
    }
  | {
      readonly kind: 'failed';
      readonly failure: FailureInfo;
    }
);
interface SweepReport {
  readonly executions: readonly SweptExecution[];
  readonly locks: readonly LockState[];
  readonly locksFailure?: FailureInfo;
}
type Question =
  | {
      readonly kind: 'approval';
      readonly step: string;
      readonly hash: string;
      readonly mayRepeat?: string;
    }
  | ({
      readonly kind: 'question';
      readonly step: string;
      readonly until?: number;
    } & AskedQuestion)
  | {
      readonly kind: 'parked';
      readonly step: string;
      readonly failure: FailureInfo;
      readonly undoing: boolean;
      readonly replaced?: string;
      readonly answers: readonly Resolution[];
      readonly isSave?: true;
    };
type ReleasedInboxItem = (
  | Question
  | {
      readonly kind: 'blocksQueue';
      readonly step: string;
    }
) & {
  readonly task: string;
  readonly goal: string;
  readonly agent: string;
  readonly instruction: string;
  readonly calledBy?: string;
  readonly since: number;
};
type InboxItem = ReleasedInboxItem | Later<ReleasedInboxItem, now.InboxItem, 'kind'>;
interface TaskLineage {
  readonly id: string;
  readonly status: ExecutionStatus | 'gone';
  readonly forkedAt?: number;
  readonly resumes?: true;
  readonly undoes?: true;
  readonly children: readonly TaskLineage[];
}
type ForkOverrides = Readonly<Record<string, unknown>>;
interface Fork {
  readonly snapshot: TaskState;
  readonly shared: readonly string[];
  readonly sharedEffects: readonly string[];
  readonly begunBefore: readonly string[];
  readonly undone: readonly string[];
  readonly added: readonly string[];
}
type DatePaths = readonly (readonly string[])[];
interface WorkflowSettings
  extends Partial<
    Pick<
      TaskInput,
      'goal' | 'docs' | 'budget' | 'parent' | 'context' | 'tenant' | 'lock' | 'timeLimit' | 'unwinding'
    >
  > {
  readonly unparsed?: true;
  readonly dates?: DatePaths;
  readonly firstRun?: {
    readonly root: string;
    readonly at: number;
  };
  readonly resume?: Resume<TaskState>;
  readonly signals?: readonly EarlySignal[];
}
interface EarlySignal {
  readonly name: string;
  readonly args: readonly unknown[];
}
type ReleasedHistoryFact = FactBase &
  (
    | {
        readonly kind: 'workflowStarted';
        readonly workflowId: string;
        readonly workflowType?: string;
        readonly firstRunId: string;
        readonly continuedFrom?: string;
        readonly input: unknown;
        readonly settings?: WorkflowSettings;
        readonly delay?: number;
      }
    | {
        readonly kind: 'activityScheduled';
        readonly activityType: string;
        readonly input: readonly unknown[];
      }
    | {
        readonly kind: 'activityStarted';
        readonly scheduledEventId: number;
        readonly attempt: number;
        readonly identity: string;
        readonly lastFailure?: FailureInfo;
      }
    | {
        readonly kind: 'activityCompleted';
        readonly scheduledEventId: number;
        readonly result: unknown;
      }
    | {
        readonly kind: 'activityFailed';
        readonly scheduledEventId: number;
        readonly failure: FailureInfo;
        readonly details?: unknown;
        readonly lastTimeout?: {
          readonly heartbeat: unknown;
        };
      }
    | {
        readonly kind: 'activityCancelled';
        readonly scheduledEventId: number;
        readonly usage?: readonly ModelUsage[];
      }
    | {
        readonly kind: 'localActivityCompleted';
        readonly activityType: string;
        readonly summary: string;
        readonly result: unknown;
      }
    | {
        readonly kind: 'localActivityFailed';
        readonly activityType: string;
        readonly summary: string;
        readonly failure: FailureInfo;
        readonly details?: unknown;
      }
    | {
        readonly kind: 'timerStarted';
        readonly summary: string;
      }
    | {
        readonly kind: 'timerFired';
        readonly startedEventId: number;
      }
    | {
        readonly kind: 'signalled';
        readonly name: string;
        readonly input: readonly unknown[];
        readonly from?: string;
      }
    | {
        readonly kind: 'signalSent';
        readonly to: string;
        readonly name: string;
      }
    | {
        readonly kind: 'signalDelivered';
        readonly to: string;
      }
    | {
        readonly kind: 'signalFailed';
        readonly to: string;
      }
    | {
        readonly kind: 'updateAccepted';
        readonly name: string;
        readonly input: readonly unknown[];
      }
    | {
        readonly kind: 'updateCompleted';
        readonly acceptedEventId: number;
        readonly result: unknown;
      }
    | {
        readonly kind: 'memoUpserted';
        readonly memo: Readonly<Record<string, unknown>>;
      }
    | {
        readonly kind: 'workflowTaskStarted';
      }
    | {
        readonly kind: 'workflowTaskCompleted';
      }
    | {
        readonly kind: 'workflowTaskFailed';
      }
    | {
        readonly kind: 'cancelRequested';
      }
    | {
        readonly kind: 'workflowCompleted';
      }
    | {
        readonly kind: 'workflowFailed';
        readonly failure: FailureInfo;
      }
    | {
        readonly kind: 'workflowCancelled';
      }
    | {
        readonly kind: 'workflowTerminated';
        readonly how: 'terminated' | 'timedOut';
      }
    | {
        readonly kind: 'continuedAsNew';
        readonly newRunId: string;
      }
    | {
        readonly kind: 'unread';
        readonly eventType: string;
        readonly why: 'unknownEvent' | 'payload';
      }
  );
type HistoryFact = ReleasedHistoryFact | Later<ReleasedHistoryFact, now.HistoryFact, 'kind'>;
interface FactBase extends SourceField {
  readonly eventId: number;
  readonly time: number;
  readonly runId: string;
}
type LoggedTaskEvent = LogEntry & TaskEvent;
interface LogEntry {
  readonly number: number;
  readonly time: number;
  readonly actor: string;
  readonly cause?: number;
  readonly eventId: number;
  readonly runId: string;
}
declare class TaskProjection {
  get state(): TaskState;
  next(fact: HistoryFact): LoggedTaskEvent[];
}
type Point =
  | {
      readonly number: number;
    }
  | {
      readonly time: number;
    }
  | 'last';
interface TaskMoment {
  readonly number: number;
  readonly time: number | undefined;
  readonly state: TaskState;
}
interface Difference$1 {
  readonly path: readonly string[];
  readonly before?: unknown;
  readonly after?: unknown;
}
interface Divergence {
  readonly part: string;
  readonly first?: LoggedTaskEvent;
  readonly second?: LoggedTaskEvent;
  readonly differences: readonly Difference$1[];
}
interface LogComparison {
  readonly parting?: Divergence;
  readonly ends: readonly Difference$1[];
}
declare function diffStates(before: TaskState, after: TaskState): Difference$1[];
declare function compareLogs(
  first: readonly LoggedTaskEvent[],
  second: readonly LoggedTaskEvent[],
): LogComparison;
declare function firstDivergence(
  first: readonly LoggedTaskEvent[],
  second: readonly LoggedTaskEvent[],
): Divergence | undefined;
interface Reason {
  readonly event: LoggedTaskEvent;
  readonly because: readonly number[];
  readonly depth: number;
}
declare function whyOf(events: Iterable<LoggedTaskEvent>, step?: string): Reason[];
interface FactSource {
  readonly id: string;
  facts(options?: FollowOptions): AsyncIterable<HistoryFact>;
}
interface FollowOptions {
  readonly follow?: boolean;
  readonly signal?: AbortSignal;
}
interface LogDiff {
  readonly before: TaskMoment;
  readonly after: TaskMoment;
  readonly differences: readonly Difference$1[];
}
declare class TaskLog {
  constructor(source: FactSource);
  get id(): string;
  facts(options?: FollowOptions): AsyncIterable<HistoryFact>;
  events(options?: FollowOptions): AsyncGenerator<LoggedTaskEvent>;
  stateAt(point: Point): Promise<TaskMoment>;
  diff(from: Point, to: Point): Promise<LogDiff>;
  compare(other: TaskLog): Promise<LogComparison>;
  why(step?: string): Promise<Reason[]>;
}
interface ForkOptions {
  readonly at?: Point;
  readonly overrides?: ForkOverrides;
  readonly budget?: Budget;
}
interface Forked extends Pick<Fork, 'shared' | 'sharedEffects' | 'begunBefore' | 'undone' | 'added'> {
  readonly id: string;
  readonly of: string;
  readonly number: number;
}
declare const EXPORT_FORMAT = 1;
interface ExportHeader {
  readonly format: typeof EXPORT_FORMAT;
  readonly workflowId: string;
  readonly workflowType: string;
  readonly cadre: string;
  readonly exportedAt: number;
  readonly runs: readonly string[];
}
interface Exported {
  readonly header: ExportHeader;
  readonly events: number;
  readonly logged: number;
  readonly head: string;
}
type Reversal = CounterReversal | KeyReversal;
type CounterReversal = Place & {
  readonly by: number;
};
interface KeyReversal extends Place {
  readonly key: string;
  readonly written: readonly Sibling[];
  readonly replaced: readonly Sibling[];
  readonly allCopies?: true;
}
declare const MESSAGE_VERSION = 1;
interface Remember {
  readonly version: typeof MESSAGE_VERSION;
  readonly id: string;
  readonly task: string;
  readonly decisions: readonly RememberedDecision[];
  readonly operations: readonly Operation[];
  readonly maxEntries?: number;
  readonly whole?: true;
  readonly reversals?: readonly Reversal[];
}
interface RememberedDecision extends Decision {
  readonly task: string;
  readonly step: string;
}
interface NewsJson {
  readonly since: number;
  readonly delta: KnowledgeJson;
  readonly widely?: true;
}
interface ReceivedGossip {
  readonly cadre: string;
  readonly from: string;
  readonly replica?: ReplicaId;
  readonly seen: CausalContext;
  readonly pending?: CausalContext;
  readonly delta?: Knowledge;
  readonly news: readonly News[];
  readonly asks: boolean;
  readonly measures?: true;
}
interface News {
  readonly since?: number;
  readonly delta: Knowledge;
  readonly widely?: true;
}
type Read<Message> =
  | {
      readonly kind: 'message';
      readonly message: Message;
    }
  | {
      readonly kind: 'unknown';
      readonly version: unknown;
    }
  | {
      readonly kind: 'malformed';
      readonly why: string;
    };
type Member = string;
type OwnCounter = readonly [type: 'gCounter' | 'pnCounter', name: string, total: Sibling];
interface Pause {
  readonly after: number;
  readonly until: number;
  readonly ms: number;
  readonly counters: readonly OwnCounter[];
}
interface WriterReport {
  readonly replica: ReplicaId;
  readonly written: number;
  readonly counters: readonly OwnCounter[];
  readonly pauses: readonly Pause[];
}
interface AgentState {
  readonly version: 1;
  readonly cadre: string;
  readonly member: Member;
  readonly replica: ReplicaState;
  readonly decisions: readonly DatedDecision[];
  readonly decided: number;
  readonly remembered: number;
  readonly rememberedAt?: number;
  readonly ids: readonly string[];
  readonly refusals: readonly Refused[];
  readonly refused: number;
  readonly unread: readonly Unread[];
  readonly left: boolean;
  readonly bytesBound: number;
  readonly wroteAt?: number;
  readonly pauses?: readonly Pause[];
}
interface DatedDecision extends RememberedDecision {
  readonly at: number;
}
interface Refused {
  readonly at: number;
  readonly from: string;
  readonly why: string;
}
interface Unread {
  readonly at: number;
  readonly kind: 'remember' | 'gossip';
  readonly message: unknown;
}
type AgentSnapshot = Omit<AgentState, 'replica'> & {
  readonly replica: ReplicaJson;
};
type AgentEvent = {
  readonly at: number;
} & (
  | {
      readonly type: 'joined';
    }
  | {
      readonly type: 'remembered';
      readonly read: Read<Remember>;
      readonly message: unknown;
    }
  | {
      readonly type: 'heard';
      readonly read: Read<ReceivedGossip>;
      readonly message: unknown;
    }
  | {
      readonly type: 'memberGone';
      readonly member: Member;
    }
  | {
      readonly type: 'left';
    }
);
interface AgentReport {
  readonly agent: string;
  readonly member: Member;
  readonly replica: ReplicaId;
  readonly decisions: readonly DatedDecision[];
  readonly decided: number;
  readonly remembered: number;
  readonly rememberedAt?: number;
  readonly versionVector: VersionVector;
  readonly beyondGaps: number;
  readonly bytes: number;
  readonly entries: number;
  readonly members: readonly Member[];
  readonly refused: number;
  readonly refusals: readonly Refused[];
  readonly unread: number;
  readonly searching: boolean;
  readonly left: boolean;
  readonly historyLength: number;
}
type ReleasedTermEnd = 'resigned' | 'steppedDown' | 'lostHeartbeat' | 'cancelled' | 'failed';
type TermEnd = ReleasedTermEnd | now.TermEnd;
interface PastTerm {
  readonly term: number;
  readonly leader?: string;
  readonly from?: number;
  readonly to: number;
  readonly how: TermEnd;
  readonly reason?: string;
}
interface ElectionState {
  readonly version: 1;
  readonly term: number;
  readonly leader?: {
    readonly identity: string;
    readonly since: number;
  };
  readonly lease?: number;
  readonly quickFailures: number;
  readonly past: readonly PastTerm[];
}
type ElectionEvent =
  | {
      readonly type: 'electionStarted';
      readonly state: ElectionState;
    }
  | {
      readonly type: 'termOffered';
      readonly term: number;
    }
  | {
      readonly type: 'leaderElected';
      readonly term: number;
      readonly identity: string;
      readonly lease?: number;
      readonly time: number;
    }
  | {
      readonly type: 'termEnded';
      readonly term: number;
      readonly time: number;
      readonly how: TermEnd;
      readonly reason?: string;
      readonly above?: number;
    };
type ElectionStart =
  | {
      readonly after?: number;
      readonly past?: readonly PastTerm[];
      readonly lease?: number;
    }
  | Resume<ElectionState>
  | undefined;
interface Announcement {
  readonly term: number;
  readonly identity: string;
  readonly lease?: number;
}
interface KeyedBreaker {
  readonly key: string;
  readonly state: BreakerState;
}
type BreakerStart =
  | {
      readonly key: string;
    }
  | Resume<KeyedBreaker>;
interface BreakerMemo {
  readonly key: string;
  readonly kind: BreakerPhase['kind'];
}
interface SignalCount {
  readonly from: string;
  readonly to: string;
  readonly signals: number;
}
interface CutSignals {
  readonly notCausal: readonly SignalCount[];
  readonly inFlight: readonly SignalCount[];
  readonly unknown: readonly Pick<SignalCount, 'from' | 'to'>[];
}
interface FleetCut extends CutSignals {
  readonly cadre: string;
  readonly time: number;
  readonly reach: FleetReach;
  readonly election?: ElectionState;
  readonly agents: readonly AgentAt[];
  readonly breakers: readonly BreakerAt[];
  readonly tasks: readonly TaskAt[];
  readonly unread: readonly UnreadAt[];
}
interface FleetReach {
  readonly from?: number;
  readonly complete: boolean;
  readonly asOf: number;
  readonly shortened: readonly string[];
}
interface AgentAt {
  readonly workflow: string;
  readonly runId: string;
  readonly busy: boolean;
  readonly report: AgentReport;
  readonly crdts: readonly {
    readonly type: CrdtName;
    readonly name: string;
    readonly value: Json | undefined;
  }[];
}
interface BreakerAt {
  readonly key: string;
  readonly workflow: string;
  readonly runId: string;
  readonly state: BreakerState;
}
interface TaskAt {
  readonly id: string;
  readonly runId: string;
  readonly type: string;
  readonly number: number;
  readonly time: number;
  readonly state: TaskState;
}
interface UnreadAt {
  readonly workflow: string;
  readonly type: string;
  readonly why: string;
}
interface Version {
  readonly deployment: string;
  readonly buildId: string;
}
interface DeployedWorkers extends Version {
  readonly changed: boolean;
  readonly previous?: string;
  readonly queues: readonly string[];
}
interface NeededVersion extends Version {
  readonly reason: 'ramping' | 'running' | 'backlog' | 'unknown';
  readonly running: number;
  readonly tasks: readonly string[];
  readonly waitingTurns?: readonly string[];
  readonly ramping: boolean;
  readonly status: 'inactive' | 'current' | 'ramping' | 'draining' | 'drained' | 'unknown';
}
interface OldVersions {
  readonly canStop: Version[];
  readonly mustStay: NeededVersion[];
}
interface DeployWorkersOptions {
  readonly deployment: string;
  readonly buildId: string;
  readonly timeout?: number | undefined;
  readonly pools?: readonly string[] | undefined;
  readonly elected?: boolean | undefined;
}
interface WorkerVersions extends Version, OldVersions {}
declare class Workers {
  constructor(client: Client, cadre: string);
  deploy(options: DeployWorkersOptions): Promise<DeployedWorkers>;
  check(options: Pick<DeployWorkersOptions, 'deployment'>): Promise<WorkerVersions>;
}
interface KnowledgeCheck {
  readonly agree: boolean;
  readonly replicas: readonly {
    readonly member: Member;
    readonly versionVector: VersionVector;
    readonly lacks: Readonly<Record<string, number>>;
    readonly differs: boolean;
    readonly busy: boolean;
  }[];
}
interface WatchOptions {
  readonly signal?: AbortSignal;
  readonly interval?: number;
}
interface LeaderReport {
  readonly cadre: string;
  readonly election: string;
  readonly status: 'running' | 'none';
  readonly term: number;
  readonly leader?: {
    readonly identity: string;
    readonly since: number;
  };
  readonly candidates: readonly Candidacy[];
  readonly past: readonly PastTerm[];
  readonly deciders?: readonly string[];
}
interface Candidacy {
  readonly identity: string;
  readonly leads: boolean;
  readonly age: number;
}
declare class Leader {
  constructor(client: Client, cadre: string);
  read(): Promise<LeaderReport>;
  watch(options?: WatchOptions): AsyncGenerator<LeaderReport>;
  resign(): Promise<Announcement>;
}
interface OpenStatus {
  readonly tasks: number;
  readonly sagas: number;
  readonly latest: readonly OpenTask[];
}
interface OpenTask {
  readonly id: string;
  readonly type: string;
  readonly goal: string;
  readonly startedAt: number;
  readonly state?: TaskState;
}
interface Attention extends OpenTask {
  readonly step: string;
}
type Part$1<Value> =
  | {
      readonly kind: 'read';
      readonly value: Value;
    }
  | {
      readonly kind: 'unread';
      readonly why: string;
      readonly type?: string;
    };
interface WorkersStatus {
  readonly functions?: true;
  readonly workers: readonly WorkerStatus[];
  readonly waiting: readonly {
    readonly queue: string;
    readonly what: QueueUse;
    readonly backlog: number;
  }[];
}
interface WorkerStatus {
  readonly identity: string;
  readonly serves: readonly string[];
  readonly age: number;
}
type ReleasedQueueUse = 'workflows' | 'agents' | 'breakers' | 'candidates' | 'leader' | 'pool';
type QueueUse = ReleasedQueueUse | now.QueueUse;
interface CadreStatus {
  readonly cadre: string;
  readonly asOf: number;
  readonly leader: Part$1<LeaderReport>;
  readonly workers: Part$1<WorkersStatus>;
  readonly breakers: Part$1<readonly OpenBreakerStatus[]>;
  readonly agents: Part$1<AgentsStatus>;
  readonly open: Part$1<OpenStatus>;
  readonly attention: Part$1<readonly Attention[]>;
}
interface OpenBreakerStatus {
  readonly key: string;
  readonly kind: BreakerState['phase']['kind'];
  readonly workflow: string;
  readonly state?: BreakerState;
}
interface AgentsStatus {
  readonly agents: readonly string[];
  readonly check: KnowledgeCheck;
}
interface StatusOptions {
  readonly pools?: readonly string[];
  readonly timeLimit?: number;
}
interface TaskCost {
  readonly id: string;
  readonly running: boolean;
  readonly steps: readonly StepCost[];
  readonly agents: readonly Cost[];
  readonly models: readonly Cost[];
  readonly total: Cost;
  readonly chain?: CostChain;
  readonly unread: readonly string[];
}
interface CostChain {
  readonly tasks: readonly Cost[];
  readonly total: Cost;
}
interface StepCost extends Cost {
  readonly step: string;
  readonly agent: string;
}
interface PartsOptions {
  readonly from?: string | undefined;
  readonly follow?: boolean;
  readonly signal?: AbortSignal | undefined;
  readonly waitForTask?: boolean;
}
interface StreamedText {
  readonly step: string;
  readonly agent: string;
  readonly attempt: number;
  readonly text: string;
  readonly skipped?: number;
  readonly time: number;
}
interface StepCall {
  readonly kind: 'model' | 'tool';
  readonly name: string;
  readonly try: number;
  readonly result?: unknown;
  readonly usage?: ModelUsage;
  readonly attempt?: number;
  readonly startedAt?: number;
  readonly duration?: number;
  readonly messages?: readonly PromptMessage[];
  readonly voter?: string;
}
interface CallsOptions {
  readonly messages?: boolean;
}
interface PendingStep extends SourceField {
  readonly step: string;
  readonly agent: string;
  readonly kind: 'scheduled' | 'started';
  readonly attempt: number;
  readonly worker?: string;
  readonly lastFailure?: string;
  readonly since: number;
}
interface TaskDescription {
  readonly id: string;
  readonly runId: string;
  readonly state: TaskState;
  readonly pending: readonly PendingStep[];
  readonly refusedUntil: Readonly<Record<string, number>>;
  readonly sources?: Readonly<Record<string, string>>;
  readonly events: number;
  readonly history: {
    readonly events: number;
    readonly bytes: number;
  };
  readonly workflowTaskAttempts?: number;
  readonly startedAt: number;
  readonly endedAt?: number;
  readonly resumedAs?: string;
  readonly undo?: UndoStatus;
  readonly queueHolder?: QueueHolder;
}
type StepQuestion = ApprovalQuestion | AgentQuestion;
interface AgentQuestion {
  readonly kind: 'question';
  readonly step: string;
  readonly agent: string;
  readonly instruction: string;
  readonly name: string;
  readonly question: string;
  readonly options?: readonly string[];
  readonly from?: readonly string[];
  readonly about?: unknown;
  readonly purpose?: 'toolApproval' | 'browserCalls' | 'other';
  readonly hash: string;
  readonly until?: number;
}
interface ApprovalQuestion {
  readonly kind: 'approval';
  readonly step: string;
  readonly agent: string;
  readonly instruction: string;
  readonly input: unknown;
  readonly hash: string;
}
interface SendOptions {
  readonly id?: string;
}
interface SentMessage {
  readonly id: string;
  readonly repeated: boolean;
}
interface SayOptions {
  readonly id?: string;
  readonly step?: string;
}
interface SaidMessage {
  readonly id: string;
  readonly step: string;
  readonly status: 'delivered' | 'queued';
  readonly repeated: boolean;
}
interface TimelineSpan extends SourceField {
  readonly kind: 'task' | 'step' | 'attempt' | 'model' | 'tool' | 'wait' | 'ballot' | 'leader' | 'undo';
  readonly name: string;
  readonly step?: string;
  readonly agent?: string;
  readonly outcome: 'running' | 'completed' | 'failed' | 'cancelled' | 'unfinished';
  readonly startedAt?: number;
  readonly duration?: number;
  readonly usage?: readonly ModelUsage[];
  readonly error?: string;
  readonly note?: string;
  readonly children: readonly TimelineSpan[];
}
interface ChangedFile {
  readonly path: string;
  readonly change: 'added' | 'changed' | 'removed';
  readonly kind: EntryKind;
  readonly size: number;
}
interface TaskFiles {
  readonly base: StoredFolder;
  readonly version: StoredFolder;
  readonly changes: readonly ChangedFile[];
  patch(): Promise<string>;
  apply(
    folder: string,
    options?: {
      readonly onWarning?: (message: string) => void;
    },
  ): Promise<void>;
}
type AnswerOptions$1 = Pick<HumanAnswer, 'hash' | 'by'> & Partial<Pick<HumanAnswer, 'note'>>;
declare class TaskHandle<Result = Record<string, unknown>> {
  readonly id: string;
  constructor(client: Client, artifacts: ArtifactStore, id: string, firstRunId?: string | undefined);
  result(): Promise<Result>;
  events(options?: FollowOptions): AsyncGenerator<LoggedTaskEvent>;
  parts(options?: PartsOptions): AsyncGenerator<TaskPart>;
  stream({ signal }?: Pick<FollowOptions, 'signal'>): AsyncGenerator<StreamedText>;
  eventsAndText(signal: AbortSignal): AsyncGenerator<LoggedTaskEvent | StreamedText>;
  get log(): TaskLog;
  describe(): Promise<TaskDescription>;
  cost(): Promise<TaskCost>;
  pending(): Promise<PendingStep[]>;
  outputs(): Promise<Record<string, unknown>>;
  files(options?: { readonly step?: string }): Promise<TaskFiles>;
  calls(step: string, options?: CallsOptions): Promise<StepCall[]>;
  timeline(): Promise<TimelineSpan>;
  resultOf(state: TaskState): Promise<Record<string, unknown>>;
  cancel(): Promise<void>;
  send(name: string, data?: unknown, options?: SendOptions): Promise<SentMessage>;
  say(text: string, options?: SayOptions): Promise<SaidMessage>;
  resolve(step: string, how: Resolution, note?: string): Promise<void>;
  question(step: string): Promise<StepQuestion>;
  answer(step: string, answer: string, { hash, note, by }: AnswerOptions$1): Promise<void>;
  previewUndo(): Promise<UndoPreview>;
  undo(): Promise<TaskHandle<UndoResult>>;
  resume(options?: { readonly budget?: Budget }): Promise<TaskHandle<Result>>;
}
interface SpanReference {
  readonly traceId: string;
  readonly spanId: string;
  readonly sampled?: boolean;
  readonly state?: string;
}
interface QueuedTurn extends TaskScope {
  readonly turn: string;
  readonly agent: string;
  readonly budget?: Budget;
  readonly caller?: SpanReference;
}
interface ThreadStart {
  readonly key: string;
  readonly ended: number;
  readonly queue: readonly QueuedTurn[];
}
interface ThreadClient {
  readonly temporal: Client;
  readonly cadre: string;
  readonly artifacts: ArtifactStore;
}
interface ThreadOptions extends TaskScope {
  readonly agent?: string;
  readonly budget?: Budget;
  readonly owner?: string;
}
interface ThreadSendOptions {
  readonly id?: string;
  readonly files?: readonly (Blob | StoredFile)[];
  readonly replaces?: string;
  readonly undo?: boolean | 'all';
}
interface ThreadCost {
  readonly turns: number;
  readonly agents: readonly Cost[];
  readonly models: readonly Cost[];
  readonly total: Cost;
}
declare class Thread<Answer = string> {
  readonly id: string;
  constructor(client: ThreadClient, id: string, options: ThreadOptions);
  send(text: string, options?: ThreadSendOptions): Promise<TaskHandle<Answer>>;
  append<
    Message extends {
      readonly id: string;
      readonly role: string;
      readonly parts: readonly {
        readonly type: string;
      }[];
    },
  >(
    messages: readonly Message[],
    options?: {
      readonly trusted?: boolean;
      readonly asNew?: boolean;
    },
  ): Promise<{
    readonly added: number;
  }>;
  dismiss(): Promise<boolean>;
  setTitle(title: string): Promise<void>;
  messages(options?: { readonly limit?: number; readonly ui?: boolean }): Promise<ThreadMessage[]>;
  openTurns(): Promise<TaskHandle<Answer>[]>;
  files(): Promise<TaskFiles>;
  jobs(): Promise<ThreadJob[]>;
  cost(): Promise<ThreadCost>;
}
interface ReplicaOptions {
  readonly maxEntries?: number;
  readonly now?: () => number;
}
interface ReplicaFileJson extends ReplicaJson {
  readonly known?: Readonly<Record<ReplicaId, readonly [written: number, at: number]>>;
}
declare class Replica {
  readonly knowledge: KnowledgeOf<'now'>;
  static create(name: string, options?: ReplicaOptions): Replica;
  static load(json: unknown, options?: ReplicaOptions): Replica;
  apply(operation: Operation): void;
  get id(): string;
  get versionVector(): VersionVector;
  get seen(): ContextJson;
  delta(seen?: ContextJson): KnowledgeJson;
  merge(delta: KnowledgeJson): boolean;
  separateLost(writers: readonly WriterReport[]): void;
  observe(writers: readonly WriterReport[], seen: ContextJson, at: number): void;
  toJSON(): ReplicaFileJson;
}
interface KnowledgeSize {
  readonly bytes: number;
  readonly maxBytes: number;
  readonly isNearlyFull: boolean;
  readonly largest: readonly CollectionSize[];
}
interface CollectionSize {
  readonly type: CrdtName;
  readonly name: string;
  readonly entries: number;
  readonly bytes: number;
}
interface KnowledgeStatus {
  readonly member: Member;
  readonly versionVector: VersionVector;
  readonly crdts: readonly CrdtStatus[];
  readonly size?: KnowledgeSize;
}
interface CrdtStatus {
  readonly type: CrdtName;
  readonly name: string;
  readonly value: Json | undefined;
  readonly entries: readonly EntryStatus[];
}
interface EntryStatus extends Written {
  readonly key: string;
  readonly conflicts: readonly Written[];
}
interface Written {
  readonly value: Json;
  readonly by: string;
  readonly at: number;
  readonly term?: number;
}
interface ClearOptions {
  readonly type?: CrdtName | undefined;
  readonly dryRun?: boolean | undefined;
}
interface Exchange {
  readonly member: Member;
  readonly sent: number;
  readonly received: number;
}
declare class SharedKnowledge {
  constructor(client: Client, cadre: string);
  read(name?: string): Promise<KnowledgeStatus>;
  watch(name?: string, options?: WatchOptions): AsyncGenerator<KnowledgeStatus>;
  check({ members: also }?: { members?: readonly string[] }): Promise<KnowledgeCheck>;
  clear(name: string, options?: ClearOptions): Promise<CollectionSize | undefined>;
  exchange(
    replica: Replica,
    {
      agent,
    }?: {
      agent?: string;
    },
  ): Promise<Exchange>;
}
interface AgentStatus {
  readonly agent: string;
  readonly decisions: readonly DatedDecision[];
  readonly decided: number;
  readonly remembered: number;
  readonly rememberedAt?: number;
  readonly replicas: readonly ReplicaStatus[];
}
interface ReplicaStatus extends Omit<AgentReport, 'agent' | 'decisions' | 'decided' | 'searching' | 'left'> {
  readonly workflow: string;
}
declare class Agents {
  constructor(client: Client, cadre: string);
  list(): Promise<AgentStatus[]>;
  read(name: string): Promise<AgentStatus>;
  decisions(
    name: string,
    {
      since,
    }?: {
      since?: number;
    },
  ): AsyncGenerator<DatedDecision>;
  leave(name: string): Promise<string[]>;
}
interface AccountRow {
  readonly unit: 'tokens' | 'money' | 'calls' | 'steps';
  readonly allowed?: number;
  readonly used: number;
  readonly reserved: number;
  readonly unseen: number;
}
interface AccountStatus {
  readonly account: string;
  readonly asOf: number;
  readonly task?: AccountTask;
  readonly day?: string;
  readonly rows: readonly AccountRow[];
  readonly refused: number;
  readonly short?: {
    readonly at: number;
    readonly message: string;
  };
  readonly workflow: string;
  readonly running: boolean;
  readonly state: AccountState;
}
interface AccountTask {
  readonly id: string;
  readonly running: boolean;
}
declare class TemporalBudgets {
  constructor(client: Client, cadre: string, artifacts: ArtifactStore);
  exchange(account: string, message: AccountExchange, by?: number): Promise<AccountReply>;
  read(account: string): Promise<AccountStatus>;
  state(account: string): Promise<AccountState>;
  list(): Promise<AccountStatus[]>;
  latest(limit: number): Promise<AccountStatus[]>;
}
interface BreakerStatus {
  readonly key: string;
  readonly asOf: number;
  readonly kind: BreakerPhase['kind'];
  readonly why: string;
  readonly since?: number;
  readonly nextProbeAt?: number;
  readonly pacedUntil?: number;
  readonly refused: number;
  readonly opened: number;
  readonly workflow: string;
  readonly running: boolean;
  readonly state: BreakerState;
}
declare class TemporalBreakers {
  constructor(client: Client, cadre: string);
  report(key: string, report: BreakerReport): Promise<BreakerReply>;
  operate(
    key: string,
    how: BreakerCommandKind,
    {
      note,
      settings,
    }?: {
      note?: string;
      settings?: BreakerSettings;
    },
  ): Promise<BreakerStatus>;
  read(key: string): Promise<BreakerStatus>;
  list(): Promise<BreakerStatus[]>;
  listRecorded(): Promise<BreakerStatus[]>;
  recorded(key: string): Promise<BreakerStatus>;
  watch(options?: WatchOptions): AsyncGenerator<BreakerStatus[]>;
  notClosed(keys: readonly string[]): Promise<OpenBreaker[]>;
  running(): Promise<BreakerMemo[]>;
}
declare abstract class DeprecatedMethods {
  abstract readonly leader: Pick<Leader, 'watch' | 'resign'>;
  abstract readonly breakers: Pick<TemporalBreakers, 'read' | 'watch' | 'operate'>;
  abstract readonly budgets: Pick<TemporalBudgets, 'read'>;
  abstract readonly agents: Pick<Agents, 'read' | 'decisions' | 'leave'>;
  abstract readonly knowledge: Pick<SharedKnowledge, 'watch' | 'check' | 'exchange'>;
  abstract task(id: string): TaskHandle;
  log(id: string): TaskLog;
  stateAt(id: string, point: Point): Promise<TaskMoment>;
  watchLeader(options?: WatchOptions): AsyncGenerator<LeaderReport, any, any>;
  resignLeader(): Promise<Announcement>;
  breaker(key: string): Promise<BreakerStatus>;
  watchBreakers(options?: WatchOptions): AsyncGenerator<BreakerStatus[], any, any>;
  operateBreaker(
    key: string,
    how: BreakerCommandKind,
    note?: string,
    options?: {
      settings?: BreakerSettings;
    },
  ): Promise<BreakerStatus>;
  budget(account: string): Promise<AccountStatus>;
  agent(name: string): Promise<AgentStatus>;
  agentDecisions(
    name: string,
    options?: {
      since?: number;
    },
  ): AsyncGenerator<DatedDecision, any, any>;
  leaveAgent(name: string): Promise<string[]>;
  watchKnowledge(name?: string, options?: WatchOptions): AsyncGenerator<KnowledgeStatus, any, any>;
  checkKnowledge(options?: { members?: readonly string[] }): Promise<KnowledgeCheck>;
  exchange(
    replica: Replica,
    options?: {
      agent?: string;
    },
  ): Promise<Exchange>;
}
type MethodGroup<Api, First extends keyof Api, Others extends keyof Api> = Pick<Api, First | Others> &
  (Api[First] extends (...args: infer Args) => infer Answer
    ? {
        (...args: Args): Answer;
      }
    : never);
declare class Schedules {
  constructor(client: Client, cadre: string);
  list(tasks?: readonly SchedulableTask[]): Promise<ScheduleStatus[]>;
  warnings(tasks?: readonly SchedulableTask[]): Promise<string[]>;
  apply(tasks: readonly SchedulableTask[]): Promise<ScheduleChange[]>;
  pause(task: string): Promise<ScheduleStatus>;
  resume(task: string): Promise<ScheduleStatus>;
}
interface ListedThread {
  readonly id: string;
  readonly title?: string;
  readonly first: ThreadMessage;
  readonly activeAt: number;
  readonly deleting?: true;
}
interface UserName {
  readonly namespace: string;
  readonly cadre: string;
  readonly tenant: string | undefined;
  readonly field: string;
  readonly id: unknown;
}
interface UserKnowledgeStatus {
  readonly crdts: readonly CrdtStatus[];
  readonly bytes: number;
  readonly deletedAt?: number;
}
declare class UserKnowledge {
  constructor(artifacts: ArtifactStore, name: UserName);
  read(): Promise<UserKnowledgeStatus>;
  change<Result>(change: (knowledge: KnowledgeOf<'now'>) => Result): Promise<Awaited<Result>>;
  delete(): Promise<void>;
}
interface CadreClientOptions extends ConnectionFlags, TemporalExtensions {
  readonly cadre?: string;
  readonly ids?: 'slug' | 'opaque';
  readonly artifacts?: ArtifactStore;
}
interface StartOptions extends TaskScope {
  readonly id?: string;
  readonly upgrade?: boolean;
  readonly budget?: Budget;
  readonly parent?: ParentTask;
}
interface StartWorkflowOptions extends StartOptions {
  readonly parse?: boolean;
}
declare class CadreClient extends DeprecatedMethods {
  readonly temporal: Client;
  readonly cadre: string;
  readonly artifacts: ArtifactStore;
  readonly leader: MethodGroup<Leader, 'read', 'watch' | 'resign'>;
  readonly breakers: MethodGroup<TemporalBreakers, 'list', 'read' | 'watch' | 'operate'>;
  readonly budgets: MethodGroup<TemporalBudgets, 'list', 'read'>;
  readonly agents: MethodGroup<Agents, 'list', 'read' | 'decisions' | 'leave'>;
  readonly knowledge: MethodGroup<SharedKnowledge, 'read', 'watch' | 'check' | 'exchange' | 'clear'> & {
    per(
      field: string,
      id: string | number,
      options?: {
        readonly tenant?: string | undefined;
      },
    ): UserKnowledge;
  };
  readonly schedules: Pick<Schedules, 'list' | 'apply' | 'pause' | 'resume'>;
  readonly workers: Pick<Workers, 'deploy' | 'check'>;
  constructor(client: Client, options?: Omit<CadreClientOptions, keyof ConnectionFlags>);
  static connect(options?: CadreClientOptions): Promise<CadreClient>;
  close(): Promise<void>;
  start<Task extends TypedTask>(
    task: Task['name'],
    input: InputOfTask<Task>,
    options: StartOptions,
  ): Promise<TaskHandle<ResultOfTask<Task>>>;
  start(input: TaskInput, options?: StartOptions): Promise<TaskHandle>;
  start<Task extends TypedTask>(
    task: Task['name'],
    input: InputOfTask<Task>,
    options?: StartOptions,
  ): Promise<TaskHandle<ResultOfTask<Task>>>;
  startSaga(input: SagaInput, options?: StartOptions): Promise<TaskHandle>;
  startWorkflow<Task extends TypedTask>(
    workflow: string,
    given: InputOfTask<Task>,
    { parse, task, ...options }?: StartWorkflowOptions,
  ): Promise<TaskHandle<ResultOfTask<Task>>>;
  batch(options: BatchOptions): Promise<BatchHandle>;
  openBatch(id: string): Promise<BatchHandle | undefined>;
  evaluate(options: EvaluationOptions): Promise<EvaluationResult>;
  rehearse(options: RehearsalOptions): Promise<Rehearsal>;
  readEvaluation(id: string): Promise<Evaluation | undefined>;
  task(id: string): TaskHandle;
  thread<Answer = string>(id: string, options?: ThreadOptions): Thread<Answer>;
  threads(options: {
    readonly owner: string;
    readonly limit?: number;
    readonly before?: string | Pick<ListedThread, 'id' | 'activeAt'> | undefined;
  }): Promise<ListedThread[]>;
  fork(of: string | TaskLog, options?: ForkOptions): Promise<Forked>;
  export(id: string): AsyncGenerator<string, Exported>;
  delete(id: string, options?: DeleteOptions): Promise<Deletion>;
  erase(options: EraseOptions): Promise<Erasure>;
  prune(options: PruneOptions): Promise<PruneReport>;
  previewUndo(selection: TaskSelection, options?: PreviewUndoOptions): Promise<PreviewWithEffects>;
  undo(selection: TaskSelection, options: SelectionUndoOptions): Promise<SelectionUndo>;
  previewRetry(selection: TaskSelection): Promise<BulkPreview>;
  retry(selection: TaskSelection, options: BulkOptions): Promise<BulkReport>;
  previewCancel(selection: TaskSelection): Promise<BulkPreview>;
  cancel(selection: TaskSelection, options: BulkOptions): Promise<BulkReport>;
  previewDismiss(selection: TaskSelection): Promise<BulkPreview<'dismiss'>>;
  dismiss(selection: TaskSelection, options: BulkOptions): Promise<BulkReport<'dismiss'>>;
  family(id: string): Promise<TaskLineage>;
  status(options?: StatusOptions): Promise<CadreStatus>;
  watchStatus(
    options?: StatusOptions & {
      signal?: AbortSignal;
      interval?: number;
    },
  ): AsyncGenerator<CadreStatus>;
  fleetAt(time?: number): Promise<FleetCut>;
  cost<By extends CostKey = CadreCost['by']>(options?: CostOptions<By>): Promise<CadreCost<By>>;
  lockHolder(key: string): Promise<LockState | undefined>;
  resumeSaga(id: string): Promise<TaskHandle>;
  sweepSagas(): Promise<SweepReport>;
  inbox(): Promise<InboxItem[]>;
  list(options?: ListOptions): AsyncGenerator<TaskSummary>;
}
interface SagaFileProblem {
  readonly code: SagaProblem['code'] | 'Unreadable' | 'Syntax';
  readonly line: number;
  readonly column: number;
  readonly field: string;
  readonly step?: string;
  readonly message: string;
}
declare function readSagaFile(path: string): Promise<SagaInput & SagaOptions>;
declare class TaskFailedError extends Error {
  readonly name = 'TaskFailedError';
  readonly type: string;
  readonly details: unknown;
  constructor(failure: FailureInfo, details: unknown, cause: unknown);
}
type Environment = Readonly<Record<string, string | undefined>>;
declare function artifactsFolder(environment?: Environment): string;
declare function ledgerFile(environment?: Environment): string;
interface AwsCredentials {
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
  readonly sessionToken?: string;
}
type S3Credentials = AwsCredentials;
interface S3BucketOptions {
  readonly bucket: string;
  readonly prefix?: string;
  readonly endpoint?: string;
  readonly region?: string;
  readonly credentials: S3Credentials | (() => Promise<S3Credentials>);
  readonly patience?: number;
}
declare function openArtifacts(environment?: Environment, keyring?: Keyring | undefined): ArtifactStore;
type S3ArtifactStoreOptions = S3BucketOptions;
declare class S3ArtifactStore implements ArtifactStore {
  readonly location: string;
  constructor(options: S3ArtifactStoreOptions);
  put(content: Uint8Array): Promise<ArtifactReference>;
  get(reference: ArtifactReference): Promise<Uint8Array>;
  preview(reference: ArtifactReference, length: number): Promise<Uint8Array>;
  record(name: string, content: Uint8Array): Promise<Uint8Array>;
  ignoredConditions(): Promise<readonly string[]>;
  recall(name: string): Promise<Uint8Array | undefined>;
  listRecords(folder: string): AsyncIterable<ListedRecord>;
  removeRecords(folder: string): Promise<number>;
  removeRecord(name: string): Promise<void>;
}
declare function evolve(state: TaskState, event: TaskEvent): TaskState;
declare function foldTask(events: Iterable<TaskEvent>, from?: TaskState): TaskState;
declare class AgentProjection {
  get state(): AgentState | undefined;
  get isSearching(): boolean;
  get isBusy(): boolean;
  get hasEnded(): boolean;
  get takenAt(): number;
  get historyLength(): number;
  next(fact: HistoryFact): AgentEvent[];
}
declare class BreakerProjection {
  get keyed(): KeyedBreaker | undefined;
  get hasEnded(): boolean;
  next(fact: HistoryFact): void;
}
declare class ElectionProjection {
  get state(): ElectionState;
  next(fact: HistoryFact): ElectionEvent | undefined;
}
type AccountStanding = AccountStatus;
type AgentStanding = AgentStatus;
type BreakerStanding = BreakerStatus;
type CrdtStanding = CrdtStatus;
type EntryStanding = EntryStatus;
type KnowledgeStanding = KnowledgeStatus;
type Relative = TaskLineage;
type ReplicaStanding = ReplicaStatus;
type Parting = Divergence;
declare const firstParting: typeof firstDivergence;
interface ExportProblem {
  readonly kind: 'layout' | 'order' | 'chain' | 'log' | 'cutOff' | 'head';
  readonly line: number;
  readonly runId?: string;
  readonly eventId?: number;
  readonly number?: number;
  readonly message: string;
}
interface ExportCheck {
  readonly intact: boolean;
  readonly problems: readonly ExportProblem[];
  readonly header: ExportHeader | undefined;
  readonly events: number;
  readonly logged: number;
  readonly head: string;
  readonly undecoded: number;
}
interface ExportCheckOptions {
  readonly head?: string;
  readonly converter?: LoadedDataConverter;
  readonly namespace?: string;
}
declare function checkExport(path: string, { head, ...decoding }?: ExportCheckOptions): Promise<ExportCheck>;
interface ReadProblem {
  readonly kind: 'unknownEvent' | 'payload' | 'damaged' | 'cutOff' | 'earlierRuns';
  readonly count: number;
  readonly runId?: string;
  readonly eventId?: number;
  readonly line?: number;
  readonly message: string;
}
interface HistoryFile extends FactSource {
  readonly kind: 'export' | 'history';
  readonly header: ExportHeader;
  problems(): readonly ReadProblem[];
}
declare function fileSource(
  path: string,
  converter?: LoadedDataConverter,
  namespace?: string,
): Promise<HistoryFile>;
type index_d$4_AccountRow = AccountRow;
type index_d$4_AccountStanding = AccountStanding;
type index_d$4_AccountStatus = AccountStatus;
type index_d$4_AccountTask = AccountTask;
type index_d$4_AgentAt = AgentAt;
type index_d$4_AgentProjection = AgentProjection;
declare const index_d$4_AgentProjection: typeof AgentProjection;
type index_d$4_AgentQuestion = AgentQuestion;
type index_d$4_AgentStanding = AgentStanding;
type index_d$4_AgentStatus = AgentStatus;
type index_d$4_AgentsStatus = AgentsStatus;
type index_d$4_Announcement = Announcement;
type index_d$4_ApprovalQuestion = ApprovalQuestion;
type index_d$4_ArtifactStore = ArtifactStore;
type index_d$4_Attention = Attention;
type index_d$4_Ballot = Ballot;
type index_d$4_BatchHandle = BatchHandle;
declare const index_d$4_BatchHandle: typeof BatchHandle;
type index_d$4_BatchOptions = BatchOptions;
type index_d$4_BatchStatus = BatchStatus;
type index_d$4_BatchTotals = BatchTotals;
type index_d$4_BreakerAt = BreakerAt;
type index_d$4_BreakerCommandKind = BreakerCommandKind;
type index_d$4_BreakerPhase = BreakerPhase;
type index_d$4_BreakerProjection = BreakerProjection;
declare const index_d$4_BreakerProjection: typeof BreakerProjection;
type index_d$4_BreakerReason = BreakerReason;
type index_d$4_BreakerSettings = BreakerSettings;
type index_d$4_BreakerStanding = BreakerStanding;
type index_d$4_BreakerState = BreakerState;
type index_d$4_BreakerStatus = BreakerStatus;
type index_d$4_Budget = Budget;
type index_d$4_BulkPreview<Action = BulkAction> = BulkPreview<Action>;
type index_d$4_BulkReport<Action = BulkAction> = BulkReport<Action>;
type index_d$4_CadreClient = CadreClient;
declare const index_d$4_CadreClient: typeof CadreClient;
type index_d$4_CadreClientOptions = CadreClientOptions;
type index_d$4_CadreCost<By extends CostKey = ReleasedKey> = CadreCost<By>;
type index_d$4_CadreError = CadreError;
declare const index_d$4_CadreError: typeof CadreError;
type index_d$4_CadreStatus = CadreStatus;
type index_d$4_CallsOptions = CallsOptions;
type index_d$4_Candidacy = Candidacy;
type index_d$4_CastBallot = CastBallot;
type index_d$4_ChangedRow = ChangedRow;
type index_d$4_Comparison = Comparison;
type index_d$4_ConnectionFlags = ConnectionFlags;
type index_d$4_Cost = Cost;
type index_d$4_CostChain = CostChain;
type index_d$4_CostKey = CostKey;
type index_d$4_CostOptions<By extends CostKey = CostKey> = CostOptions<By>;
type index_d$4_CrdtStanding = CrdtStanding;
type index_d$4_CrdtStatus = CrdtStatus;
type index_d$4_CutSignals = CutSignals;
type index_d$4_DatedDecision = DatedDecision;
type index_d$4_Decision = Decision;
type index_d$4_DeleteOptions = DeleteOptions;
type index_d$4_Deletion = Deletion;
type index_d$4_DeployWorkersOptions = DeployWorkersOptions;
type index_d$4_DeployedWorkers = DeployedWorkers;
type index_d$4_Divergence = Divergence;
type index_d$4_ElectionProjection = ElectionProjection;
declare const index_d$4_ElectionProjection: typeof ElectionProjection;
type index_d$4_EntryStanding = EntryStanding;
type index_d$4_EntryStatus = EntryStatus;
type index_d$4_EraseOptions = EraseOptions;
type index_d$4_Erasure = Erasure;
type index_d$4_Evaluation = Evaluation;
type index_d$4_EvaluationOptions = EvaluationOptions;
type index_d$4_EvaluationResult = EvaluationResult;
type index_d$4_Exchange = Exchange;
type index_d$4_ExportCheck = ExportCheck;
type index_d$4_ExportCheckOptions = ExportCheckOptions;
type index_d$4_ExportHeader = ExportHeader;
type index_d$4_ExportProblem = ExportProblem;
type index_d$4_Exported = Exported;
declare const index_d$4_FAILURES: typeof FAILURES;
type index_d$4_FactSource = FactSource;
type index_d$4_FailedRow = FailedRow;
type index_d$4_FailureInfo = FailureInfo;
type index_d$4_FailureType = FailureType;
type index_d$4_FileArtifactStore = FileArtifactStore;
declare const index_d$4_FileArtifactStore: typeof FileArtifactStore;
type index_d$4_FleetCut = FleetCut;
type index_d$4_FleetReach = FleetReach;
type index_d$4_FollowOptions = FollowOptions;
type index_d$4_ForkOptions = ForkOptions;
type index_d$4_ForkOverrides = ForkOverrides;
type index_d$4_Forked = Forked;
type index_d$4_HalfDoneRow = HalfDoneRow;
type index_d$4_HistoryFact = HistoryFact;
type index_d$4_HistoryFile = HistoryFile;
declare const index_d$4_INITIAL_TASK_STATE: typeof INITIAL_TASK_STATE;
type index_d$4_InboxItem = InboxItem;
type index_d$4_InputOfTask<Task extends TypedTask> = InputOfTask<Task>;
type index_d$4_KeptData = KeptData;
type index_d$4_KnowledgeCheck = KnowledgeCheck;
type index_d$4_KnowledgeStanding = KnowledgeStanding;
type index_d$4_KnowledgeStatus = KnowledgeStatus;
type index_d$4_LeaderReport = LeaderReport;
type index_d$4_ListedThread = ListedThread;
type index_d$4_LockHolder = LockHolder;
type index_d$4_LockState = LockState;
type index_d$4_LogComparison = LogComparison;
type index_d$4_LogDiff = LogDiff;
type index_d$4_LogEntry = LogEntry;
type index_d$4_LoggedTaskEvent = LoggedTaskEvent;
type index_d$4_MessagePart = MessagePart;
type index_d$4_ModelUsage = ModelUsage;
type index_d$4_OpenBreakerStatus = OpenBreakerStatus;
type index_d$4_OpenStatus = OpenStatus;
type index_d$4_OpenTask = OpenTask;
type index_d$4_ParentTask = ParentTask;
type index_d$4_Parting = Parting;
type index_d$4_PartsOptions = PartsOptions;
type index_d$4_PastTerm = PastTerm;
type index_d$4_PendingStep = PendingStep;
type index_d$4_Plan = Plan;
type index_d$4_Point = Point;
type index_d$4_PromptMessage = PromptMessage;
type index_d$4_PromptPart = PromptPart;
type index_d$4_PruneOptions = PruneOptions;
type index_d$4_PruneReport = PruneReport;
type index_d$4_QueueUse = QueueUse;
type index_d$4_Quorum = Quorum;
type index_d$4_ReadProblem = ReadProblem;
type index_d$4_Reason = Reason;
type index_d$4_Rehearsal = Rehearsal;
type index_d$4_RehearsalOptions = RehearsalOptions;
type index_d$4_Relative = Relative;
type index_d$4_ReplicaStanding = ReplicaStanding;
type index_d$4_ReplicaStatus = ReplicaStatus;
type index_d$4_ResolvedConnection = ResolvedConnection;
type index_d$4_ResultOfTask<Task extends TypedTask> = ResultOfTask<Task>;
type index_d$4_RowResult = RowResult;
type index_d$4_S3ArtifactStore = S3ArtifactStore;
declare const index_d$4_S3ArtifactStore: typeof S3ArtifactStore;
type index_d$4_S3ArtifactStoreOptions = S3ArtifactStoreOptions;
type index_d$4_S3Credentials = S3Credentials;
type index_d$4_SagaFileProblem = SagaFileProblem;
type index_d$4_SagaInput = SagaInput;
type index_d$4_SaidMessage = SaidMessage;
type index_d$4_SayOptions = SayOptions;
type index_d$4_Schedule<Input = unknown> = Schedule<Input>;
type index_d$4_ScheduleChange = ScheduleChange;
type index_d$4_ScheduleStatus = ScheduleStatus;
type index_d$4_ScoreFunction = ScoreFunction;
type index_d$4_ScoredRow = ScoredRow;
type index_d$4_Scorer = Scorer;
type index_d$4_ScorerInput = ScorerInput;
type index_d$4_SelectionUndo = SelectionUndo;
type index_d$4_SelectionUndoPreview = SelectionUndoPreview;
type index_d$4_SelectionUndoReport = SelectionUndoReport;
type index_d$4_SendOptions = SendOptions;
type index_d$4_SentMessage = SentMessage;
type index_d$4_SignalCount = SignalCount;
type index_d$4_StartOptions = StartOptions;
type index_d$4_StartWorkflowOptions = StartWorkflowOptions;
type index_d$4_StatusOptions = StatusOptions;
type index_d$4_Step = Step;
type index_d$4_StepCall = StepCall;
type index_d$4_StepCost = StepCost;
type index_d$4_StepQuestion = StepQuestion;
type index_d$4_StepState = StepState;
type index_d$4_Stored<Value = unknown> = Stored<Value>;
type index_d$4_StreamedText = StreamedText;
type index_d$4_SweepReport = SweepReport;
type index_d$4_SweptExecution = SweptExecution;
type index_d$4_Tally = Tally;
type index_d$4_TaskAt = TaskAt;
type index_d$4_TaskContext = TaskContext;
type index_d$4_TaskCost = TaskCost;
type index_d$4_TaskDescription = TaskDescription;
type index_d$4_TaskEvent = TaskEvent;
type index_d$4_TaskFailedError = TaskFailedError;
declare const index_d$4_TaskFailedError: typeof TaskFailedError;
type index_d$4_TaskFiles = TaskFiles;
type index_d$4_TaskHandle<Result = Record<string, unknown>> = TaskHandle<Result>;
declare const index_d$4_TaskHandle: typeof TaskHandle;
type index_d$4_TaskInput = TaskInput;
type index_d$4_TaskLineage = TaskLineage;
type index_d$4_TaskLog = TaskLog;
declare const index_d$4_TaskLog: typeof TaskLog;
type index_d$4_TaskMoment = TaskMoment;
type index_d$4_TaskPart = TaskPart;
type index_d$4_TaskPhase = TaskPhase;
type index_d$4_TaskProjection = TaskProjection;
declare const index_d$4_TaskProjection: typeof TaskProjection;
type index_d$4_TaskResult = TaskResult;
type index_d$4_TaskSelection = TaskSelection;
type index_d$4_TaskState = TaskState;
type index_d$4_TaskSummary = TaskSummary;
type index_d$4_TermEnd = TermEnd;
type index_d$4_Thread<Answer = string> = Thread<Answer>;
declare const index_d$4_Thread: typeof Thread;
type index_d$4_ThreadCost = ThreadCost;
type index_d$4_ThreadJob = ThreadJob;
type index_d$4_ThreadMessage = ThreadMessage;
type index_d$4_ThreadOptions = ThreadOptions;
type index_d$4_ThreadSendOptions = ThreadSendOptions;
type index_d$4_TimelineSpan = TimelineSpan;
type index_d$4_TypedTask = TypedTask;
type index_d$4_UndoPreview = UndoPreview;
type index_d$4_UndoReport = UndoReport;
type index_d$4_UndoResult = UndoResult;
type index_d$4_UnreadAt = UnreadAt;
type index_d$4_UserKnowledge = UserKnowledge;
declare const index_d$4_UserKnowledge: typeof UserKnowledge;
type index_d$4_UserKnowledgeStatus = UserKnowledgeStatus;
type index_d$4_Verdict = Verdict;
type index_d$4_Vote = Vote;
type index_d$4_VoteOutcome = VoteOutcome;
type index_d$4_WorkerStatus = WorkerStatus;
type index_d$4_WorkerVersions = WorkerVersions;
type index_d$4_WorkersStatus = WorkersStatus;
type index_d$4_Written = Written;
declare const index_d$4_checkExport: typeof checkExport;
declare const index_d$4_compareLogs: typeof compareLogs;
declare const index_d$4_connect: typeof connect;
declare const index_d$4_diffStates: typeof diffStates;
declare const index_d$4_evolve: typeof evolve;
declare const index_d$4_fileSource: typeof fileSource;
declare const index_d$4_firstDivergence: typeof firstDivergence;
declare const index_d$4_firstParting: typeof firstParting;
declare const index_d$4_fixFor: typeof fixFor;
declare const index_d$4_foldTask: typeof foldTask;
declare const index_d$4_isCadreError: typeof isCadreError;
declare const index_d$4_localFolder: typeof localFolder;
declare const index_d$4_openArtifacts: typeof openArtifacts;
declare const index_d$4_readSagaFile: typeof readSagaFile;
declare const index_d$4_resolveConnection: typeof resolveConnection;
declare const index_d$4_whyOf: typeof whyOf;
declare namespace index_d$4 {
  export {
    index_d$4_AgentProjection as AgentProjection,
    index_d$4_BatchHandle as BatchHandle,
    index_d$4_BreakerProjection as BreakerProjection,
    index_d$4_CadreClient as CadreClient,
    index_d$4_CadreError as CadreError,
    index_d$4_ElectionProjection as ElectionProjection,
    index_d$4_FAILURES as FAILURES,
    index_d$4_FileArtifactStore as FileArtifactStore,
    index_d$4_INITIAL_TASK_STATE as INITIAL_TASK_STATE,
    index_d$4_S3ArtifactStore as S3ArtifactStore,
    index_d$4_TaskFailedError as TaskFailedError,
    index_d$4_TaskHandle as TaskHandle,
    index_d$4_TaskLog as TaskLog,
    index_d$4_TaskProjection as TaskProjection,
    index_d$4_Thread as Thread,
    index_d$4_UserKnowledge as UserKnowledge,
    index_d$4_checkExport as checkExport,
    index_d$4_compareLogs as compareLogs,
    index_d$4_connect as connect,
    index_d$4_diffStates as diffStates,
    index_d$4_evolve as evolve,
    index_d$4_fileSource as fileSource,
    index_d$4_firstDivergence as firstDivergence,
    index_d$4_firstParting as firstParting,
    index_d$4_fixFor as fixFor,
    index_d$4_foldTask as foldTask,
    index_d$4_isCadreError as isCadreError,
    index_d$4_localFolder as localFolder,
    index_d$4_openArtifacts as openArtifacts,
    index_d$4_readSagaFile as readSagaFile,
    index_d$4_resolveConnection as resolveConnection,
    index_d$4_whyOf as whyOf,
  };
  export type {
    index_d$4_AccountRow as AccountRow,
    index_d$4_AccountStanding as AccountStanding,
    index_d$4_AccountStatus as AccountStatus,
    index_d$4_AccountTask as AccountTask,
    index_d$4_AgentAt as AgentAt,
    index_d$4_AgentQuestion as AgentQuestion,
    index_d$4_AgentStanding as AgentStanding,
    index_d$4_AgentStatus as AgentStatus,
    index_d$4_AgentsStatus as AgentsStatus,
    index_d$4_Announcement as Announcement,
    AnswerOptions$1 as AnswerOptions,
    index_d$4_ApprovalQuestion as ApprovalQuestion,
    index_d$4_ArtifactStore as ArtifactStore,
    index_d$4_Attention as Attention,
    index_d$4_Ballot as Ballot,
    index_d$4_BatchOptions as BatchOptions,
    index_d$4_BatchStatus as BatchStatus,
    index_d$4_BatchTotals as BatchTotals,
    index_d$4_BreakerAt as BreakerAt,
    index_d$4_BreakerCommandKind as BreakerCommandKind,
    index_d$4_BreakerPhase as BreakerPhase,
    index_d$4_BreakerReason as BreakerReason,
    index_d$4_BreakerSettings as BreakerSettings,
    index_d$4_BreakerStanding as BreakerStanding,
    index_d$4_BreakerState as BreakerState,
    index_d$4_BreakerStatus as BreakerStatus,
    index_d$4_Budget as Budget,
    index_d$4_BulkPreview as BulkPreview,
    index_d$4_BulkReport as BulkReport,
    index_d$4_CadreClientOptions as CadreClientOptions,
    index_d$4_CadreCost as CadreCost,
    index_d$4_CadreStatus as CadreStatus,
    index_d$4_CallsOptions as CallsOptions,
    index_d$4_Candidacy as Candidacy,
    index_d$4_CastBallot as CastBallot,
    index_d$4_ChangedRow as ChangedRow,
    index_d$4_Comparison as Comparison,
    index_d$4_ConnectionFlags as ConnectionFlags,
    index_d$4_Cost as Cost,
    index_d$4_CostChain as CostChain,
    index_d$4_CostKey as CostKey,
    index_d$4_CostOptions as CostOptions,
    index_d$4_CrdtStanding as CrdtStanding,
    index_d$4_CrdtStatus as CrdtStatus,
    index_d$4_CutSignals as CutSignals,
    index_d$4_DatedDecision as DatedDecision,
    index_d$4_Decision as Decision,
    index_d$4_DeleteOptions as DeleteOptions,
    index_d$4_Deletion as Deletion,
    index_d$4_DeployWorkersOptions as DeployWorkersOptions,
    index_d$4_DeployedWorkers as DeployedWorkers,
    Difference$1 as Difference,
    index_d$4_Divergence as Divergence,
    index_d$4_EntryStanding as EntryStanding,
    index_d$4_EntryStatus as EntryStatus,
    index_d$4_EraseOptions as EraseOptions,
    index_d$4_Erasure as Erasure,
    index_d$4_Evaluation as Evaluation,
    index_d$4_EvaluationOptions as EvaluationOptions,
    index_d$4_EvaluationResult as EvaluationResult,
    index_d$4_Exchange as Exchange,
    index_d$4_ExportCheck as ExportCheck,
    index_d$4_ExportCheckOptions as ExportCheckOptions,
    index_d$4_ExportHeader as ExportHeader,
    index_d$4_ExportProblem as ExportProblem,
    index_d$4_Exported as Exported,
    index_d$4_FactSource as FactSource,
    index_d$4_FailedRow as FailedRow,
    index_d$4_FailureInfo as FailureInfo,
    index_d$4_FailureType as FailureType,
    index_d$4_FleetCut as FleetCut,
    index_d$4_FleetReach as FleetReach,
    index_d$4_FollowOptions as FollowOptions,
    index_d$4_ForkOptions as ForkOptions,
    index_d$4_ForkOverrides as ForkOverrides,
    index_d$4_Forked as Forked,
    index_d$4_HalfDoneRow as HalfDoneRow,
    index_d$4_HistoryFact as HistoryFact,
    index_d$4_HistoryFile as HistoryFile,
    index_d$4_InboxItem as InboxItem,
    index_d$4_InputOfTask as InputOfTask,
    index_d$4_KeptData as KeptData,
    index_d$4_KnowledgeCheck as KnowledgeCheck,
    index_d$4_KnowledgeStanding as KnowledgeStanding,
    index_d$4_KnowledgeStatus as KnowledgeStatus,
    index_d$4_LeaderReport as LeaderReport,
    index_d$4_ListedThread as ListedThread,
    index_d$4_LockHolder as LockHolder,
    index_d$4_LockState as LockState,
    index_d$4_LogComparison as LogComparison,
    index_d$4_LogDiff as LogDiff,
    index_d$4_LogEntry as LogEntry,
    index_d$4_LoggedTaskEvent as LoggedTaskEvent,
    index_d$4_MessagePart as MessagePart,
    index_d$4_ModelUsage as ModelUsage,
    index_d$4_OpenBreakerStatus as OpenBreakerStatus,
    index_d$4_OpenStatus as OpenStatus,
    index_d$4_OpenTask as OpenTask,
    index_d$4_ParentTask as ParentTask,
    Part$1 as Part,
    index_d$4_Parting as Parting,
    index_d$4_PartsOptions as PartsOptions,
    index_d$4_PastTerm as PastTerm,
    index_d$4_PendingStep as PendingStep,
    index_d$4_Plan as Plan,
    index_d$4_Point as Point,
    index_d$4_PromptMessage as PromptMessage,
    index_d$4_PromptPart as PromptPart,
    index_d$4_PruneOptions as PruneOptions,
    index_d$4_PruneReport as PruneReport,
    index_d$4_QueueUse as QueueUse,
    index_d$4_Quorum as Quorum,
    index_d$4_ReadProblem as ReadProblem,
    index_d$4_Reason as Reason,
    index_d$4_Rehearsal as Rehearsal,
    index_d$4_RehearsalOptions as RehearsalOptions,
    index_d$4_Relative as Relative,
    index_d$4_ReplicaStanding as ReplicaStanding,
    index_d$4_ReplicaStatus as ReplicaStatus,
    index_d$4_ResolvedConnection as ResolvedConnection,
    index_d$4_ResultOfTask as ResultOfTask,
    index_d$4_RowResult as RowResult,
    index_d$4_S3ArtifactStoreOptions as S3ArtifactStoreOptions,
    index_d$4_S3Credentials as S3Credentials,
    index_d$4_SagaFileProblem as SagaFileProblem,
    index_d$4_SagaInput as SagaInput,
    SagaStep$1 as SagaStep,
    index_d$4_SaidMessage as SaidMessage,
    index_d$4_SayOptions as SayOptions,
    index_d$4_Schedule as Schedule,
    index_d$4_ScheduleChange as ScheduleChange,
    index_d$4_ScheduleStatus as ScheduleStatus,
    index_d$4_ScoreFunction as ScoreFunction,
    index_d$4_ScoredRow as ScoredRow,
    index_d$4_Scorer as Scorer,
    index_d$4_ScorerInput as ScorerInput,
    index_d$4_SelectionUndo as SelectionUndo,
    index_d$4_SelectionUndoPreview as SelectionUndoPreview,
    index_d$4_SelectionUndoReport as SelectionUndoReport,
    index_d$4_SendOptions as SendOptions,
    index_d$4_SentMessage as SentMessage,
    index_d$4_SignalCount as SignalCount,
    index_d$4_StartOptions as StartOptions,
    index_d$4_StartWorkflowOptions as StartWorkflowOptions,
    index_d$4_StatusOptions as StatusOptions,
    index_d$4_Step as Step,
    index_d$4_StepCall as StepCall,
    index_d$4_StepCost as StepCost,
    index_d$4_StepQuestion as StepQuestion,
    index_d$4_StepState as StepState,
    index_d$4_Stored as Stored,
    index_d$4_StreamedText as StreamedText,
    index_d$4_SweepReport as SweepReport,
    index_d$4_SweptExecution as SweptExecution,
    index_d$4_Tally as Tally,
    index_d$4_TaskAt as TaskAt,
    index_d$4_TaskContext as TaskContext,
    index_d$4_TaskCost as TaskCost,
    index_d$4_TaskDescription as TaskDescription,
    index_d$4_TaskEvent as TaskEvent,
    index_d$4_TaskFiles as TaskFiles,
    index_d$4_TaskInput as TaskInput,
    index_d$4_TaskLineage as TaskLineage,
    index_d$4_TaskMoment as TaskMoment,
    index_d$4_TaskPart as TaskPart,
    index_d$4_TaskPhase as TaskPhase,
    index_d$4_TaskResult as TaskResult,
    index_d$4_TaskSelection as TaskSelection,
    index_d$4_TaskState as TaskState,
    index_d$4_TaskSummary as TaskSummary,
    index_d$4_TermEnd as TermEnd,
    index_d$4_ThreadCost as ThreadCost,
    index_d$4_ThreadJob as ThreadJob,
    index_d$4_ThreadMessage as ThreadMessage,
    index_d$4_ThreadOptions as ThreadOptions,
    index_d$4_ThreadSendOptions as ThreadSendOptions,
    index_d$4_TimelineSpan as TimelineSpan,
    index_d$4_TypedTask as TypedTask,
    index_d$4_UndoPreview as UndoPreview,
    index_d$4_UndoReport as UndoReport,
    index_d$4_UndoResult as UndoResult,
    index_d$4_UnreadAt as UnreadAt,
    index_d$4_UserKnowledgeStatus as UserKnowledgeStatus,
    index_d$4_Verdict as Verdict,
    index_d$4_Vote as Vote,
    index_d$4_VoteOutcome as VoteOutcome,
    index_d$4_WorkerStatus as WorkerStatus,
    index_d$4_WorkerVersions as WorkerVersions,
    index_d$4_WorkersStatus as WorkersStatus,
    index_d$4_Written as Written,
  };
}
declare const ROLES: readonly ['leader', 'workflows', 'agents'];
type Role = (typeof ROLES)[number];
declare class WorkflowThreads {
  constructor(keep?: boolean);
  create(options: WorkerOptions): Promise<Worker>;
  close(): Promise<void>;
}
interface Deployment {
  readonly name: string;
  readonly buildId: string;
}
interface CadreWorkerOptions extends Hooks, TemporalExtensions {
  readonly connection: NativeConnection;
  readonly namespace?: string;
  readonly client?: Client;
  readonly cadre?: string;
  readonly agents: readonly AnyAgent$1[];
  readonly tasks?: readonly Task[];
  readonly artifacts: ArtifactStore;
  readonly budget?: DailyBudget;
  readonly tenantBudget?: TenantBudget;
  readonly ledger?: EffectLedger;
  readonly localLedger?: boolean;
  readonly deployment?: Deployment;
  readonly leadership?: Leadership;
  readonly lease?: number;
  readonly roles?: readonly Role[];
  readonly serve?: readonly string[];
  readonly term?: number;
  readonly onTerm?: (term: number, leads: boolean) => void;
  readonly identity?: string;
  readonly workflowsPath?: string;
  readonly activities?: object;
  readonly concurrency?: number;
  readonly sweep?: boolean;
  readonly lifetime?: number;
  readonly shutdownGrace?: number;
  readonly metrics?: number | string;
}
declare class CadreWorker {
  readonly queues: readonly string[];
  readonly roles: readonly Role[];
  readonly identity: string;
  readonly leadership: Leadership;
  get metricsPort(): number | undefined;
  static create(given: CadreWorkerOptions): Promise<CadreWorker>;
  run(): Promise<void>;
  runUntil<Result>(work: () => Promise<Result>): Promise<Result>;
  get isBusy(): boolean;
  shutdown(): void;
}
interface LoadedConfig extends Hooks, TemporalExtensions {
  readonly cadre: string;
  readonly agents: readonly AnyAgent$1[];
  readonly embedded: boolean;
  readonly tasks?: readonly Task[];
  readonly workflowsPath?: string;
  readonly activities?: object;
  readonly budget?: DailyBudget;
  readonly tenantBudget?: TenantBudget;
  readonly file?: string;
  readonly leadership?: Leadership;
  readonly lease?: number;
}
declare function importConfig(path?: string, folder?: string): Promise<LoadedConfig>;
declare function loadConfig(path?: string, folder?: string): LoadedConfig;
declare const embeddedAgents: readonly AnyAgent$1[];
declare class FileLedger implements EffectLedger {
  readonly path: string;
  constructor(path: string, patience?: number);
  begin(effect: Effect, intent: Intent, replaces?: string): Promise<EffectStanding>;
  settle(effect: Effect, outcome: Stored): Promise<Settlement>;
  withdraw(effect: Effect, intentId: string): Promise<void>;
  tombstone(action: string): Promise<void>;
  isTombstoned(action: string): Promise<boolean>;
  erase(action: string): Promise<number>;
  recordOf(action: string): Promise<ActionRecord>;
  close(): Promise<void>;
}
interface ActionObjects {
  readonly location: string;
  read(path: string): Promise<
    | {
        readonly revision: string;
        readonly content: string;
      }
    | undefined
  >;
  replace(path: string, revision: string | undefined, content: string): Promise<string | undefined>;
}
type ReadEarlier = (action: string) => Promise<ActionRecord>;
declare class VersionedLedger implements EffectLedger {
  readonly location: string;
  constructor(objects: ActionObjects, earlier?: ReadEarlier | undefined);
  begin(effect: Effect, intent: Intent, replaces?: string): Promise<EffectStanding>;
  settle(effect: Effect, outcome: Stored): Promise<Settlement>;
  withdraw(effect: Effect, intentId: string): Promise<void>;
  tombstone(action: string): Promise<void>;
  erase(action: string): Promise<number>;
  isTombstoned(action: string): Promise<boolean>;
}
declare class S3Ledger extends VersionedLedger {
  constructor(options: S3BucketOptions, earlier?: ReadEarlier);
  ignoredConditions(): Promise<readonly string[]>;
}
type NamedLedger = EffectLedger & (FileLedger | S3Ledger);
declare function openLedger(environment?: Environment, keyring?: Keyring | undefined): NamedLedger;
interface TelemetryOptions {
  readonly logLevel?: LogLevel;
}
declare function installTelemetry(options?: TelemetryOptions): Promise<void>;
type index_d$3_ArtifactStore = ArtifactStore;
type index_d$3_CadreWorker = CadreWorker;
declare const index_d$3_CadreWorker: typeof CadreWorker;
type index_d$3_CadreWorkerOptions = CadreWorkerOptions;
type index_d$3_Deployment = Deployment;
type index_d$3_Effect = Effect;
type index_d$3_EffectLedger = EffectLedger;
type index_d$3_EffectStanding = EffectStanding;
type index_d$3_FileArtifactStore = FileArtifactStore;
declare const index_d$3_FileArtifactStore: typeof FileArtifactStore;
type index_d$3_FileLedger = FileLedger;
declare const index_d$3_FileLedger: typeof FileLedger;
type index_d$3_Intent = Intent;
type index_d$3_LoadedConfig = LoadedConfig;
declare const index_d$3_MAIN: typeof MAIN;
type index_d$3_NamedLedger = NamedLedger;
type index_d$3_S3ArtifactStore = S3ArtifactStore;
declare const index_d$3_S3ArtifactStore: typeof S3ArtifactStore;
type index_d$3_S3ArtifactStoreOptions = S3ArtifactStoreOptions;
type index_d$3_S3Credentials = S3Credentials;
type index_d$3_S3Ledger = S3Ledger;
declare const index_d$3_S3Ledger: typeof S3Ledger;
type index_d$3_Settlement = Settlement;
type index_d$3_TelemetryOptions = TelemetryOptions;
declare const index_d$3_artifactsFolder: typeof artifactsFolder;
declare const index_d$3_embeddedAgents: typeof embeddedAgents;
declare const index_d$3_importConfig: typeof importConfig;
declare const index_d$3_installTelemetry: typeof installTelemetry;
declare const index_d$3_ledgerFile: typeof ledgerFile;
declare const index_d$3_loadConfig: typeof loadConfig;
declare const index_d$3_openArtifacts: typeof openArtifacts;
declare const index_d$3_openLedger: typeof openLedger;
declare const index_d$3_person: typeof person;
declare namespace index_d$3 {
  export {
    index_d$3_CadreWorker as CadreWorker,
    index_d$3_FileArtifactStore as FileArtifactStore,
    index_d$3_FileLedger as FileLedger,
    index_d$3_MAIN as MAIN,
    index_d$3_S3ArtifactStore as S3ArtifactStore,
    index_d$3_S3Ledger as S3Ledger,
    index_d$3_artifactsFolder as artifactsFolder,
    index_d$3_embeddedAgents as embeddedAgents,
    index_d$3_importConfig as importConfig,
    index_d$3_installTelemetry as installTelemetry,
    index_d$3_ledgerFile as ledgerFile,
    index_d$3_loadConfig as loadConfig,
    index_d$3_openArtifacts as openArtifacts,
    index_d$3_openLedger as openLedger,
    index_d$3_person as person,
  };
  export type {
    index_d$3_ArtifactStore as ArtifactStore,
    index_d$3_CadreWorkerOptions as CadreWorkerOptions,
    index_d$3_Deployment as Deployment,
    index_d$3_Effect as Effect,
    index_d$3_EffectLedger as EffectLedger,
    index_d$3_EffectStanding as EffectStanding,
    index_d$3_Intent as Intent,
    index_d$3_LoadedConfig as LoadedConfig,
    index_d$3_NamedLedger as NamedLedger,
    index_d$3_S3ArtifactStoreOptions as S3ArtifactStoreOptions,
    index_d$3_S3Credentials as S3Credentials,
    index_d$3_Settlement as Settlement,
    index_d$3_TelemetryOptions as TelemetryOptions,
  };
}
interface OutboxJson {
  readonly news: readonly NewsJson[];
  readonly comparisons: number;
  readonly compares: boolean;
  readonly owed: readonly Member[];
  readonly seeds: readonly Member[];
  readonly round: number;
}
interface NewAgent {
  readonly cadre?: string;
  readonly member: Member;
  readonly seeds: readonly Member[];
}
interface AgentHandover {
  readonly agent: AgentSnapshot;
  readonly outbox: OutboxJson;
}
type AgentStart = NewAgent | Resume<AgentHandover>;
declare function agent(start: AgentStart): Promise<void>;
declare function breaker(start: BreakerStart): Promise<void>;
type AccountStart =
  | {
      readonly account: string;
    }
  | Resume<AccountState>;
declare function budget(start: AccountStart): Promise<void>;
declare function election(start?: ElectionStart): Promise<never>;
declare function lock(start: LockStart): Promise<void>;
declare function sweep(): Promise<void>;
declare function thread(start: ThreadStart): Promise<void>;
declare function cadreNextTurn(key: string): Promise<void>;
declare function cadreBatch(batch: BatchInput, progress?: BatchProgress): Promise<BatchTotals>;
declare function cadreQueue(places?: unknown[], earlierWatch?: unknown): Promise<void>;
declare function cadreMap(envelope: Envelope, request: MapRequest): Promise<MapOutcome>;
interface OfTenant {
  readonly tenant?: string;
}
interface Turn extends OfTenant {
  readonly next?: number;
  readonly until?: number;
}
type Turns = readonly Turn[] | undefined;
interface StepAddress {
  readonly workflowId: string;
  readonly step: string;
}
interface Sleeper extends StepAddress, OfTenant {
  readonly since: number;
  readonly wokenAt?: number;
}
interface Claim extends OfTenant {
  readonly id: string;
  readonly atOnce?: number;
  readonly perSecond?: number;
  readonly undoes?: true;
  readonly throttled?: number;
  readonly address?: StepAddress;
  readonly patience?: number;
  readonly calledAgo?: number;
  readonly ended?: true;
  readonly ran?: number;
}
interface Entry
  extends OfTenant,
    Pick<Claim, 'id' | 'atOnce' | 'perSecond' | 'undoes' | 'throttled' | 'address'> {
  readonly worker: string;
  readonly until: number;
  readonly startAt?: number;
  readonly called?: true;
  readonly ran?: number;
}
interface ThrottleState {
  readonly workers: Readonly<
    Record<
      string,
      {
        readonly turn: number;
        readonly at: number;
      }
    >
  >;
  readonly entries: readonly Entry[];
  readonly calls: readonly number[];
  readonly duration: number;
  readonly next: number;
  readonly oldest?:
    | (OfTenant & {
        readonly throttled: number;
        readonly until: number;
      })
    | undefined;
  readonly backlog?: readonly Sleeper[];
  readonly limits?: Pick<Claim, 'atOnce' | 'perSecond'> | undefined;
  readonly sleptAt?: number | undefined;
  readonly missed?: number;
  readonly turns?: Turns;
}
declare function cadreThrottle(state?: ThrottleState): Promise<void>;
interface UndoBatchInput {
  readonly id: string;
  readonly batch: BatchInput;
}
interface UndoRangeRequest extends UndoBatchInput {
  readonly range: number;
  readonly rows?: readonly number[];
}
interface UndoTotals extends UndoResult {
  readonly stuck?: number;
  readonly usage?: BatchTotals['usage'];
}
type Part = Pick<UndoRangeRequest, 'range' | 'rows'>;
interface Progress extends UndoTotals {
  readonly queue: readonly Part[];
  readonly waiting: readonly Part[];
  readonly rounds: number;
  readonly hasSaves?: true | undefined;
}
declare function cadreUndoBatch(input: UndoBatchInput, progress?: Progress): Promise<UndoTotals>;
declare function cadreUndoSelection(input: UndoSelectionInput, unchangedSince?: number): Promise<void>;
interface HookSource extends TaskScope {
  readonly task: string;
  readonly firstRunId: string;
  readonly idempotencyKey: string;
}
interface QuestionCall {
  readonly hook: 'onQuestion';
  readonly question: Question;
  readonly agent: string;
  readonly instruction: string;
  readonly inputs?: StepInputs;
}
interface EndCall {
  readonly hook: 'onEnd';
  readonly outcome: StoredOutcome;
  readonly batch?: true;
}
interface TurnEndCall {
  readonly hook: 'onTurnEnd';
  readonly key: string;
  readonly number: number;
}
type StoredOutcome =
  | {
      readonly kind: 'completed';
      readonly outputs: Readonly<Record<string, Stored>>;
      readonly result?: string;
    }
  | {
      readonly kind: 'failed';
      readonly failure: Pick<FailureInfo, 'type' | 'message'>;
    }
  | {
      readonly kind: 'cancelled';
    };
type HookRequest<Call = QuestionCall | EndCall | TurnEndCall> = HookSource & Call;
declare function cadreHook(request: HookRequest): Promise<void>;
declare function saga(start: SagaInput | Resume<TaskState>): Promise<TaskResult>;
declare function task(start: TaskInput | Resume<TaskState>): Promise<TaskResult>;
interface NamedAgent {
  readonly name: string;
  readonly act: (input: any, context: any) => unknown;
}
type AgentName<Team> = Extract<Team[keyof Team], NamedAgent>['name'];
type AgentNamed<Team, Name> = Extract<
  Team[keyof Team],
  NamedAgent & {
    readonly name: Name;
  }
>;
type AgentInput<Team, Name> =
  AgentNamed<Team, Name> extends {
    readonly act: (input: infer Input, context: never) => unknown;
  }
    ? Input
    : never;
type AgentOutput<Team, Name> =
  AgentNamed<Team, Name> extends {
    readonly act: (input: never, context: never) => infer Output;
  }
    ? Awaited<Output>
    : never;
type AnyTeam = Record<string, AnyAgent>;
interface AnyAgent {
  readonly name: string;
  readonly act: (input: any, context: any) => any;
}
interface SagaStep<Team, Name extends AgentName<Team>>
  extends Omit<AgentStep, 'id' | 'agent' | 'instruction' | 'needs' | 'input' | 'compensate'> {
  readonly agent: Name;
  readonly instruction?: string;
  readonly input: AgentInput<Team, Name>;
  readonly trusted?: boolean;
  readonly compensate?: false | SagaCompensation;
}
interface SagaCompensation {
  readonly agent: string;
  readonly input?: unknown;
  readonly inputOf?: (undo: CompensationContext) => unknown;
}
interface CompensationContext {
  readonly input: unknown;
  readonly outcome: StepOutcome;
  readonly output?: unknown;
  readonly reason: FailureInfo;
}
declare class Saga<Team = AnyTeam> {
  constructor(options?: GivenSagaOptions);
  get state(): TaskState;
  snapshot(): Resume<TaskState>;
  step<Name extends AgentName<Team>>(
    id: string,
    step: SagaStep<Team, Name>,
  ): Promise<AgentOutput<Team, Name>>;
  parallel<Names extends Readonly<Record<string, AgentName<Team>>>>(
    steps: {
      readonly [Id in keyof Names]: SagaStep<Team, Names[Id]>;
    },
  ): Promise<{
    -readonly [Id in keyof Names]: AgentOutput<Team, Names[Id]>;
  }>;
  add<Name extends AgentName<Team>>(
    agent: Name,
    action: AgentInput<Team, Name> | ((outputs: Readonly<Record<string, unknown>>) => AgentInput<Team, Name>),
    compensate?: false | SagaCompensation,
  ): this;
  execute(): Promise<Record<string, unknown>>;
  complete(): Promise<void>;
  fail(error: unknown): Promise<unknown>;
  failBy(error: unknown): void;
  checkContinuing(input: unknown): void;
}
type index_d$2_CompensationContext = CompensationContext;
type index_d$2_Saga<Team = AnyTeam> = Saga<Team>;
declare const index_d$2_Saga: typeof Saga;
type index_d$2_SagaCompensation = SagaCompensation;
type index_d$2_SagaStep<Team, Name extends AgentName<Team>> = SagaStep<Team, Name>;
declare const index_d$2_agent: typeof agent;
declare const index_d$2_breaker: typeof breaker;
declare const index_d$2_budget: typeof budget;
declare const index_d$2_cadreBatch: typeof cadreBatch;
declare const index_d$2_cadreHook: typeof cadreHook;
declare const index_d$2_cadreMap: typeof cadreMap;
declare const index_d$2_cadreNextTurn: typeof cadreNextTurn;
declare const index_d$2_cadreQueue: typeof cadreQueue;
declare const index_d$2_cadreThrottle: typeof cadreThrottle;
declare const index_d$2_cadreUndoBatch: typeof cadreUndoBatch;
declare const index_d$2_cadreUndoSelection: typeof cadreUndoSelection;
declare const index_d$2_election: typeof election;
declare const index_d$2_lock: typeof lock;
declare const index_d$2_saga: typeof saga;
declare const index_d$2_task: typeof task;
declare namespace index_d$2 {
  export {
    index_d$2_Saga as Saga,
    index_d$2_agent as agent,
    index_d$2_breaker as breaker,
    index_d$2_budget as budget,
    index_d$2_cadreBatch as cadreBatch,
    index_d$2_cadreHook as cadreHook,
    index_d$2_cadreMap as cadreMap,
    index_d$2_cadreNextTurn as cadreNextTurn,
    index_d$2_cadreQueue as cadreQueue,
    sweep as cadreSweep,
    thread as cadreThread,
    index_d$2_cadreThrottle as cadreThrottle,
    index_d$2_cadreUndoBatch as cadreUndoBatch,
    index_d$2_cadreUndoSelection as cadreUndoSelection,
    index_d$2_election as election,
    index_d$2_lock as lock,
    index_d$2_saga as saga,
    index_d$2_task as task,
  };
  export type {
    index_d$2_CompensationContext as CompensationContext,
    SagaCompensation as OwnCompensation,
    SagaStep as OwnStep,
    CompensationContext as OwnUndo,
    index_d$2_SagaCompensation as SagaCompensation,
    index_d$2_SagaStep as SagaStep,
  };
}
declare const index_d$1_CLOCK_AHEAD_MAXIMUM: typeof CLOCK_AHEAD_MAXIMUM;
type index_d$1_ContextJson = ContextJson;
type index_d$1_CounterOf<M extends Mode> = CounterOf<M>;
type index_d$1_KnowledgeJson = KnowledgeJson;
type index_d$1_KnowledgeOf<M extends Mode> = KnowledgeOf<M>;
type index_d$1_LogOf<M extends Mode> = LogOf<M>;
declare const index_d$1_MAX_ENTRIES: typeof MAX_ENTRIES;
type index_d$1_MapOf<M extends Mode> = MapOf<M>;
type index_d$1_MultiValueMapOf<M extends Mode> = MultiValueMapOf<M>;
type index_d$1_MultiValueRegisterOf<M extends Mode> = MultiValueRegisterOf<M>;
type index_d$1_Operation = Operation;
type index_d$1_RegisterOf<M extends Mode> = RegisterOf<M>;
type index_d$1_Replica = Replica;
declare const index_d$1_Replica: typeof Replica;
type index_d$1_ReplicaJson = ReplicaJson;
type index_d$1_ReplicaOptions = ReplicaOptions;
type index_d$1_SetOf<M extends Mode> = SetOf<M>;
type index_d$1_VersionVector = VersionVector;
declare namespace index_d$1 {
  export {
    index_d$1_CLOCK_AHEAD_MAXIMUM as CLOCK_AHEAD_MAXIMUM,
    index_d$1_MAX_ENTRIES as MAX_ENTRIES,
    index_d$1_Replica as Replica,
  };
  export type {
    index_d$1_ContextJson as ContextJson,
    index_d$1_CounterOf as CounterOf,
    index_d$1_KnowledgeJson as KnowledgeJson,
    index_d$1_KnowledgeOf as KnowledgeOf,
    index_d$1_LogOf as LogOf,
    index_d$1_MapOf as MapOf,
    index_d$1_MultiValueMapOf as MultiValueMapOf,
    index_d$1_MultiValueRegisterOf as MultiValueRegisterOf,
    index_d$1_Operation as Operation,
    index_d$1_RegisterOf as RegisterOf,
    index_d$1_ReplicaJson as ReplicaJson,
    index_d$1_ReplicaOptions as ReplicaOptions,
    index_d$1_SetOf as SetOf,
    index_d$1_VersionVector as VersionVector,
  };
}
interface PageMessage {
  readonly id: string;
  readonly role: string;
  readonly parts: readonly object[];
}
interface FollowedChat {
  readonly id: string;
  messages: PageMessage[];
  resumeStream(): Promise<void>;
  setMessages?(update: <Message extends PageMessage>(messages: Message[]) => Message[]): void;
}
interface ChatJob {
  readonly id: string;
  readonly name: string;
  readonly status: 'running' | 'waiting';
  readonly parts: readonly {
    readonly type: `data-${string}`;
    readonly id?: string;
    readonly data: unknown;
  }[];
  readonly approvals: readonly {
    readonly id: string;
    readonly tool: string;
    readonly input: unknown;
  }[];
}
type Resolvable<Value> = Value | (() => Value | PromiseLike<Value>);
type HeaderFields = Record<string, string> | Headers;
interface ChatTransportOptions {
  readonly api?: string;
  readonly headers?: Resolvable<HeaderFields>;
  readonly body?: Resolvable<object>;
  readonly credentials?: Resolvable<'omit' | 'same-origin' | 'include'>;
  readonly fetch?: (url: string, init: RequestInit) => Promise<Response>;
}
interface RequestOptions {
  readonly chatId: string;
  readonly abortSignal?: AbortSignal | undefined;
  readonly headers?: HeaderFields | undefined;
  readonly body?: object | undefined;
}
type ChunkStream = ReadableStream;
interface ChatTransport {
  readonly resumeStreamIsReplay: true;
  sendMessages(
    options: RequestOptions & {
      readonly messages: readonly PageMessage[];
      readonly trigger: string;
      readonly messageId?: string | undefined;
    },
  ): Promise<ChunkStream>;
  reconnectToStream(options: RequestOptions): Promise<ChunkStream | null>;
  readonly follow: <Chat extends FollowedChat>(
    chat: Chat,
    options?: {
      readonly onJobs?: (jobs: ChatJob[]) => void;
      readonly onWaiting?: (messages: Chat['messages']) => void;
    },
  ) => () => void;
  readonly respond: (
    chatId: string,
    approval: {
      readonly id: string;
      readonly approved: boolean;
      readonly reason?: string;
    },
  ) => Promise<void>;
  readonly cancel: (chatId: string) => Promise<void>;
}
declare function chatTransport(options?: ChatTransportOptions): ChatTransport;
type chat_d_ChatJob = ChatJob;
declare const chat_d_chatTransport: typeof chatTransport;
declare namespace chat_d {
  export { chat_d_chatTransport as chatTransport };
  export type { chat_d_ChatJob as ChatJob };
}
interface ChatAccess extends ThreadOptions {
  readonly thread: string;
  readonly agent: string;
  readonly readOnly?: boolean;
  readonly approver?: string;
  readonly approvesDelegates?: boolean;
  readonly approvesAfterUntrusted?: boolean;
  readonly undo?: boolean | 'all';
  readonly answerId?: string;
}
interface ChatFiles {
  readonly route: string;
  readonly origins?: readonly string[];
}
interface ChatMetadata {
  readonly status: 'running' | 'waiting' | 'outdated' | 'completed' | 'failed' | 'cancelled';
  readonly stopReason?: 'stopWhen' | 'file' | 'silence';
  readonly finishReason?: 'length';
  readonly undone?: readonly string[];
  readonly waitsFor?: 'operator' | 'provider' | 'breaker' | 'budget' | 'worker' | null;
  readonly waitsForOperator?: boolean;
  readonly notice?: Pick<Notice, 'job' | 'name' | 'status'>;
}
type SdkMessage = UIMessage<
  ChatMetadata,
  {
    file: {
      name: string;
      mediaType: string;
    };
  }
>;
type PortablePart<Part> = Part extends {
  state: `approval-${string}` | `output-${string}`;
}
  ? {
      [Key in keyof Part]: Key extends 'approval'
        ? Part[Key] & {
            requestReason?: string;
            isAutomatic?: boolean;
          }
        : Part[Key];
    }
  : Part;
type ChatMessage = Omit<SdkMessage, 'parts'> & {
  parts: PortablePart<SdkMessage['parts'][number]>[] & Pick<SdkMessage['parts'], 'push'>;
};
interface AnswerOptions {
  readonly messageMetadata?: (answer: EndedAnswer) => object | undefined;
  readonly errorText?: (error: {
    readonly type: string;
    readonly message: string;
    readonly tool?: string;
  }) => string | undefined;
}
interface ChatIntent {
  readonly chatId: string;
  readonly action: 'send' | 'edit' | 'regenerate' | 'answer' | 'stop' | 'read';
  readonly message?: UIMessage;
  readonly replaces?: string;
  readonly body?: Readonly<Record<string, unknown>>;
}
type ChatAuthorize = (
  request: Request,
  chat: ChatIntent,
) => ChatAccess | Response | undefined | Promise<ChatAccess | Response | undefined>;
type PlainAuthorize = (
  request: Request,
  chat: Omit<ChatIntent, 'action'> & Partial<Pick<ChatIntent, 'action'>>,
) => ChatAccess | undefined | Promise<ChatAccess | undefined>;
interface ChatHandlerOptions<Authorize extends ChatAuthorize = PlainAuthorize> extends AnswerOptions {
  readonly authorize: Authorize;
  readonly client?: () => now.CadreClient | Promise<now.CadreClient>;
  readonly files?: ChatFiles;
  readonly maxMessageBytes?: number;
  readonly maxRequestBytes?: number;
  readonly onError?: (error: unknown) => void;
}
interface ChatHandler<Message = ChatMessage> {
  (request: Request): Promise<Response>;
  messages(
    access: Pick<ChatAccess, 'thread' | 'readOnly'>,
    options?: {
      readonly limit?: number;
      readonly before?: string | undefined;
      readonly chatId?: string;
    },
  ): Promise<Message[]>;
}
interface AnyUIMessage {
  readonly id: string;
  readonly role: string;
  readonly metadata?: unknown;
  readonly parts: readonly {
    readonly type: string;
  }[];
}
declare function chatHandler<Message extends AnyUIMessage = ChatMessage>(
  options: ChatHandlerOptions<ChatAuthorize>,
): ChatHandler<Message>;
declare function chatHandler(options: ChatHandlerOptions): ChatHandler;
type http_d_ChatAccess = ChatAccess;
type http_d_ChatAuthorize = ChatAuthorize;
type http_d_ChatHandler<Message = ChatMessage> = ChatHandler<Message>;
type http_d_ChatHandlerOptions<Authorize extends ChatAuthorize = PlainAuthorize> =
  ChatHandlerOptions<Authorize>;
type http_d_ChatMessage = ChatMessage;
type http_d_ChatMetadata = ChatMetadata;
declare const http_d_chatHandler: typeof chatHandler;
declare namespace http_d {
  export { http_d_chatHandler as chatHandler };
  export type {
    http_d_ChatAccess as ChatAccess,
    http_d_ChatAuthorize as ChatAuthorize,
    http_d_ChatHandler as ChatHandler,
    http_d_ChatHandlerOptions as ChatHandlerOptions,
    http_d_ChatMessage as ChatMessage,
    http_d_ChatMetadata as ChatMetadata,
  };
}
interface LambdaWorkerOptions {
  idle?: Duration;
  grace?: Duration;
  roles?: readonly Role[];
  serve?: readonly string[];
  concurrency?: number;
}
interface ServedInvocation {
  readonly ended: 'idle' | 'timeLimit';
  readonly ready: number;
  readonly duration: number;
}
interface InvocationContext {
  readonly functionVersion: string;
  readonly getRemainingTimeInMillis: () => number;
}
type LambdaHandler = (event: unknown, context: InvocationContext) => Promise<ServedInvocation>;
declare function lambdaWorker(config?: CadreConfig, options?: LambdaWorkerOptions): LambdaHandler;
type lambda_d_LambdaHandler = LambdaHandler;
type lambda_d_LambdaWorkerOptions = LambdaWorkerOptions;
type lambda_d_ServedInvocation = ServedInvocation;
declare const lambda_d_lambdaWorker: typeof lambdaWorker;
declare namespace lambda_d {
  export { lambda_d_lambdaWorker as lambdaWorker };
  export type {
    lambda_d_LambdaHandler as LambdaHandler,
    lambda_d_LambdaWorkerOptions as LambdaWorkerOptions,
    lambda_d_ServedInvocation as ServedInvocation,
  };
}
declare function researchTeam(model?: string | undefined): readonly AnyAgent$1[];
declare const research_d_researchTeam: typeof researchTeam;
declare namespace research_d {
  export { research_d_researchTeam as researchTeam };
}
interface CallOptions extends TaskScope {
  readonly goal?: string;
  readonly generatedGoal?: true;
  readonly instruction?: string;
  readonly inputFrom?: readonly string[];
  readonly attempt?: number;
  readonly lastCheckpoint?: unknown;
  readonly term?: number;
  readonly signal?: AbortSignal;
  readonly artifacts?: ArtifactStore;
  readonly ledger?: EffectLedger;
  readonly resolutions?: number;
  readonly knowledge?: import('cadre/knowledge').Replica;
  readonly answers?: Readonly<Record<string, string | (Pick<Answer, 'answer'> & Partial<Answer>)>>;
}
interface CallResult<Output> {
  readonly output: Output;
  readonly decisions: readonly Decision[];
  readonly knowledge: Replica['knowledge'];
  readonly checkpoints: readonly unknown[];
  readonly usage: readonly ModelUsage[];
}
declare function callAgent<Input, Output>(
  agent: Agent<Input, Output>,
  input: Input,
  options?: CallOptions,
): Promise<CallResult<Output>>;
type UndoneCall<Input, Output> = Omit<Undo<Input, Output>, 'reason' | 'action'> & {
  readonly reason?: FailureInfo;
};
declare function compensateAgent<Input, Output>(
  agent: Agent<Input, Output>,
  { input, outcome, output, reason }: UndoneCall<Input, Output>,
  options?: CallOptions,
): Promise<void>;
interface LocalTaskOptions extends Pick<CallOptions, 'answers' | 'context' | 'tenant'> {
  readonly config?: string | CadreConfig;
  readonly budget?: Budget;
  readonly approvals?: Readonly<Record<string, 'yes' | 'no'>>;
  readonly messages?: readonly {
    readonly name: string;
    readonly data?: unknown;
  }[];
  readonly knowledge?: import('cadre/knowledge').Replica;
}
type ResultOrAny<Task extends TypedTask> = unknown extends ResultOfTask<Task> ? any : ResultOfTask<Task>;
interface CallTaskOptions extends LocalTaskOptions, Pick<CallOptions, 'artifacts' | 'ledger' | 'signal'> {
  readonly full?: boolean;
  readonly knowledge?: import('cadre/knowledge').Replica;
  readonly onEvent?: (event: TaskEvent) => void;
}
declare function callTask<Task extends TypedTask>(
  task: Task['name'],
  given: InputOfTask<Task>,
  options?: CallTaskOptions,
): Promise<ResultOrAny<Task>>;
declare const CASSETTE_PROVIDERS: readonly ['openai', 'anthropic', 'compatible'];
type CassetteProvider = (typeof CASSETTE_PROVIDERS)[number];
interface Difference {
  readonly at: string;
  readonly recorded: string;
  readonly asked: string;
}
interface Nearest {
  readonly number: number;
  readonly difference?: Difference;
}
declare const MODES: readonly ['replay', 'record', 'auto'];
type CassetteMode = (typeof MODES)[number];
interface CassetteOptions {
  readonly mode?: CassetteMode;
  readonly ignore?: readonly string[];
}
interface CassetteMiss {
  readonly provider: CassetteProvider;
  readonly method: string;
  readonly path: string;
  readonly nearest?: Nearest;
  readonly message: string;
}
declare class Cassette {
  readonly mode: CassetteMode;
  readonly ignore: readonly string[];
  readonly misses: CassetteMiss[];
  static open(path: string, options?: CassetteOptions): Promise<Cassette>;
  get openai(): string;
  get anthropic(): string;
  get compatible(): string;
  close(): Promise<void>;
}
type CrashTestEnd<Result = unknown> = {
  readonly schedule: string;
} & (
  | {
      readonly outcome: 'completed';
      readonly result: Result;
      readonly error?: undefined;
    }
  | {
      readonly outcome: 'failed' | 'cancelled';
      readonly result?: undefined;
      readonly error: Error;
    }
);
interface CrashTestOptions<Result = unknown> extends LocalTaskOptions {
  readonly reset?: () => unknown;
  readonly check: (end: CrashTestEnd<Result>) => unknown;
  readonly only?: string;
  readonly expectedOutcome?: 'completed' | 'failed';
  readonly timeLimit?: number;
}
interface WaitingSchedule {
  readonly schedule: string;
  readonly description: string;
  readonly advice: string;
}
interface CrashTestReport {
  readonly passed: number;
  readonly waiting: readonly WaitingSchedule[];
  readonly unreached: readonly string[];
  readonly untried: readonly string[];
  readonly modelRequests: number;
}
declare function crashTest<Task extends TypedTask>(
  task: Task['name'],
  input: InputOfTask<Task>,
  options: CrashTestOptions<ResultOrAny<Task>>,
): Promise<CrashTestReport>;
interface FailedSchedule {
  readonly task: string;
  readonly schedule: string;
  readonly description: string;
  readonly fix: string;
}
declare class CrashTestError extends Error {
  readonly name = 'CrashTestError';
  readonly schedule: string;
  readonly description: string;
  readonly fix: string;
  constructor({ task, schedule, description, fix }: FailedSchedule, cause?: unknown);
}
interface LambdaFunction {
  readonly handler: string;
  readonly memory?: number;
  readonly timeout?: number;
  readonly environment?: Readonly<Record<string, string>>;
  readonly concurrency?: number;
}
interface LambdaContext {
  readonly awsRequestId: string;
  readonly functionName: string;
  readonly functionVersion: string;
  readonly invokedFunctionArn: string;
  readonly memoryLimitInMB: string;
  readonly logGroupName: string;
  readonly logStreamName: string;
  readonly getRemainingTimeInMillis: () => number;
}
interface LambdaInvocation {
  readonly id: string;
  readonly function: string;
  readonly version: string;
  readonly attempt: number;
  readonly start: 'cold' | 'warm';
  readonly began: number;
  ended?: number;
  outcome?: 'succeeded' | 'failed' | 'timedOut' | 'killed';
  error?: string;
  initDuration?: number;
  duration?: number;
  maxMemory?: number;
  gbSeconds?: number;
}
interface LambdaEmulatorOptions {
  readonly functions: Readonly<Record<string, LambdaFunction>>;
  readonly port?: number;
  readonly retryPauses?: readonly number[];
  readonly idleTimeout?: number;
  readonly onLog?: (line: LambdaLogLine) => void;
  readonly onStart?: (invocation: LambdaInvocation) => void;
  readonly onEnd?: (invocation: LambdaInvocation) => void;
  readonly inheritEnvironment?: boolean;
}
interface LambdaLogLine {
  readonly function: string;
  readonly version: string;
  readonly invocation: string;
  readonly line: string;
}
declare class LambdaEmulator {
  readonly invocations: LambdaInvocation[];
  readonly logs: LambdaLogLine[];
  static start(options: LambdaEmulatorOptions): Promise<LambdaEmulator>;
  get url(): string;
  get gbSeconds(): number;
  arn(name: string): string;
  deploy(name: string, given: LambdaFunction): Promise<void>;
  invoke(name: string, event?: unknown): Promise<unknown>;
  kill(invocation: string): Promise<void>;
  settled(): Promise<void>;
  stop({ grace }?: { readonly grace?: number }): Promise<void>;
}
declare class MemoryLedger implements EffectLedger {
  begin(effect: Effect, intent: Intent, replaces?: string): Promise<EffectStanding>;
  settle(effect: Effect, outcome: Stored): Promise<Settlement>;
  withdraw(effect: Effect, intentId: string): Promise<void>;
  tombstone(action: string): Promise<void>;
  erase(action: string): Promise<number>;
  isTombstoned(action: string): Promise<boolean>;
}
type WireFormat = 'openai' | 'anthropic';
interface ScriptedToolCall {
  readonly id?: string;
  readonly name: string;
  readonly input: unknown;
}
interface ScriptedFile {
  readonly mediaType: string;
  readonly data?: Uint8Array;
  readonly url?: string;
  readonly name?: string;
}
interface ScriptedMessage {
  readonly role: 'user' | 'assistant' | 'tool';
  readonly text: string;
  readonly files?: readonly ScriptedFile[];
  readonly toolCalls: readonly ScriptedToolCall[];
  readonly answers?: string;
}
interface ScriptedRequest {
  readonly call: number;
  readonly turn: number;
  readonly format: WireFormat;
  readonly model: string;
  readonly stream: boolean;
  readonly system: string;
  readonly messages: readonly ScriptedMessage[];
  readonly tools: readonly {
    readonly name: string;
    readonly description: string;
    readonly input: unknown;
  }[];
  readonly outputSchema?: unknown;
  readonly mustCall?: string;
  readonly maxOutputTokens?: number;
  readonly temperature?: number;
  readonly bytes: number;
  readonly body: Readonly<Record<string, unknown>>;
}
interface ScriptedUsage {
  readonly inputTokens?: number;
  readonly cachedTokens?: number;
  readonly outputTokens?: number;
}
interface Cut {
  readonly after: number;
  readonly how?: 'reset' | 'end' | 'hang';
}
interface ScriptedAnswer {
  readonly kind: 'answer';
  readonly text?: string;
  readonly commentary?: string;
  readonly reasoning?: string;
  readonly refusal?: string;
  readonly output?: unknown;
  readonly toolCalls?: readonly ScriptedToolCall[];
  readonly finish?: 'stop' | 'length' | 'tool-calls' | 'content-filter';
  readonly rawFinish?: string;
  readonly usage?: ScriptedUsage;
  readonly rawUsage?: Readonly<Record<string, unknown>>;
  readonly latency?: number;
  readonly pace?: number;
  readonly cut?: Cut;
}
type ScriptedReply =
  | string
  | ScriptedAnswer
  | {
      readonly kind: 'error';
      readonly status: number;
      readonly message?: string;
      readonly retryAfter?: number | string;
    }
  | {
      readonly kind: 'raw';
      readonly body: string;
      readonly status?: number;
      readonly contentType?: string;
    }
  | {
      readonly kind: 'hang';
    }
  | {
      readonly kind: 'reset';
    };
type Script = (request: ScriptedRequest) => ScriptedReply | Promise<ScriptedReply>;
interface ScriptedModelOptions {
  readonly key?: string;
  readonly port?: number;
  readonly strict?: boolean;
  readonly contextWindow?: number;
  readonly dropsMessages?: boolean;
}
interface ScriptedCall {
  readonly request: ScriptedRequest;
  readonly hadKey: boolean;
  readonly idempotencyKey?: string;
  readonly at: number;
  reply?: ScriptedReply;
  answered: boolean;
  endedAt?: number;
}
declare class ScriptedModel {
  readonly calls: ScriptedCall[];
  static start(
    script: Script,
    { key, port, strict, contextWindow, dropsMessages }?: ScriptedModelOptions,
  ): Promise<ScriptedModel>;
  static imitate(model: string, script: Script): LanguageModelV3;
  get url(): string;
  get inFlight(): number;
  becomes(script: Script): void;
  close(): Promise<void>;
}
interface TestCadreOptions extends Hooks, TemporalExtensions {
  readonly agents: readonly AnyAgent$1[];
  readonly tasks?: readonly Task[];
  readonly environment?: TestWorkflowEnvironment;
  readonly budget?: DailyBudget;
  readonly tenantBudget?: TenantBudget;
  readonly workflowsPath?: string;
  readonly activities?: object;
}
declare class TestCadre {
  readonly environment: TestWorkflowEnvironment;
  readonly client: CadreClient;
  static create(given: TestCadreOptions): Promise<TestCadre>;
  run(input: TaskInput): Promise<{
    task: TaskHandle;
    outputs: Record<string, unknown>;
  }>;
  asked<Result>(task: TaskHandle<Result>, step: string): Promise<StepQuestion>;
  close(): Promise<void>;
}
type index_d_CallOptions = CallOptions;
type index_d_CallResult<Output> = CallResult<Output>;
type index_d_CallTaskOptions = CallTaskOptions;
type index_d_Cassette = Cassette;
declare const index_d_Cassette: typeof Cassette;
type index_d_CassetteMiss = CassetteMiss;
type index_d_CassetteMode = CassetteMode;
type index_d_CassetteOptions = CassetteOptions;
type index_d_CrashTestEnd<Result = unknown> = CrashTestEnd<Result>;
type index_d_CrashTestError = CrashTestError;
declare const index_d_CrashTestError: typeof CrashTestError;
type index_d_CrashTestOptions<Result = unknown> = CrashTestOptions<Result>;
type index_d_CrashTestReport = CrashTestReport;
type index_d_Cut = Cut;
type index_d_LambdaContext = LambdaContext;
type index_d_LambdaEmulator = LambdaEmulator;
declare const index_d_LambdaEmulator: typeof LambdaEmulator;
type index_d_LambdaEmulatorOptions = LambdaEmulatorOptions;
type index_d_LambdaFunction = LambdaFunction;
type index_d_LambdaInvocation = LambdaInvocation;
type index_d_LambdaLogLine = LambdaLogLine;
type index_d_MemoryLedger = MemoryLedger;
declare const index_d_MemoryLedger: typeof MemoryLedger;
type index_d_Script = Script;
type index_d_ScriptedAnswer = ScriptedAnswer;
type index_d_ScriptedCall = ScriptedCall;
type index_d_ScriptedFile = ScriptedFile;
type index_d_ScriptedMessage = ScriptedMessage;
type index_d_ScriptedModel = ScriptedModel;
declare const index_d_ScriptedModel: typeof ScriptedModel;
type index_d_ScriptedModelOptions = ScriptedModelOptions;
type index_d_ScriptedReply = ScriptedReply;
type index_d_ScriptedRequest = ScriptedRequest;
type index_d_ScriptedToolCall = ScriptedToolCall;
type index_d_ScriptedUsage = ScriptedUsage;
type index_d_TestCadre = TestCadre;
declare const index_d_TestCadre: typeof TestCadre;
type index_d_TestCadreOptions = TestCadreOptions;
type index_d_WaitingSchedule = WaitingSchedule;
type index_d_WireFormat = WireFormat;
declare const index_d_callAgent: typeof callAgent;
declare const index_d_callTask: typeof callTask;
declare const index_d_compensateAgent: typeof compensateAgent;
declare const index_d_crashTest: typeof crashTest;
declare namespace index_d {
  export {
    index_d_Cassette as Cassette,
    index_d_CrashTestError as CrashTestError,
    index_d_LambdaEmulator as LambdaEmulator,
    index_d_MemoryLedger as MemoryLedger,
    index_d_ScriptedModel as ScriptedModel,
    index_d_TestCadre as TestCadre,
    index_d_callAgent as callAgent,
    index_d_callTask as callTask,
    index_d_compensateAgent as compensateAgent,
    index_d_crashTest as crashTest,
  };
  export type {
    index_d_CallOptions as CallOptions,
    index_d_CallResult as CallResult,
    index_d_CallTaskOptions as CallTaskOptions,
    index_d_CassetteMiss as CassetteMiss,
    index_d_CassetteMode as CassetteMode,
    index_d_CassetteOptions as CassetteOptions,
    index_d_CrashTestEnd as CrashTestEnd,
    index_d_CrashTestOptions as CrashTestOptions,
    index_d_CrashTestReport as CrashTestReport,
    index_d_Cut as Cut,
    index_d_LambdaContext as LambdaContext,
    index_d_LambdaEmulatorOptions as LambdaEmulatorOptions,
    index_d_LambdaFunction as LambdaFunction,
    index_d_LambdaInvocation as LambdaInvocation,
    index_d_LambdaLogLine as LambdaLogLine,
    index_d_Script as Script,
    index_d_ScriptedAnswer as ScriptedAnswer,
    index_d_ScriptedCall as ScriptedCall,
    index_d_ScriptedFile as ScriptedFile,
    index_d_ScriptedMessage as ScriptedMessage,
    index_d_ScriptedModelOptions as ScriptedModelOptions,
    index_d_ScriptedReply as ScriptedReply,
    index_d_ScriptedRequest as ScriptedRequest,
    index_d_ScriptedToolCall as ScriptedToolCall,
    index_d_ScriptedUsage as ScriptedUsage,
    index_d_TestCadreOptions as TestCadreOptions,
    index_d_WaitingSchedule as WaitingSchedule,
    index_d_WireFormat as WireFormat,
  };
}
export {
  index_d$5 as cadre,
  chat_d as chat,
  index_d$4 as client,
  http_d as http,
  index_d$1 as knowledge,
  lambda_d as lambda,
  research_d as research,
  index_d as testing,
  index_d$3 as worker,
  index_d$2 as workflow,
};

/** The members of `Now` that the released union `Old` has no counterpart of. */
type Later<Old, Now, Key extends PropertyKey> = Now extends {
  readonly [K in Key]: Old extends Record<Key, infer Value> ? Value : never;
}
  ? never
  : Now;
