import type { HandedBack } from '../../core/attempt/handed-back';
import type { ActRequest, StepInputs } from '../../core/task/activity-payloads';
import type { TaskGoal } from '../../core/task/goal';
import type { GivenAnswer } from '../../core/task/questions';
import type { ArtifactStore } from '../../storage/artifact-store';
import type { EffectLedger } from '../../storage/ledger/effect-ledger';
import type { RecordCache } from '../../storage/calls/record-cache';
import type { Guard } from '../breaker/guard';
import type { Charge } from '../calls/charge';
import type { Learning } from '../crdt/learning';
import type { AgentCalls } from '../delegation/agent-calls';
import type { JobAccess } from '../job-access';
import type { PartWriters } from '../streams/part-writers';
import type { AttemptModelsOptions } from './attempt-models';
import type { AttemptNote } from './attempt-note';
import type { StoreRetries } from './store-retries';
import type { BoardPort } from '../../core/board/notes';

/** The options of an attempt, grouped by their job. */
export interface AttemptOptions {
  readonly start: AttemptStart;
  readonly stores: AttemptStores;
  readonly limits: AttemptLimits;
  readonly access: AttemptAccess;
  readonly worker: AttemptWorker;
}

/** The data that the workflow has sent. */
export interface AttemptStart extends AgentInput, EarlierAttempts {
  readonly attemptsAllowed?: ActRequest['attemptsAllowed'];
  readonly perCall?: ActRequest['perCall'];
  /** @internal */
  readonly writesWait?: ActRequest['writesWait'];
  /** @internal */
  readonly failureHandling?: ActRequest['failureHandling'];
}

/** The work that the agent gets. */
interface AgentInput extends TaskGoal {
  readonly instruction: string;
  /** Input in the plan, with references to outputs of other steps. */
  readonly input?: unknown;
  readonly outputs?: StepInputs['outputs'];
  readonly madeByCode?: ActRequest['madeByCode'];
  readonly caller?: string;
  readonly conversation?: StepInputs['conversation'];
  readonly workspace?: StepInputs['workspace'];
  readonly untrusted?: string;
  /** Present if another agent undoes the step. */
  readonly undoes?: ActRequest['undoes'];
  readonly ballot?: ActRequest['ballot'];
}

/** The past of the step. */
interface EarlierAttempts {
  readonly handedBack?: HandedBack | undefined;
  /** @internal */
  readonly firstAction?: ActRequest['firstAction'];
  readonly recorded?: ActRequest['recorded'];
  readonly replacement?: ActRequest['replacement'];
  readonly resolutions?: number;
  readonly singleRetry?: number;
  /** Answers to the step's questions so far. Absent: the agent cannot ask. */
  readonly answers?: readonly GivenAnswer[] | undefined;
  readonly storedAnswers?: ActRequest['storedAnswers'];
}

/** The places in which the attempt records its work. */
interface AttemptStores {
  readonly artifacts: ArtifactStore;
  /** The agent whose effects are recorded, and the ledger that records them. Absent: the agent cannot have effects. */
  readonly effects?: { readonly agent: string; readonly ledger: EffectLedger };
  /** Absent: live output is not stored. */
  readonly streams?: PartWriters | undefined;
  readonly cache?: RecordCache | undefined;
  /** Present if the outage of a store makes the work wait. Absent: it fails the attempt. */
  readonly storeRetries?: StoreRetries | undefined;
  /** True if no later attempt needs a note of the records. */
  readonly isOnlyAttempt?: true | undefined;
}

/** The budget and the breaker that admit each call, and the limit of attempts. */
export interface AttemptLimits {
  /** Accounts that pay for the attempt's calls. Absent: no budget applies. */
  readonly charge?: Charge | undefined;
  /** The breaker for the calls of a model agent. */
  readonly callGuard?: Guard | undefined;
  /** @internal Absent: the step has only the attempts of its policy. */
  readonly getsExtraAttempts?: () => boolean;
}

/** The abilities that the agent's context offers. */
export interface AttemptAccess {
  /** Absent: the agent cannot call other agents. */
  readonly delegation?: AgentCalls | undefined;
  /** Knowledge of the agent. Absent: the agent has none and cannot write any. */
  readonly learning?: Learning | undefined;
  /** Absent: the agent has no board. */
  readonly openBoard?: (() => BoardPort) | undefined;
  /** Absent: the agent cannot use `context.model` and `context.tool`. */
  readonly models?: AttemptModelsOptions;
  /** Absent: the agent cannot start background jobs. */
  readonly jobs?: JobAccess | undefined;
  /** See `AttemptState`. */
  readonly asksBeforeWrites?: boolean;
}

/** The ways in which the worker can end before the attempt. */
interface AttemptWorker {
  /** Maximum lifetime of the worker in ms, including its grace. Absent: no limit. */
  readonly lifetime?: number | undefined;
  /** Aborts when the worker begins to stop. The attempt is then handed back between two calls. Absent: it runs until the grace ends. */
  readonly stopping?: AbortSignal | undefined;
  /** Signal that also aborts the agent, in addition to the activity's own signal. */
  readonly signal?: AbortSignal;
  /** Absent: the attempt keeps its heartbeat timeout if its worker dies. */
  readonly note?: AttemptNote | undefined;
}
