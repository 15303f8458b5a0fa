/** Inputs of the stored data. The tests pass them again to continue the stored batches. */
import type { BatchOptions } from 'cadre/client';
import type { Script, ScriptedRequest } from 'cadre/testing';

/** A range has 500 rows. */
const FINISHED_RANGE = [
  'early-approval',
  'early-failed',
  ...Array.from({ length: 498 }, (_, n) => `${n + 3}`),
];
/** Two rows run at once. `half` and `model` hang, so `new` has not started. */
const UNFINISHED_RANGE = ['done', 'failed', 'approval', 'question', 'half', 'model', 'new'];

/** Number and step of each row of a half-done batch that waits for a person. */
export const WAITING_ROWS = [
  [1, 'send'],
  [503, 'send'],
  [504, 'clerk'],
] as const;

export function rowsOf(id: string, kinds: readonly string[]): { id: string; guest: string }[] {
  return kinds.map((kind) => ({ id: kind, guest: `${id}-${kind}` }));
}

export function halfDoneBatch(id: string): BatchOptions {
  return { id, task: 'letter', rows: rowsOf(id, [...FINISHED_RANGE, ...UNFINISHED_RANGE]), atOnce: 2 };
}

/** Returns the guest that a request to the model is about. */
export function guestOf({ messages }: ScriptedRequest): string {
  return /[a-z]+-(?:model|question|refund)/.exec(JSON.stringify(messages))?.[0] ?? '';
}

/** Replies to `clerk`: two tool calls, then the decision. */
export const clerkScript: Script = (request) => {
  const name = ['find', 'refund'][request.turn - 1];
  return name === undefined
    ? { kind: 'answer', output: { decision: 'refunded' } }
    : { kind: 'answer', toolCalls: [{ name, input: { guest: guestOf(request) } }] };
};
