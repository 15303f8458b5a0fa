/**
 * Keeps the second undo of a step from repeating the first one. See `core/saga/repeated-undo.ts`.
 *
 * A compensation must be safe to repeat, but it may rely on its idempotency key, `once` or a recorded call for that.
 * With the key of the first undo, those would skip an effect that has landed later. With a new key, they would undo an
 * earlier effect twice. No record shows when the effect has landed, so a person decides.
 */
import type { Envelope } from '../../core/attempt/envelope';
import { CadreError } from '../../core/errors/failures';
import type { AgentContext } from '../agent-context';

/** Makes `context` end its attempt when the agent first relies on its key. Does nothing for other work, or after a person's `retry`. */
export function guardRepeatedUndo(
  context: AgentContext,
  { action, allowsNewKey }: Envelope,
  attempt: { end(error: unknown): void },
): void {
  if (action === undefined || allowsNewKey) return;
  const askPerson = (): never => {
    const error = new CadreError(
      'OutcomeUnknown',
      `The step returned after its undo, which may have missed its effect. Look for the effect by the key ${action}. Choose "skip" if it is undone, or "retry" to undo it again with a new idempotency key`,
    );
    attempt.end(error);
    throw error;
  };
  const reject = (): Promise<never> => Promise.try(askPerson);
  Object.defineProperties(context, {
    idempotencyKey: { get: askPerson },
    once: { value: reject },
    calls: { value: { ...context.calls, run: reject } },
  });
}
