/**
 * The note with which another worker ends an attempt if this process dies (see `workers/deaths`). It exists only while
 * no effect is open, because a service may still be working on the request of a dead worker.
 */
import type { Envelope } from '../../core/attempt/envelope';
import type { ActRequest } from '../../core/task/activity-payloads';
import type { AnyAgent } from '../define-agent';
import { hasWorkspace, recordsAllWork } from '../definition/model-agent-mark';
import type { AttemptAddress, AttemptScope } from './scope';

export interface NoteStore {
  /** Returns a function that removes the note or throws. Returns undefined if the note was not stored. */
  addNote(address: AttemptAddress): (() => void) | undefined;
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
  private openEffects = 0;
  private remove: (() => void) | undefined;

  constructor(
    private readonly store: NoteStore,
    private readonly address: AttemptAddress,
  ) {
    this.remove = store.addNote(address);
  }

  /** Withdraws the note. If this throws, the effect must not begin. */
  beginEffect(): void {
    this.openEffects += 1;
    this.remove?.();
    this.remove = undefined;
  }

  /** Call it only when the effect has succeeded and is recorded. After an error, its request may still be open. */
  endEffect(): void {
    this.openEffects -= 1;
    if (this.openEffects === 0) this.remove = this.store.addNote(this.address);
  }

  async runEffect<Result>(effect: () => Promise<Result>): Promise<Result> {
    this.beginEffect();
    const result = await effect();
    this.endEffect();
    return result;
  }

  /** Withdraws the note permanently. Never throws. */
  close(): void {
    try {
      this.beginEffect();
    } catch {
      // Temporal refuses the token of an attempt that has ended.
    }
  }
}
