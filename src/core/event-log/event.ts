/**
 * The events of a task. The workflow records them while it runs. The log derives the same events from
 * Temporal's history (see `projection.ts`). Both compute the task's state from them with `evolve` (see
 * `fold.ts`).
 *
 * `stepStarted` and `stepRetried` exist only in the log and never change the state. History stores only the
 * last attempt of an activity.
 */
import type { HumanAnswer } from '../task/approval';
import type { AskedQuestion, GivenAnswer } from '../task/questions';
import type { Refusal } from '../breaker/refusal';
import type { TaskBudget } from '../budget/budget';
import type { Operation } from '../crdt/replica';
import type { RunValue } from '../streams/entry';
import type { Decision } from './decision';
import type { FailureInfo } from '../errors/failures';
import type { LeaderWork } from '../naming/names';
import type { AgentStep, Plan } from '../task/plan';
import type { ResolvedPolicy } from '../attempt/policy';
import type { ResumeOrigin } from '../task/resume-input';
import type { Resolution, SagaOptions, StackEntry, StepOutcome } from '../saga/compensation-stack';
import type { Save } from '../crdt/saving/save-state';
import type { Stored } from '../values/stored';
import type { PinOutcome, Suspension } from '../task/activity-payloads';
import type { HandedBack } from '../attempt/handed-back';
import type { Recorded } from '../attempt/recorded';
import type { QueueEvent } from '../task/queue';
import type { TaskState } from './state';
import type { ModelUsage } from '../budget/usage';
import type { CastBallot, Undecided, VoteOutcome } from '../task/vote';
import type { DelegateHistory, Stopper, TaskMessage, Mapped } from '../delegation/types';
import type { TaskContext } from '../task/task-scope';
import type { SourceField } from '../source/source-field';
import type { RowCounts } from '../delegation/map';
import type { NoWrites, WorkReport } from '../delegation/work-report';
import type { Doubt } from '../delegation/doubts';
import type { TaskWarning } from '../task/task-warning';
import type { PostedNote } from '../board/notes';

/** Model usage of all attempts. For failed work, the failure contains it. Absent if there were no calls. */
type Usage = readonly ModelUsage[];
/** Decisions made during the work, such as to repeat a call. Absent if there are none. */
type Decisions = Stored<readonly Decision[]>;

