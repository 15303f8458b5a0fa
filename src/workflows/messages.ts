/** All signals, queries and updates of Cadre's workflows. */
import { defineQuery, defineSignal, defineUpdate } from '@temporalio/workflow';
import type { HumanAnswer } from '../core/task/approval';
import type { Gossip, Remember } from '../core/crdt/replicas/replica-messages';
import type { AgentReport, KnowledgePart } from '../core/crdt/replicas/replica-report';
import type { ContextJson } from '../core/crdt/knowledge-json';
import type { Announcement, ElectionState, Resignation } from '../core/election/election';
import type { BreakerState } from '../core/breaker/breaker';
import type { BreakerCommand, BreakerReply, BreakerReport } from '../core/breaker/report';
import type { AccountExchange, AccountReply, AccountState } from '../core/budget/account';
import type { LockRelease, LockState } from '../core/saga/lock';
import {
  ANNOUNCE_SIGNAL,
  ANSWER_UPDATE,
  EXCHANGE_UPDATE,
  SETTLE_SIGNAL,
  BATCH_STOPPED_SIGNAL,
  GOSSIP_SIGNAL,
  RETRY_FOLLOWS_SIGNAL,
  ROW_CHANGED_SIGNAL,
  SLOT_GRANTED_SIGNAL,
  HOLDER,
  LEAVE_SIGNAL,
  OPERATE_UPDATE,
  RELEASE_SIGNAL,
  REMEMBER_SIGNAL,
  REPORT_UPDATE,
  RESIGN_UPDATE,
  RESOLVE_UPDATE,
  MESSAGE_SIGNAL,
  NOTE_SIGNAL,
  BOARD_QUERY,
} from '../core/naming/names';
import type { RowAddress, TaskState } from '../core/event-log/state';
import type { HumanDecision } from '../core/task/human-input';
import { DISMISS_UPDATE } from '../core/thread/dismissal';
import { STOP_UPDATE, type StopRequest } from '../core/delegation/stop-requests';
import type { TaskMessage } from '../core/delegation/types';
import type { BoardAnswer, PostedNote } from '../core/board/notes';

/** Result of the query `state`. */
export interface TaskReport {
  /**
   * Length of the history in events. It can include events that `state` does not: a worker that replays for
   * the query also counts events after the start of the last workflow task. While a local activity runs, the
   * query returns the state before that activity.
   */
  readonly historyLength: number;
  readonly state: TaskState;
}

/** Asks a `task` for its state. */
export const stateQuery = defineQuery<TaskReport>('state');

/**
 * Answers a step's question: yes or no for an approval, or the answer to its agent's question. Rejected as
 * `NotAsked` if the step has no such open question. Rejected as `InputInvalid` if the answer is not allowed,
 * or if this person may not answer.
 */
export const answerUpdate = defineUpdate<HumanAnswer, [HumanAnswer]>(ANSWER_UPDATE);

/**
 * Resolves a step or compensation that has run out of attempts. Rejected as `NotParked` if the step does not
 * wait for a resolution.
 */
export const resolveUpdate = defineUpdate<HumanDecision, [HumanDecision]>(RESOLVE_UPDATE);

/** Ends a turn that waits only for approvals or browser calls. Otherwise it is rejected as `NotAsked`, or returns false. */
export const dismissUpdate = defineUpdate<boolean>(DISMISS_UPDATE);

/** Stops one call, while the other steps continue. Rejected as `CancelRefused` if the step cannot be stopped. */
export const stopUpdate = defineUpdate<void, [StopRequest]>(STOP_UPDATE);

/** Notifies a `lock` that its holder has ended. Signals from other senders are ignored. */
export const releaseSignal = defineSignal<[LockRelease]>(RELEASE_SIGNAL);

/** Asks a `lock` for its holder, and since when it has been held. */
export const holderQuery = defineQuery<LockState>(HOLDER);

/** Asks an `election` for the leader, its term, and how earlier terms ended. */
export const leaderQuery = defineQuery<ElectionState>('leader');

/** Notifies an `election` which worker has taken the offered term. */
export const announceSignal = defineSignal<[Announcement]>(ANNOUNCE_SIGNAL);

/** Asks the leader to resign. Returns the leader that was asked. Rejected as `NoLeader` if there is none. */
export const resignUpdate = defineUpdate<Announcement, [Resignation]>(RESIGN_UPDATE);

/** Reports the results of calls to a `breaker` and requests probes. Returns the breaker's state. */
export const reportUpdate = defineUpdate<BreakerReply, [BreakerReport]>(REPORT_UPDATE);

/**
 * Trips, resets, isolates or releases a `breaker`. Returns its state. Rejected as `InputInvalid` if the
 * command is not valid.
 */
export const operateUpdate = defineUpdate<BreakerState, [BreakerCommand]>(OPERATE_UPDATE);

/** Asks a `breaker` for its key and state. */
export const breakerQuery = defineQuery<BreakerAnswer>('breaker');

/** Result of the query `breaker`. */
export interface BreakerAnswer {
  readonly key: string;
  readonly state: BreakerState;
}

/**
 * Reserves and settles amounts in a `budget`. Returns the reservations that exceed a limit. Rejected as
 * `InputInvalid` if the message is not valid.
 */
export const exchangeUpdate = defineUpdate<
  AccountReply,
  [message: AccountExchange, ticket: string | undefined]
>(EXCHANGE_UPDATE);

/** Settles amounts in a `budget`. Unlike an update, it is stored even if no worker runs. An invalid message is ignored. */
export const settleSignal = defineSignal<[AccountExchange]>(SETTLE_SIGNAL);

/** Asks a `budget` for its account. */
export const accountQuery = defineQuery<AccountState>('account');

/** Sends an `agent` its decisions and findings from one task. Duplicates are ignored. */
export const rememberSignal = defineSignal<[Remember]>(REMEMBER_SIGNAL);

/** Sends an `agent` the knowledge of another replica, and may ask for what that replica lacks. */
export const gossipSignal = defineSignal<[Gossip]>(GOSSIP_SIGNAL);

/** Makes an `agent` pass on its knowledge, leave the cadre and end. */
export const leaveSignal = defineSignal(LEAVE_SIGNAL);

/** Notifies a batch that the task of a row needs a slot or ends. Without a row, the batch checks all tasks. */
export const rowChangedSignal = defineSignal<[row?: RowAddress]>(ROW_CHANGED_SIGNAL);

/** Lets a batch complete while rows wait for people, because a run for its failed rows takes them over. */
export const retryFollowsSignal = defineSignal(RETRY_FOLLOWS_SIGNAL);

/** Lets the task of a row continue after it has waited for a person. */
export const slotGrantedSignal = defineSignal(SLOT_GRANTED_SIGNAL);

/** Makes the task of a row return the row to its batch, without undoing it. */
export const batchStoppedSignal = defineSignal(BATCH_STOPPED_SIGNAL);

/** Asks an `agent` for its decisions and status. */
export const agentQuery = defineQuery<AgentReport>('agent');

/** Asks an `agent` for its knowledge: everything, or only what is newer than the context `seen`. */
export const knowledgeQuery = defineQuery<KnowledgePart, [seen?: ContextJson]>('knowledge');

/** Gives a task a message for `receive`. */
export const messageSignal = defineSignal<[TaskMessage]>(MESSAGE_SIGNAL);

/** Adds a note to the board of a task. */
export const noteSignal = defineSignal<[PostedNote]>(NOTE_SIGNAL);

/** Asks a task for its board. `known`: the number of notes that the reader has. Default 0. */
export const boardQuery = defineQuery<BoardAnswer, [known?: number]>(BOARD_QUERY);
