/**
 * Inserts the texts of `task.say` into a conversation. Its positions are the points between model calls.
 *
 * 1. Every attempt inserts a text at its recorded position.
 * 2. A new text is never inserted before a recorded model call. A recorded call without a text before it therefore
 *    proves that there was none, and an unsteered step writes nothing.
 */
import type { AgentContext } from '../../activities/agent-context';
import { oneLine } from '../../core/text/one-line';
import { StepInbox } from '../../storage/step-inbox';
import { parseRowId } from '../../core/task/rows';
import type { SteeringState } from '../../storage/transcript/entries';
import { readAttemptState } from '../../activities/attempt/attempt-state';

const SHOWN_LENGTH = 500;

export class Steering {
  private readonly action: string;
  private readonly inbox: StepInbox;
  private position = -1;
  /** Number of texts that were taken or skipped. */
  private handled = 0;
  private due: string[] = [];

  constructor(private readonly context: AgentContext) {
    this.action = readAttemptState(context).replacement?.sharedAction ?? context.idempotencyKey;
    this.inbox = new StepInbox(context.artifacts, this.action);
  }

  get state(): SteeringState {
    return { position: this.position, handled: this.handled };
  }

  restore({ position, handled }: SteeringState): void {
    this.position = position;
    this.handled = handled;
  }

  /** True if texts wait for {@link take}. */
  get isDue(): boolean {
    return this.due.length > 0;
  }

  /**
   * Moves to the next position and takes its texts. Returns {@link isDue}. `isEnd`: the model has given its answer.
   * `isAgain`: the position stays, because its call has failed. `isEmpty`: the caller has just found no text.
   */
  async check({ isEnd = false, isAgain = false, isEmpty = false } = {}): Promise<boolean> {
    const { calls } = this.context;
    if (!isAgain) this.position += 1;
    if (calls.progress === undefined || isEmpty) return false;
    if (this.position === 0 && this.skipsStart) return false;
    for (const { text } of (await this.inbox.texts.read()).slice(this.handled)) {
      const { agent, isReplaying } = await calls.progress();
      // After a change of the prompt, the conversation may end before its old records do. No text is left behind then.
      const isLastChance = isEnd && !this.isDue;
      const position = await this.positionOfNext(agent, isReplaying && !isLastChance);
      if (position !== 'withdrawn' && position > this.position && !isLastChance) break;
      this.handled += 1;
      if (position === 'withdrawn') continue;
      this.due.push(text);
      this.context.decide({ type: 'steered', rationale: `The caller said: ${oneLine(text, SHOWN_LENGTH)}` });
    }
    return this.isDue;
  }

  /** Skipping the first read leaves a row with at most one read per model call. */
  private get skipsStart(): boolean {
    return parseRowId(this.context.task) !== undefined;
  }

  /** Returns true if the first position has no text. */
  async isEmptyAtStart(): Promise<boolean> {
    if (this.context.calls.progress === undefined || this.skipsStart) return true;
    return this.isEmpty();
  }

  /** Returns true if no text was ever sent to the step. */
  async isEmpty(): Promise<boolean> {
    // Another object, because a list is read by one caller at a time.
    const { texts } = new StepInbox(this.context.artifacts, this.action);
    return (await texts.read()).length === 0;
  }

  /** Removes the due texts, and returns them as one. */
  take(): string {
    return this.due.splice(0).join('\n\n');
  }

  private async positionOfNext(agent: string, isReplaying: boolean): Promise<number | 'withdrawn'> {
    const { inbox, handled: index } = this;
    const recorded = await inbox.position(index, agent);
    if (recorded !== undefined) return recorded;
    if (isReplaying) return (await inbox.delivery(index)) === 'withdrawn' ? 'withdrawn' : Infinity;
    if ((await inbox.settle(index, 'delivered')) === 'withdrawn') return 'withdrawn';
    return inbox.place(index, agent, this.position);
  }
}
