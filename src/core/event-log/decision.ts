/** A choice that an agent made, and the reason. The log shows it as an event. */
export interface Decision {
  /** Type of the decision, such as `passagesChosen`. */
  readonly type: string;
  /** Reason, as a sentence for people. */
  readonly rationale: string;
  /** Data that the decision is based on, as JSON. */
  readonly evidence?: unknown;
}

/** Decision type for the expected duration of a task. `cadre run` shows it with the plan. */
export const TIME_EXPECTED = 'timeExpected';

/** Decision type for work that a fallback agent did, with the reason. `cadre run` shows it with the plan. */
export const FELL_BACK = 'fellBack';

/** Decision type for calls that were repeated and may have been paid twice. */
export const CALL_REPEATED = 'callRepeated';

/** Decision type for a read of the team's knowledge that may lack saved changes. */
export const KNOWLEDGE_INCOMPLETE = 'knowledgeIncomplete';

/**
 * Cadre's decisions that can quote a user, a file's name, an answer or an error, and the text that replaces theirs in
 * the agent's list. That list belongs to the team and outlives the deletion of the task.
 */
const TEAM_RATIONALES: ReadonlyMap<string, string> = new Map([
  ['answerSentBack', 'An answer of the model was sent back'],
  [FELL_BACK, 'A fallback agent did the work'],
  ['gapFound', 'No source answers a part of the question'],
  ['mergeConflict', 'The files of a delegate could not all be merged'],
  ['modelFellBack', 'A fallback model answered'],
  ['personAnswered', 'A person answered'],
  ['steered', 'The caller sent a text while the step ran'],
  ['summaryFailed', 'A summary of the conversation failed'],
  ['toolAllowed', 'A person allowed a tool for the rest of a step'],
  ['toolRefused', 'A call of a tool was refused'],
]);

/** Returns a decision as the agent keeps it. The task's log has the original. */
export function toTeamDecision(decision: Decision): Decision {
  const rationale = TEAM_RATIONALES.get(decision.type);
  return rationale === undefined ? decision : { type: decision.type, rationale };
}
