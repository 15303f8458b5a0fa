/**
 * Runs the tool loop of the agent's AI SDK, 6 or 7, from the end of the transcript until the model answers.
 *
 * 1. Each finished step goes into the transcript. So the loop can stop after any step, and start again as a new run.
 * 2. Every run starts in the same way, whether it follows a crash, a wait or a summary. See `loop-run.ts`.
 * 3. The AI SDK does not retry. A failed call ends the attempt.
 */
import type { OutputInterface as Output } from 'ai';
import type { ModelCalls } from '../call/call-model';
import { isOverflow } from '../context-overflow';
import type { Steering } from '../steering';
import type { RefusedContent } from '../thread/refused-content';
import type { Compaction } from './compaction';
import type { Answer } from './conversation-options';
import { HookEvents } from './hook-events';
import { LoopRun } from './loop-run';
import type { Conversing } from './transcript';
import type { StopReason } from '../../core/thread/stop-reason';

export interface LoopEnd {
  readonly answer: Answer;
  /** True if the agent's `stopWhen` has ended the loop. */
  readonly isStopped: boolean;
  /** The setting `output`, as `prepareCall` has left it. */
  readonly output: Output | undefined;
}

/** Decides whether a conversation may end without a final text. */
export interface AnswerEnding {
  /** The reason why the accepted answer has no final text. */
  reason: StopReason | undefined;
  /** Returns undefined if the answer must have a usable text. */
  findReason(end: LoopEnd, text: string): StopReason | undefined;
}

export class SdkLoop {
  private readonly events: HookEvents;

  constructor(
    private readonly conversation: Conversing<unknown>,
    private readonly models: ModelCalls,
    private readonly steering: Steering,
    private readonly compaction: Compaction,
    private readonly refused: RefusedContent,
  ) {
    this.events = new HookEvents(conversation);
  }

  /** Returns when the model has no more calls, or the loop must stop. */
  async ask(): Promise<LoopEnd> {
    const { conversation, models, steering, compaction, events } = this;
    events.open();
    for (;;) {
      if (await compaction.runIfDue()) models.forgetShortening();
      const recorded = await conversation.transcript.readRecordedStep();
      const run = new LoopRun({ conversation, models, steering, compaction, events, recorded });
      try {
        const answer = await run.generate();
        if (!run.continues) return { answer, isStopped: run.isStopped, output: run.output };
      } catch (caught) {
        conversation.context.signal.throwIfAborted();
        await this.recover(caught).catch(async (error: unknown) => {
          await run.reportError(error);
          throw error;
        });
      }
    }
  }

  /** Changes the prompt after the provider has refused it. Throws if no change is left to try. */
  private async recover(error: unknown): Promise<void> {
    this.conversation.tools.throwIfEnded();
    if (isOverflow(error)) {
      if (await this.compaction.makeRoom(error)) this.models.forgetShortening();
    } else if (!(await this.refused.hideNext(error))) throw error;
  }
}
