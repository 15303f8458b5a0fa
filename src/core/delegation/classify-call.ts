/**
 * Decides what became of a recorded tool call. No other code interprets the fields of a record for that purpose, so
 * warnings, notes for models, replacements, forks and undo agree on whether a write may have happened.
 *
 * A delegate has no such record: `call-effects.ts` judges its step. A conversation keeps both kinds of outcome in its
 * log (`models/loop/call-log.ts`), which the gate and the final check read.
 */
import { assertNever, isRecord, valueAt } from '../values/json';
import type { EffectOutcome } from './step-effect';

export type CallOutcome =
  /**
   * The tool has not run in its agent's step. `step`: it runs as a separate step, which has the outcome. `reused`: the
   * record has the output of a replaced agent's call. `limit`: its step would exceed a limit of the task.
   * `approval`: it waits for a person. `neverBegun`: its attempt ended first.
   */
  | { readonly kind: 'notRun'; readonly reason: 'step' | 'reused' | 'limit' | 'approval' | 'neverBegun' }
  /** `message` is for the model. */
  | { readonly kind: 'refused'; readonly by: Refuser; readonly message: string }
  /** `output` is undefined for a call that code has recorded with `calls.run`, whose result may be any value. */
  | { readonly kind: 'completed'; readonly output: unknown }
  /** `message` is undefined if the error ended the attempt, because the call then has no record. */
  | { readonly kind: 'threw'; readonly message: string | undefined }
  /** The tool has begun, and has no result. `isAsking`: it has stopped at a question, and starts again after the answer. */
  | { readonly kind: 'interrupted'; readonly isAsking: boolean };

/**
 * `person` includes the page of a chat. `time`: no person has answered in time. `rule`: the agent's `toolApproval`.
 * `history`: the refusal came with imported messages, and has no decision.
 */
export type Refuser = 'person' | 'time' | 'rule' | 'history';

/** The reason why the last try of a call ended without a record, if its worker has noted one. */
export type CallStop = 'neverBegun' | 'approval' | 'question' | 'error';

const RULE_REFUSAL = 'A rule of the agent refused this call of the tool ';
const EXPIRED_APPROVAL = /^This call of the tool \S+ was refused, because no person approved it/;
const REFUSAL_MESSAGE =
  /(A person|A rule of the agent) refused this call of the tool|was refused, because no person approved it|\) failed: A person said no/;

/**
 * Classifies a call by its record. A tool with `compensate` is `notRun` until the result of its step is merged into
 * the record. `stop` counts only if there is no record.
 */
export function classifyCall(
  record: { readonly result?: unknown } | undefined,
  stop?: CallStop,
): CallOutcome {
  if (record === undefined) return classifyStop(stop);
  const { result } = record;
  if (!isRecord(result)) return { kind: 'completed', output: undefined };
  const { output, error, refusal, limit, reused, step } = result;
  if (typeof limit === 'string') return { kind: 'notRun', reason: 'limit' };
  if (reused === true) return { kind: 'notRun', reason: 'reused' };
  if (typeof refusal === 'string')
    return { kind: 'refused', by: findRefuser(result, refusal) ?? 'history', message: refusal };
  if (error !== undefined) {
    const message = typeof error === 'string' ? error : JSON.stringify(error);
    // A person's refusal of a write after another agent's untrusted text is recorded as an error.
    const by = findRefuser(result, message);
    return by === undefined ? { kind: 'threw', message } : { kind: 'refused', by, message };
  }
  if (step === true && output === undefined) return { kind: 'notRun', reason: 'step' };
  return { kind: 'completed', output };
}

/** Returns true unless the outcome rules out that the tool has changed something. */
export function mayHaveEffect(outcome: CallOutcome): boolean {
  return findEffectOutcome(outcome) !== undefined;
}

/** Returns undefined if the call is not among the effects of its task. */
export function findEffectOutcome(outcome: CallOutcome): EffectOutcome | undefined {
  switch (outcome.kind) {
    case 'notRun':
    case 'refused':
      return undefined;
    case 'completed':
    case 'threw':
      return outcome.kind;
    case 'interrupted':
      // A tool starts again after its question, so it must write after the question or through `once`.
      return outcome.isAsking ? undefined : 'interrupted';
    default:
      return assertNever(outcome);
  }
}

/** Returns true for the error of a refused call. Streams and the messages of a chat have only this text, and no record. */
export function isRefusalMessage(error: string): boolean {
  return REFUSAL_MESSAGE.test(error);
}

/** Returns the reason that the agent's `toolApproval` gave, or undefined if `message` is not its refusal of `tool`. */
export function parseRuleRefusal(message: string, tool: string): string | undefined {
  const start = `${RULE_REFUSAL}${tool}: `;
  return `${message}: `.startsWith(start) ? message.slice(start.length) : undefined;
}

function classifyStop(stop: CallStop | undefined): CallOutcome {
  if (stop === 'neverBegun' || stop === 'approval') return { kind: 'notRun', reason: stop };
  if (stop === 'error') return { kind: 'threw', message: undefined };
  return { kind: 'interrupted', isAsking: stop === 'question' };
}

/** Returns undefined unless the record has a decision that refuses the call with `message`. */
function findRefuser({ decisions }: Readonly<Record<string, unknown>>, message: string): Refuser | undefined {
  const isRefusal = (decision: unknown): boolean =>
    valueAt(decision, ['type']) === 'toolRefused' && valueAt(decision, ['rationale']) === message;
  if (!Array.isArray(decisions) || !decisions.some(isRefusal)) return undefined;
  if (message.startsWith(RULE_REFUSAL)) return 'rule';
  return EXPIRED_APPROVAL.test(message) ? 'time' : 'person';
}
