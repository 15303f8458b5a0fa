/** The facts about the authors of texts that a task sends to its activities. `find-authors.ts` decides them. */

/** An author whose text is not trusted. */
export interface UntrustedAuthor {
  /** Present if `trusted: true` on this agent would make the text trusted. */
  readonly agent?: string;
}

/** The facts about a call's input that only its caller knows. Histories store them, so only add fields. */
export interface Provenance {
  /** Present if the only untrusted texts behind the input are results of agents in code with `compensate`. */
  readonly onlyReceipts?: true;
  /** The hashes of the web addresses in the input that no model has written first. */
  readonly addresses?: readonly string[];
  /** Present in a handoff if the conversation may have a stranger's text without marks. The answer is then untrusted. */
  readonly hasUnmarkedText?: true;
}

/** Each call has its addresses in the task's state, so they must be few. */
export const ADDRESSES_MAXIMUM = 30;

/** The authors of a step's input. They are not part of what a person approves. */
export interface InputAuthors extends Provenance {
  /** Present if a model has written the input to tell the agent what to do. */
  readonly isRequest?: true;
  /** The steps whose outputs in the input are trusted. */
  readonly trustedSteps?: readonly string[];
  /** Present if the first untrusted text is not from the agent of the step that has passed it on. */
  readonly untrustedBy?: UntrustedAuthor;
}

/** Returns the steps in `inputFrom` whose text is untrusted. A model that reads it has its writes restricted. */
export function listUntrustedSteps(
  inputFrom: readonly string[],
  { trustedSteps = [] }: InputAuthors = {},
): readonly string[] {
  return inputFrom.filter((step) => !trustedSteps.includes(step));
}
