/** The values that the rehearsal of one model call takes and returns. All of them are JSON. */
import type { Amount, ModelUsage } from '../../../core/budget/usage';

/** Identifies a recorded call of a model. */
export interface CallRef {
  /** Id of a task, a turn or a batch row. */
  readonly task: string;
  readonly step: string;
  /** Default: the last agent of the step. */
  readonly agent?: string;
  /** Position among the agent's answered model calls in this step, from 1. */
  readonly call: number;
}

/** Replaces parts of the local configuration for one call. */
export interface CallChange {
  /** `provider/model`. */
  readonly model?: string;
  /** Replaces the agent's own instructions. Cadre adds its usual paragraphs. */
  readonly instructions?: string;
  /** Repeats the recorded request. It cannot be combined with the other fields. */
  readonly baseline?: boolean;
}

export interface RecordedCall {
  readonly ref: CallRef;
  /** Equal for a call that a resumed task shares with its source. */
  readonly key: string;
  /** The root of the step's idempotency keys, which names the owner of its records. */
  readonly root: string;
  readonly agent: string;
  /** The `provider/model` that answered. */
  readonly model: string;
  readonly usage?: ModelUsage;
}

export interface ProposedCall {
  readonly name: string;
  readonly input: unknown;
  /** False only if the tool is known to only read. */
  readonly writes: boolean;
}

/** An answer in the same form for all providers. */
export interface CallAnswer {
  readonly model: string;
  readonly text: string;
  readonly toolCalls: readonly ProposedCall[];
  readonly usage?: ModelUsage;
}

export type NotRehearsedReason =
  | 'prepareStep'
  | 'prepareCall'
  | 'providerTool'
  | 'mcpLogin'
  | 'agentMissing'
  | 'calledByCode'
  | 'summary'
  | 'promptNotRecorded'
  | 'requestNotRecorded'
  | 'dataMissing'
  | 'answerUnusable'
  | 'setupFailed';

export interface NotRehearsed {
  readonly kind: 'notRehearsed';
  readonly reason: NotRehearsedReason;
  /** One sentence. For `setupFailed`, it quotes an error, which may contain data of the task. */
  readonly message: string;
}

export interface CallEstimate {
  readonly kind: 'estimated';
  /** The `provider/model` that would get the conversation. */
  readonly model: string;
  readonly provider: string;
  /** Absent for a model object, whose address Cadre does not know. */
  readonly host?: string;
  /** The recorded tokens at the price of `model`. */
  readonly expected: Amount;
  readonly unpriced?: true;
}

export interface RequestIdentity {
  /** Covers the tools, the options, and the instructions without `times`. */
  readonly hash: string;
  readonly times: readonly string[];
  /** In ms since 1970. */
  readonly madeAt: number;
}

/** The facts about a step and its schemas that the comparison of two answers needs. */
export interface AnswerContext {
  /** The fields that their schema limits to choices or to a format, such as `refund.currency`. */
  readonly fixedFields: readonly string[];
  /** The calls of the new answer's tools in the later recorded answers of the step. */
  readonly laterCalls: readonly ProposedCall[];
  /** The tools of the recorded answer that the new request does not offer. */
  readonly removedTools: readonly string[];
}

export interface RehearsedCall {
  readonly kind: 'rehearsed';
  readonly request: RequestIdentity;
  /** The text of the conversation's last user message. */
  readonly input: string;
  readonly recorded: CallAnswer;
  readonly answer: CallAnswer;
  /** Absent in an outcome that 0.3.0 has stored. */
  readonly context?: AnswerContext;
  /** Changes that the answer cannot show, in one sentence each. */
  readonly untried?: readonly string[];
  /** Present in the baseline of a call whose release recorded no tools and options. It has used the local ones. */
  readonly usesLocalSettings?: true;
}