export type TaskEvent =
  /** `root`: see the envelope. `deadline`: the end of the time limit, in ms since 1970. */
  | {
      readonly type: 'taskStarted';
      readonly root: string;
      readonly goal: string;
      readonly generatedGoal?: true;
      readonly docs?: string;
      readonly encoding?: string;
      readonly options?: SagaOptions;
      readonly deadline?: number;
      readonly budget?: TaskBudget;
      readonly context?: TaskContext;
      readonly tenant?: string;
      readonly mapped?: Mapped;
      /** @internal */
      readonly untrusted?: string;
      /** @internal */
      readonly gatedAgents?: readonly string[];
      /** @internal */
      readonly keepsTeamKnowledge?: true;
    }
  /** The batch of a `map` has ended or was undone. The end of the step or of its compensation follows. */
  | ({ readonly type: 'rowsCounted'; readonly step: string } & RowCounts)
  /** First event of a run that continues an earlier one. */
  | { readonly type: 'taskResumed'; readonly origin: ResumeOrigin; readonly snapshot: TaskState }
  | { readonly type: 'planRequested'; readonly term: number }
  | {
      readonly type: 'planned';
      readonly plan: Plan;
      /** Policies that the steps run with, by agent name. */
      readonly policies: Readonly<Record<string, ResolvedPolicy>>;
      /** Who made the plan: the name of an agent or task, or `caller`. */
      readonly by: string;
      /** Present if the plan is from `defineTask`. */
      readonly defined?: true;
      /** Hash of the task's key, if its definition has `queue`. */
      readonly queue?: string;
      readonly term: number;
      readonly decisions?: Decisions;
      readonly usage?: Usage;
    }
  | { readonly type: 'planFailed'; readonly failure: FailureInfo }
  /** Policies and options of a saga, which has no leader. The policies are stored by agent name. */
  | ({ readonly type: 'pinned' } & PinOutcome)
  /** Workflow code added a step to its saga. The steps of such a saga only become known when they start. */
  | { readonly type: 'stepAdded'; readonly step: AgentStep }
  /** The step waits for its calls, which become steps of the plan. */
  | ({
      readonly type: 'stepSuspended';
      readonly step: string;
      readonly usage?: Usage;
      /** @internal Present if a task's function has streamed since its last event. */
      readonly streamed?: Stored<readonly RunValue[]>;
    } & Suspension)
  /** A parked caller runs again, because its code may have been rolled back. */
  | { readonly type: 'stepRechecked'; readonly step: string }
  | { readonly type: 'notePosted'; readonly note: PostedNote }
  /** A signal with a note has added nothing to the board. A retry may repeat a note. */
  | { readonly type: 'noteIgnored'; readonly why: 'repeated' | 'tooMany' | 'invalid' }
  | ({ readonly type: 'messageArrived' } & TaskMessage)
  | {
      readonly type: 'messageIgnored';
      readonly id: string;
      readonly name: string;
      readonly why: 'repeated' | 'tooMany' | 'invalid';
    }
  | { readonly type: 'messageRead'; readonly step: string; readonly id: string; readonly name: string }
  /** The message does not match the schema of `receive`, which continues to wait. */
  | {
      readonly type: 'messageRejected';
      readonly step: string;
      readonly id: string;
      readonly name: string;
      readonly problem: string;
    }
  /** The task has no key, and takes that of a task that it calls. `key`: its hash. */
  | { readonly type: 'queueRequested'; readonly key: string }
  | QueueEvent
  | { readonly type: 'lockRequested'; readonly key: string }
  | { readonly type: 'lockAcquired'; readonly key: string }
  | { readonly type: 'lockRefused'; readonly key: string; readonly failure: FailureInfo }
  /** A person has to approve the step's input, which has this hash. `until` and `at`: in ms since 1970. */
  | {
      readonly type: 'approvalRequested';
      readonly step: string;
      readonly hash: string;
      readonly until?: number;
    }
  | ({ readonly type: 'approvalAnswered'; readonly at?: number } & HumanAnswer)
  | { readonly type: 'approvalTimedOut'; readonly step: string }
  /** The step no longer needs the approval. */
  | { readonly type: 'approvalWithdrawn'; readonly step: string }
  /**
   * The step's agent asks a person a question. While it waits, the step occupies no worker and uses no
   * attempt. `until`: in ms since 1970.
   */
  | ({
      readonly type: 'questionAsked';
      readonly step: string;
      readonly agent: string;
      readonly until?: number;
      readonly usage?: Usage;
      /** Present if the step's answers so far have moved from the state to the artifact store, under this id. */
      readonly storedAnswers?: string;
    } & AskedQuestion &
      HandedBack)
  /** A person answered. The step runs again with the answer. */
  | ({ readonly type: 'questionAnswered'; readonly step: string } & Omit<
      GivenAnswer & { kind: 'answered' },
      'kind'
    >)
  /** The time to answer is over. The step runs again, and its agent is notified that there was no answer. */
  | { readonly type: 'questionExpired'; readonly step: string }
  /** The step no longer needs an answer. */
  | { readonly type: 'questionWithdrawn'; readonly step: string }
  /**
   * The leader returned work undone, and the task requests it again without counting an attempt. See
   * {@link ReturnReason}. `retryAfter`: ms to wait if a breaker refused the work.
   */
  | {
      readonly type: 'leaderWorkReturned';
      readonly work: LeaderWork;
      readonly why: ReturnReason;
      readonly retryAfter?: number;
      /** @internal Present if the last poll of a former leader got the request. No leader was lost. */
      readonly isMisrouted?: true;
    }
  /** A step ran out of attempts. The leader has to name another agent for it. */
  | { readonly type: 'assignRequested'; readonly step: string; readonly term: number }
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
  /** There is no other agent for the step, so the step stays failed. */
  | {
      readonly type: 'notAssigned';
      readonly step: string;
      readonly reason: string;
      readonly term: number;
      readonly decisions?: Decisions;
      readonly usage?: Usage;
    }
  | { readonly type: 'assignFailed'; readonly step: string; readonly failure: FailureInfo }
  | {
      readonly type: 'stepScheduled';
      readonly step: string;
      readonly agent: string;
      readonly term: number;
      /** @internal Present if the rules of `core/task/replacement.ts` apply to this attempt. */
      readonly separatesAgents?: true;
      /** @internal Present if the rules of `handoff-limits.ts` apply from this attempt on. */
      readonly flattensHandoffs?: true;
    }
  | { readonly type: 'stepStarted'; readonly step: string; readonly attempt: number; readonly worker: string }
  /**
   * Earlier attempts failed. `attempts`: their number. `failure`: the last failure, if the server reports it.
   */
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
      /**
       * Changes that the agent made to its knowledge. They are applied when the task ends, unless the step is
       * undone.
       */
      readonly knowledge?: Stored<readonly Operation[]>;
      /** @internal Present if the step's model did not end cleanly. */
      readonly report?: WorkReport;
      /** @internal Present if a model reads the step's output, and the step's own model began no write. */
      readonly noWrites?: NoWrites;
      /** @internal Present if the step's model has read no untrusted text. */
      readonly isOutputTrusted?: true;
      /** @internal Present for a vote that the leader has decided by its ballots, or with a trusted arbiter. */
      readonly isDecisionTrusted?: true;
      /** @internal See `ActOutcome.doubts`. */
      readonly doubts?: readonly Doubt[];
      /** @internal Present if the step is a call of a delegate with `remembers`. */
      readonly history?: DelegateHistory;
      /** @internal As for `stepSuspended`. */
      readonly streamed?: Stored<readonly RunValue[]>;
      readonly usage?: Usage;
    }
  | ({
      readonly type: 'stepFailed';
      readonly step: string;
      readonly failure: FailureInfo;
      /** @internal As for `stepSuspended`. */
      readonly streamed?: Stored<readonly RunValue[]>;
      /** @internal */
      readonly recorded?: Recorded;
    } & SourceField)
  /** The step ran out of attempts, but may neither fail the task nor be undone. A person has to decide. */
  | ({
      readonly type: 'stepParked';
      readonly step: string;
      readonly failure: FailureInfo;
      /** @internal */
      readonly recorded?: Recorded;
    } & SourceField)
  /**
   * A person decided about a parked step. `skip`: the step counts as completed, with the output null. `fail`:
   * the step had no effect and fails. `inBulk`: present for `cadre retry`, which repeats no effect of unknown outcome.
   */
  | {
      readonly type: 'stepResolved';
      readonly step: string;
      readonly how: Resolution;
      readonly note: string;
      readonly by?: string;
      readonly inBulk?: true;
      /** @internal Present if the dismissal of a turn skips the step, which is not parked. */
      readonly dismissed?: true;
      /** @internal Present if a person keeps the work of a full task. The step is a caller, and may not be parked. */
      readonly atLimit?: true;
    }
  | { readonly type: 'stepCancelled'; readonly step: string; readonly usage?: readonly ModelUsage[] }
  /** One call is cancelled and undone, while the other steps continue. Its caller gets a failure. */
  | { readonly type: 'stepStopped'; readonly step: string; readonly by: Stopper }
  /** The breaker of the step's agent refused the call. The step waits and uses no attempt. */
  | ({ readonly type: 'stepRefused'; readonly step: string; readonly agent: string } & Refusal)
  /** The breaker of the agent `from` refused the call. The step now belongs to another agent. */
  | ({
      readonly type: 'stepFellBack';
      readonly step: string;
      readonly agent: string;
      readonly from: string;
    } & Refusal)
  /** In the log only: a voter's breaker refused the call, so the ballot waits. */
  | ({
      readonly type: 'ballotRefused';
      readonly step: string;
      readonly voter: number;
      readonly agent: string;
    } & Pick<Refusal, 'breaker' | 'why' | 'retryAfter'>)
  /** A stopping worker returned the step unfinished. The step is scheduled again. */
  | { readonly type: 'stepHandedBack'; readonly step: string; readonly progressed?: true }
  | {
      readonly type: 'ballotRequested';
      readonly step: string;
      readonly voter: number;
      readonly agent: string;
      readonly term: number;
    }
  /** `late`: the vote had already ended. */
  | ({
      readonly type: 'ballotCast';
      readonly step: string;
      readonly late?: true;
      readonly decisions?: Decisions;
      readonly usage?: Usage;
    } & CastBallot)
  /** The voter failed or gave no valid answer. */
  | ({
      readonly type: 'ballotSpoiled';
      readonly step: string;
      readonly voter: number;
      readonly agent: string;
      readonly failure: FailureInfo;
    } & SourceField)
  /** The vote ended before this voter answered. */
  | {
      readonly type: 'ballotWithdrawn';
      readonly step: string;
      readonly voter: number;
      readonly agent: string;
      readonly usage?: readonly ModelUsage[];
    }
  | { readonly type: 'voteTimedOut'; readonly step: string }
  | {
      readonly type: 'arbitrationRequested';
      readonly step: string;
      readonly why: Undecided;
      readonly term: number;
    }
  | { readonly type: 'arbitrationFailed'; readonly step: string; readonly failure: FailureInfo }
  | {
      readonly type: 'voteDecided';
      readonly step: string;
      readonly outcome: VoteOutcome;
      readonly decisions?: Decisions;
      readonly usage?: Usage;
    }
  | { readonly type: 'aggregateRequested'; readonly term: number }
  | {
      readonly type: 'aggregated';
      readonly by: string;
      readonly term: number;
      /** Absent if the outputs of the final steps are the result. */
      readonly outputs?: Readonly<Record<string, Stored>>;
      readonly decisions?: Decisions;
      readonly usage?: Usage;
    }
  | { readonly type: 'aggregateFailed'; readonly failure: FailureInfo }
  /** A compensation was scheduled. `outcome` is what is known about the step. `early`: the task continues afterwards. */
  | ({
      readonly type: 'compensationScheduled';
      readonly outcome: StepOutcome;
      readonly early?: true;
    } & StackEntry)
  /** An early undo has taken 30 s, or has run out of attempts. The task continues, but its writes wait. */
  | ({
      readonly type: 'compensationLate';
      /** @internal See `LateUndo`. */
      readonly asks?: true;
    } & StackEntry)
  /** In the log only, like `stepStarted`. */
  | ({
      readonly type: 'compensationStarted';
      readonly attempt: number;
      readonly worker: string;
    } & StackEntry)
  | ({ readonly type: 'compensated'; readonly decisions?: Decisions; readonly usage?: Usage } & StackEntry)
  /** All attempts of the compensation failed. The task waits for a person to decide. */
  | ({
      readonly type: 'compensationFailed';
      readonly failure: FailureInfo;
      /** Present for a further try on a timer, which asks no new question. */
      readonly timed?: true;
      /** @internal */
      readonly recorded?: Recorded;
    } & StackEntry &
      SourceField)
  | {
      readonly type: 'compensationResolved';
      readonly step: string;
      readonly how: Resolution;
      readonly note: string;
      readonly by?: string;
      readonly inBulk?: true;
    }
  /** The task's agents have stored their decisions and new knowledge. */
  | { readonly type: 'remembered'; readonly agents: readonly string[]; readonly saves?: readonly Save[] }
  /** Some of that could not be saved, or with `undoing`, taken back. `waits`: a person has to decide. */
  | {
      readonly type: 'rememberFailed';
      readonly failure: FailureInfo;
      /** The agents and users whose changes were saved. */
      readonly done?: readonly string[];
      readonly saves?: readonly Save[];
      readonly waits?: true;
      readonly undoing?: true;
    }
  | { readonly type: 'saveResolved'; readonly how: Resolution; readonly note: string; readonly by?: string }
  /** The task has taken back saved knowledge: its own, and that of the rows of these maps. */
  | { readonly type: 'savesUndone'; readonly receipts: readonly string[]; readonly maps: readonly string[] }
  | { readonly type: 'cancelRequested' }
  | { readonly type: 'timeLimitReached' }
  | { readonly type: 'continuedAsNew' }
  /**
   * `undone`: present if the execution has undone a completed task. `warnings`: present only in `callTask`, which sends
   * this event only if there are any.
   */
  | { readonly type: 'taskCompleted'; readonly undone?: true; readonly warnings?: readonly TaskWarning[] }
  | { readonly type: 'taskFailed'; readonly failure: FailureInfo }
  | { readonly type: 'taskCancelled' }
  /** The execution was ended from outside and could run no more code. */
  | { readonly type: 'taskTerminated'; readonly how: 'terminated' | 'timedOut' };

export type TaskEventType = TaskEvent['type'];

/**
 * Why the leader returned work undone: its worker was stopping, its worker stopped sending heartbeats, its
 * term was outdated, or a breaker refused its agent.
 */
export type ReturnReason = 'handedBack' | 'heartbeatLost' | 'staleTerm' | 'refused';
