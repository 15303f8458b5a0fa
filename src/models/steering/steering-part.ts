/** Steering as a part of a model agent: a text of `task.say` interrupts the round, and begins the next one. */
import type { AgentContext } from '../../activities/agent-context';
import { assertNever } from '../../core/values/json';
import type { TranscriptChange } from '../../storage/transcript/entries';
import { readAhead } from '../../util/read-ahead';
import type { AgentPart, InterruptionPoint, PartFields } from '../loop/agent-part';
import type { Answer } from '../loop/conversation-options';
import { CALLS_TO_FINISH } from '../loop/last-call';
import type { Conversing } from '../loop/transcript';
import { Steering } from './steering';

export class SteeringPart implements AgentPart {
  private readonly steering: Steering;
  /** True if the read in {@link start} has found no text. */
  private isEmptyAtStart = false;
  /** The read that began when the first tool of this step returned. It resolves to true if it has found no text. */
  private isEmptyAfterTool: Promise<boolean> | undefined;

  constructor(context: AgentContext) {
    this.steering = new Steering(context);
  }

  async start({ attempt, turn, hasOwnLoop, tools }: Conversing<unknown>): Promise<void> {
    // In a chat, this read goes together with the write of the tool's result. No hook can take time after it.
    if (turn && hasOwnLoop)
      tools.onReturn = () => void (this.isEmptyAfterTool ??= readAhead(this.steering.isEmpty()));
    if (attempt.step?.attempt.isFirst === true) this.isEmptyAtStart = await this.steering.isEmptyAtStart();
  }

  restore(stored: readonly TranscriptChange[]): void {
    const last = stored.at(-1);
    if (last !== undefined) this.steering.restore(last.steering);
  }

  save(): PartFields {
    return { steering: this.steering.state };
  }

  async beforeRound({ transcript, tools }: Conversing<unknown>, followsStart: boolean): Promise<void> {
    const { steering } = this;
    const isDue = steering.isDue || (await steering.check({ isEmpty: followsStart && this.isEmptyAtStart }));
    if (!isDue) return;
    transcript.addText(steering.take(), transcript.lastRole === 'user', true);
    Object.assign(transcript.state, {
      left: Math.max(transcript.state.left, CALLS_TO_FINISH),
      repairs: 0,
      before: undefined,
      sentBack: undefined,
      messageAt: tools.log.calls.length || undefined,
    });
  }

  /** Discards the read of the last step, because a text may have arrived since. */
  beforeCall(): Promise<boolean> {
    this.isEmptyAfterTool = undefined;
    return Promise.resolve(false);
  }

  interrupts(conversation: Conversing<unknown>, point: InterruptionPoint): Promise<boolean> {
    switch (point.kind) {
      case 'retry':
        return this.steering.check({ isAgain: true });
      case 'step':
        return this.checkAfterStep(conversation, point.step);
      case 'answer':
        return this.steering.check({ isEnd: true });
      default:
        return assertNever(point);
    }
  }

  private async checkAfterStep({ transcript }: Conversing<unknown>, step: Answer): Promise<boolean> {
    const isEmpty = step.toolCalls.length === 1 && (await this.isEmptyAfterTool) === true;
    // A provider that continues its own tools accepts no message.
    return transcript.state.unfinished === undefined && this.steering.check({ isEmpty });
  }
}
