/**
 * Runs the tool loop of the AI SDK from the end of the transcript until the model answers.
 *
 * 1. Each finished step goes into the transcript. So the loop can stop after any step, and start again as a new run.
 * 2. Every run starts in the same way, whether it follows a crash, a wait or a summary. See `loop-run.ts`.
 * 3. The AI SDK does not retry. A failed call ends the attempt.
 */
import type { ToolChoiceViolationError } from 'ai';
import type { ModelCalls } from '../call/call-model';
import { isOverflow } from '../call/context-overflow';
import { isUnparsable } from '../call/model-failure';
import type { RefusedContent } from '../thread/refused-content';
import { type Compaction, TURNS_TOO_LONG } from './compaction';
import type { UnfinishedWork } from './agent-part';
import type { AgentAdapter } from './agent-adapter';
import type { HookEvents } from './hook-events';
import type { LoopEnd } from './loop-end';
import { LoopRun } from './loop-run';
import { canRepair, describeWrites, invalidAnswerError } from './read-answer';
import type { WithParts } from './part-list';
import { addCounts } from '../../core/delegation/work-report';
import { withdrawAnswer } from '../streams/live-answers';
import { findEndlessChoice, readMissedChoice, requestMoreWork } from './unfinished-work';
import { isWriteTool } from '../tools/provider-tools';

const UNPARSABLE_REPAIR =
  'The server could not parse your last answer, so none of it was used. Try again, and write each tool call in the exact format, with valid JSON.';

interface LoopSetup {
  readonly conversation: WithParts<unknown>;
  readonly models: ModelCalls;
  readonly compaction: Compaction;
  readonly events: HookEvents;
  readonly adapter: AgentAdapter;
  readonly refused: RefusedContent;
}

export class SdkLoop {
  /** True if the last run has ended because a part added messages for the next call. */
  private hasAddedMessages = false;

  private readonly conversation: WithParts<unknown>;
  private readonly models: ModelCalls;

  constructor(private readonly setup: LoopSetup) {
    this.conversation = setup.conversation;
    this.models = setup.models;
  }

  /** Returns when the model has no more calls, or the loop must stop. */
  async ask(): Promise<LoopEnd> {
    const { conversation, models, compaction, events, adapter } = this.setup;
    events.open();
    for (;;) {
      if (await compaction.runIfDue()) models.forgetShortening();
      const recorded = await conversation.transcript.readRecordedStep();
      if (!this.hasAddedMessages) await conversation.parts.beforeCall(conversation);
      const run = new LoopRun({ conversation, models, compaction, events, adapter, recorded });
      try {
        const answer = await run.generate().finally(() => (this.hasAddedMessages = run.hasAddedMessages));
        if (run.continues) continue;
        return {
          answer,
          isStopped: run.isStopped,
          stepsBeforeStop: run.adapter.stepsBeforeStop,
          isLimitFixed: models.isLimitFixed,
          output: run.output,
        };
      } catch (caught) {
        conversation.context.signal.throwIfAborted();
        await this.recover(caught).catch(async (error: unknown) => {
          await run.adapter.reportError(error);
          throw error;
        });
      }
    }
  }

  /** Changes the prompt if it is too long, or the provider has refused it or its answer. Throws if no change is left to try. */
  private async recover(error: unknown): Promise<void> {
    this.conversation.tools.throwIfEnded();
    const { adapter, compaction, refused } = this.setup;
    if (adapter.isRestart(error)) return;
    const missedChoice = readMissedChoice(error);
    if (error === TURNS_TOO_LONG) await compaction.shortenTurns();
    else if (missedChoice) this.repeatChoice(missedChoice, error as ToolChoiceViolationError);
    else if (isUnparsable(error)) this.repairUnparsable(error);
    else if (isOverflow(error)) {
      if (await compaction.makeRoom(error)) this.models.forgetShortening();
    } else if (!(await refused.hideNext(error))) throw error;
  }

  /** Asks again after an answer that has ignored `toolChoice`. The AI SDK has dropped it, and has run none of its calls. */
  private repeatChoice(work: UnfinishedWork, { content, finishReason }: ToolChoiceViolationError): void {
    const { conversation, models } = this;
    const { context, transcript, settings } = conversation;
    const { state } = transcript;
    state.left -= 1;
    if (finishReason === 'length' && !models.isLimitFixed) state.doublings += 1;
    // The provider has run its own tools all the same. The model does not get their results.
    const ran = content.flatMap((part) => (part.type === 'tool-result' ? [part.toolName] : []));
    const writes = ran.filter((name) => isWriteTool(conversation, name));
    if (writes.length > 0) state.calls = addCounts(state.calls ?? [], [{ done: writes.length }]);
    const named = Object.keys(settings.tools ?? {}).filter((name) => writes.includes(name));
    withdrawAnswer(context, models.shownId);
    const request = requestMoreWork(conversation, models, work, findEndlessChoice(conversation));
    transcript.addText(request + describeWrites(named), transcript.lastRole === 'user');
  }

  /** Asks again after output that the server could not parse. That call counts towards `maxSteps`. */
  private repairUnparsable({ message: problem }: Error): void {
    const { context, transcript } = this.conversation;
    const { state } = transcript;
    const repairs = state.brokenAnswers ?? 0;
    state.left -= 1;
    state.brokenAnswers = repairs + 1;
    if (!canRepair({ repairs, left: state.left })) {
      if (this.models.hasSent || state.retries >= context.resolutions)
        throw invalidAnswerError({ problem }, repairs);
      // The step has failed with this recorded output before. A person retried it and wants a new answer.
      Object.assign(state, { retries: state.retries + 1, brokenAnswers: 1, left: state.maxSteps });
    }
    context.decide({ type: 'answerSentBack', rationale: `An answer of the model was sent back: ${problem}` });
    transcript.addText(UNPARSABLE_REPAIR, transcript.lastRole !== 'assistant');
  }
}
