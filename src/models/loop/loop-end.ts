/** The end of a round: the model's answer, and the facts about how the loop stopped. */
import type { OutputInterface as Output } from 'ai';
import type { StopReason } from '../../core/thread/stop-reason';
import type { Answer } from './conversation-options';

export interface LoopEnd {
  readonly answer: Answer;
  /** True if the agent's `stopWhen` has ended the loop. */
  readonly isStopped: boolean;
  /** Number of steps that a step count in `stopWhen` still allows. */
  readonly stepsBeforeStop: number;
  /** True if the agent, a hook or middleware has set the output limit of the answer. */
  readonly isLimitFixed: boolean;
  /** The setting `output`, as `prepareCall` has left it. */
  readonly output: Output | undefined;
}

/** Decides whether a conversation may end without a complete final text. */
export interface AnswerEnding {
  /** The reason why the accepted answer has no complete final text. */
  reason: StopReason | undefined;
  /** Returns undefined if the answer must have a usable text. */
  findReason(end: LoopEnd, text: string): StopReason | undefined;
  /** Returns the text that the caller gets in place of a usable last answer. */
  completeText?(text: string): string;
  /** Notes that `check` has rejected the result of {@link completeText}. */
  noteRejection?(): void;
}
