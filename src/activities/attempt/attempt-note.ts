/**
 * The note with which another worker ends an attempt if this process dies (see `workers/deaths`). It exists only while
 * no effect is open, because a service may still be working on the request of a dead worker.
 */
import type { Envelope } from '../../core/attempt/envelope';
import type { ActRequest } from '../../core/task/activity-payloads';
import type { AnyAgent } from '../define-agent';
import { hasWorkspace, recordsAllWork } from '../definition/model-agent-mark';
import type { AttemptAddress, AttemptScope } from './scope';

/** Removes a note. Fails if another worker may still use it. With `inBackground`, the removal may happen later. */
export type NoteRemover = (options?: { readonly inBackground?: boolean }) => Promise<void> | void;

/** The error of a removal that came too late: another worker may end the attempt at any moment. */
export class NoteTaken extends Error {
  constructor() {
    super('The write did not begin, because this worker had lost its lock in the database');
  }
}

export interface NoteStore {
  /** Returns undefined if the note was not stored. See {@link AttemptNote.onCutOff}. */
  addNote(address: AttemptAddress, onCutOff?: (isCutOff: boolean) => void): NoteRemover | undefined;
  /** Reports the start of an attempt, with or without a note. */
  keepWatching?(): void;
}

interface NotedWork {
  readonly agent: AnyAgent;
  readonly envelope: Pick<Envelope, 'kind'>;
  readonly start: {
    readonly [Field in 'attemptsAllowed' | 'handedBack' | 'ballot']?: ActRequest[Field] | undefined;
  };
}

/** Returns undefined if the attempt must keep its heartbeat timeout. */
export function openAttemptNote(
  { address, attempt }: Pick<AttemptScope, 'address' | 'attempt'>,
  { agent, envelope, start }: NotedWork,
  store: NoteStore | undefined,
): AttemptNote | undefined {
  if (store === undefined || address === undefined) return undefined;
  store.keepWatching?.();
  if (envelope.kind !== 'act' || start.ballot !== undefined) return undefined;
  // Other code may write at any time, and the commands of a workspace can outlive their worker.
  if (!recordsAllWork(agent) || hasWorkspace(agent)) return undefined;
  // The task reads the usage and the records of a last attempt from its timeout.
  if ((start.attemptsAllowed ?? 0) <= 1) return undefined;
  // If a deployment kills its workers one by one, each quick retry would lose another call and attempt.
  const isRetry = (start.handedBack?.attemptsUsed ?? 0) + attempt > 1;
  if (isRetry) return undefined;
  return new AttemptNote(store, address);
}

export class AttemptNote {
  /** Called when this worker may be taken for dead although it lives, and again when that has ended. */
  onCutOff: ((isCutOff: boolean) => void) | undefined;
  /** Runs each removal that an effect waits for. It may repeat `remove`. */
  runRemoval = (remove: () => Promise<void>): Promise<void> => remove();
  private refusal: { readonly error: unknown } | undefined;
  private openEffects = 0;
  private remove: NoteRemover | undefined;
  /** All open effects wait for the same removal. */
  private removal: Promise<void> | undefined;

  constructor(
    private readonly store: NoteStore,
    private readonly address: AttemptAddress,
  ) {
    this.add();
  }

  /** Withdraws the note. The effect may begin only when this has resolved. */
  beginEffect(): Promise<void> {
    this.openEffects += 1;
    return (this.removal ??= this.withdraw());
  }

  /** Throws if an effect could not begin. A tool may have caught that error, so its result must not be recorded. */
  throwIfRefused(): void {
    if (this.refusal !== undefined) throw this.refusal.error;
  }

  /** Call it only when the effect has succeeded and is recorded. After an error, its request may still be open. */
  endEffect(): void {
    this.openEffects -= 1;
    if (this.openEffects === 0) this.add();
  }

  async runEffect<Result>(effect: () => Promise<Result>): Promise<Result> {
    await this.beginEffect();
    const result = await effect();
    this.endEffect();
    return result;
  }

  /** Withdraws the note permanently. Never throws. */
  close(): void {
    this.openEffects += 1;
    if (this.removal !== undefined) return;
    // If the note stays, Temporal refuses its token, because the attempt has ended.
    Promise.try(() => this.remove?.({ inBackground: true })).catch(() => undefined);
  }

  private async withdraw(): Promise<void> {
    try {
      await this.runRemoval(async () => this.remove?.());
    } catch (error) {
      this.refusal = { error };
      throw error;
    }
  }

  private add(): void {
    this.removal = undefined;
    this.remove = this.store.addNote(this.address, (isCutOff) => this.onCutOff?.(isCutOff));
  }
}
