/** Data about a recorded call that new code makes in another way. Histories store `CallChange`, so only add fields. */
import type { Stored } from '../values/stored';

/** The parts of a call that a deployment may reword. */
export interface CallRequest {
  readonly input: unknown;
  readonly instruction: string;
}

/** A recorded call, and the call that the code now makes in its place. */
export interface CallChange {
  readonly step: string;
  /** The key of the new call. */
  readonly key: string;
  readonly now: Stored<CallRequest>;
}

/** A recorded call that the code of its caller now makes with another input, `instruction` or `id`. */
export interface ChangedCall {
  /** The step that waits for the decision `accept`, such as `run`. */
  readonly caller: string;
  readonly step: string;
  /** Name of the called agent or task. */
  readonly agent: string;
  /** The recorded call, which stays. */
  readonly before: CallRequest;
  /** The call that the code now makes. It would get the result of the recorded one. */
  readonly now: CallRequest;
}

/** The warning for a changed question. Its recorded answer may decide about money. */
export const REUSED_ANSWER =
  'A question to a person has changed. If you accept, the old answer counts for the new question, which no person has answered, and the task acts on it.';
