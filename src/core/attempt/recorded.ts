/**
 * The note that Temporal keeps of an agent's records. A store that shows less has lost some, for example through a restore.
 * A restore loses the newest records first, so the last record of each store is enough.
 */
import { isRecord } from '../values/json';

export interface Recorded {
  /** A hash of the action and the agent. Other work, such as a fork or a fallback agent, has its own records. */
  readonly of: string;
  /** Number of entries in the journal of the calls. */
  readonly calls?: number;
  /** Key of the last call whose result was stored. */
  readonly result?: string;
  /** The last effect that was written to the ledger. */
  readonly effect?: RecordedEffect;
}

export interface RecordedEffect {
  readonly name: string;
  /** Present if the ledger has its outcome, and not only its intent. */
  readonly settled?: true;
}

export interface RecordedField {
  /** @internal Present if an attempt has written records. */
  readonly recorded?: Recorded;
}

/** Returns the field `recorded` of a heartbeat, a failure's details or an event. Earlier releases write none. */
export function recordedField(source: unknown): RecordedField {
  const recorded = isRecord(source) ? source['recorded'] : undefined;
  return isRecord(recorded) && typeof recorded['of'] === 'string'
    ? { recorded: recorded as unknown as Recorded }
    : {};
}
