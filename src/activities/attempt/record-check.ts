/**
 * Notes how far an attempt's records have come, and finds out whether the stores still have those of earlier attempts.
 * The note travels with the heartbeats and results that Temporal gets anyway. See `core/attempt/recorded.ts`.
 */
import { countOf } from '../../core/text/count-of';
import { CadreError } from '../../core/errors/failures';
import type { Recorded, RecordedEffect } from '../../core/attempt/recorded';
import { digest } from '../../util/digest';

/** Length of {@link Recorded.of} in hexadecimal digits. */
const HASH_LENGTH = 8;

export class RecordCheck {
  /** The records of earlier attempts. */
  readonly expected: Omit<Recorded, 'of'>;
  private readonly of: string;
  private now: Omit<Recorded, 'of'>;
  /** The last effect that cannot be withdrawn by this attempt. */
  private lastingEffect: RecordedEffect | undefined;
  private hasWrittenEffect = false;
  /** True if the agent has passed the expected effect, so that further ones are newer. */
  private isPastExpected: boolean;

  /**
   * `work`: the action and the agent. `onChange` gets the new note. `end` ends the attempt, even if the agent catches
   * the error.
   */
  constructor(
    work: string,
    before: Recorded | undefined,
    private readonly onChange: (recorded: Recorded) => void,
    private readonly end: (error: CadreError) => void,
  ) {
    this.of = digest(work, HASH_LENGTH);
    this.expected = before?.of === this.of ? before : {};
    this.now = this.expected;
    this.lastingEffect = this.expected.effect;
    this.isPastExpected = this.expected.effect === undefined;
  }

  callBegun(entries: number): void {
    this.note({ ...this.now, calls: entries });
  }

  callRecorded(call: string): void {
    this.note({ ...this.now, result: call });
  }

  /** Notes an outcome that an earlier attempt has written. It may have been killed before its next heartbeat. */
  effectFound(name: string): void {
    this.isPastExpected ||= name === this.expected.effect?.name;
    const { effect } = this.now;
    if (this.hasWrittenEffect || !this.isPastExpected || (effect?.name === name && effect.settled)) return;
    this.lastingEffect = { name, settled: true };
    this.note({ ...this.now, effect: this.lastingEffect });
  }

  effectBegun(name: string): void {
    this.hasWrittenEffect = true;
    this.note({ ...this.now, effect: { name } });
  }

  effectSettled(name: string): void {
    this.hasWrittenEffect = true;
    this.lastingEffect = { name, settled: true };
    this.note({ ...this.now, effect: this.lastingEffect });
  }

  /** Call it before the intent is removed, so that the note never names more than the ledger has. */
  effectWithdrawn(name: string): void {
    if (this.lastingEffect?.name === name) this.lastingEffect = undefined;
    const { effect, ...rest } = this.now;
    if (effect?.name === name) this.note(this.lastingEffect ? { ...rest, effect: this.lastingEffect } : rest);
  }

  /** Throws RecordsMissing if the journal has too few entries. Notes the entries that earlier attempts did not report. */
  checkEntries(found: number): void {
    const { calls = 0 } = this.expected;
    if (found < calls)
      this.fail(`begun ${countOf(calls, 'call')} of models and tools, but the artifact store has ${found}`);
    if (found > (this.now.calls ?? 0)) this.callBegun(found);
  }

  failForResult(name: string): never {
    this.fail(`finished calls whose results the artifact store lacks, and "${name}" may be one of them`);
  }

  failForEffect({ name, settled }: RecordedEffect): never {
    this.fail(`${settled ? 'finished' : 'begun'} the effect "${name}", but the ledger does not show that`);
  }

  private fail(problem: string): never {
    const error = new CadreError(
      'RecordsMissing',
      `Records are missing: earlier attempts have ${problem}. The store was probably restored from a backup, or this worker uses another one`,
    );
    this.end(error);
    throw error;
  }

  private note(now: Omit<Recorded, 'of'>): void {
    this.now = now;
    this.onChange({ ...now, of: this.of });
  }
}
