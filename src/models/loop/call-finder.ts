/** Decides how a transcript finds its recorded calls. `earlier-conversations/conversation-import.ts` finds those that have no place. */
import type { LanguageModelV3GenerateResult, LanguageModelV3ToolCall } from '@ai-sdk/provider';
import type { Call } from '../../activities/calls/call';
import type { OpenedCalls } from '../../activities/calls/placed-call';
import type { Author } from '../../core/thread/records';
import type { EarlierTurns, TranscriptMessage } from '../../storage/transcript/entries';
import type { TurnHooks } from './conversation-options';
import type { ImportedCall } from './open-step';

/** The beginning of a conversation that has no transcript yet. */
export interface Opening {
  readonly messages: TranscriptMessage[];
  readonly sender: Author | undefined;
  readonly earlier: EarlierTurns | undefined;
}

export interface CallFinder {
  /** Returns the beginning with which the conversation finds its calls. `earlierMessages` have `earlierPrompt`. */
  adaptOpening(
    opening: Opening,
    earlierMessages: TranscriptMessage[],
    turn: TurnHooks | undefined,
  ): Promise<Opening>;
  /** Returns the key of a new model call at `place`. */
  makeKey(keys: OpenedCalls['keys'], call: Call<LanguageModelV3GenerateResult>, place: string): string;
  /** Returns the key of the next recorded answer that the transcript lacks. */
  findNextAnswer(): Promise<string | undefined>;
  /** Returns true if the transcript lacks a recorded answer after `answer`. */
  hasNextAnswer(answer: string | undefined): boolean;
  /** Returns the number of model calls that are left after the recorded `answer`. */
  extendSteps(answer: string | undefined, left: number): number;
  /** Returns the records of the tools of `answer`, if their places do not find them. */
  findTools(answer: string, calls: readonly LanguageModelV3ToolCall[]): ImportedCall[] | undefined;
}

/** Finds each call by its place in the transcript, which has all of them. */
export const BY_PLACE: CallFinder = {
  adaptOpening: (opening) => Promise.resolve(opening),
  makeKey: (keys, _call, place) => keys.nextAt(place),
  findNextAnswer: () => Promise.resolve(undefined),
  hasNextAnswer: () => false,
  extendSteps: (_answer, left) => left,
  findTools: () => undefined,
};
