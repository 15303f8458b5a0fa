/**
 * Calls each of the agent's listeners, such as `onStepEnd`, once per event. The AI SDK reports the last step again in the next
 * attempt, so an empty record notes each call. It is written afterwards, so a crash can repeat an event but cannot lose it.
 */
import { ownerFolder, ownerOfAction } from '../../storage/owner-folder';
import { digest } from '../../util/digest';
import type { Conversing } from './transcript';

export class HookEvents {
  private readonly running = new Set<Promise<unknown>>();
  private readonly reported = new Set<string>();
  /** The last step that an earlier attempt may have reached. */
  private lastKnown: number | undefined;

  constructor(private readonly conversation: Conversing<unknown>) {}

  /** Must run when the transcript is open. */
  open(): void {
    this.lastKnown ??= this.conversation.transcript.steps.length + 1;
  }

  /** `event`: its name, which is unique in the conversation. Throws the errors of `listen`. */
  async report(event: string, listen: () => unknown): Promise<void> {
    const { delegation } = this.conversation.attempt.step ?? {};
    const run = (): Promise<void> => this.reportOnce(event, listen);
    const reporting = delegation?.uninterrupted(run) ?? run();
    this.running.add(reporting);
    await reporting.finally(() => this.running.delete(reporting));
  }

  /** Resolves when no listener runs any more, so that the next attempt finds their records. */
  async settle(): Promise<void> {
    await Promise.allSettled(this.running);
  }

  private async reportOnce(event: string, listen: () => unknown): Promise<void> {
    const { transcript, context } = this.conversation;
    const { artifacts, idempotencyKey, log } = context;
    if (!transcript.isKept) return void (await listen());
    const owner = ownerOfAction(idempotencyKey);
    const hash = digest(`${idempotencyKey} ${transcript.id} ${event}`, 32);
    const name = `${owner === undefined ? '' : `${ownerFolder(owner)}/`}events/${hash}`;
    const warn = (error: unknown): void =>
      log.warn('The store has failed, so a hook of the agent may get an event twice', { event, error });
    const mayBeKnown = transcript.steps.length <= (this.lastKnown ?? 0);
    if (this.reported.has(event) || (mayBeKnown && (await artifacts.recall(name).catch(warn)) !== undefined))
      return;
    await listen();
    this.reported.add(event);
    await artifacts.record(name, new Uint8Array()).catch(warn);
  }
}
