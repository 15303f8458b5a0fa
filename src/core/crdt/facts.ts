/** The sets in a user's knowledge that hold the memory of model agents. Stored data uses these names. */
export const FACTS = 'facts';

/** The facts that a model wrote after it had read untrusted text. */
export const UNTRUSTED_FACTS = 'untrusted facts';

/** Returns the name of the recorded call with which a model agent reads the facts for its instructions. */
export function memoryRecordName(agent: string): string {
  return `${agent}: memory`;
}
