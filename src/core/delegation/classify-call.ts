/**
 * Decides what became of a recorded tool call. No other code interprets the fields of a record for that purpose, so
 * warnings, notes for models, replacements, forks and undo agree on whether a write may have happened.
 *
 * A delegate has no such record: `classify-step.ts` judges its step.
 */
import { assertNever, isRecord, valueAt } from '../values/json';
import type { CallOutcome } from './call-outcome';
import type { EffectOutcome } from './step-effect';

/** The outcome that the record of a tool shows, or the reason why it shows none. */
export type RecordedOutcome =
  | Extract<CallOutcome, { kind: 'completed' | 'reused' | 'failed' | 'unanswered' }>
  | RefusalOutcome
  /** Code has recorded the call with `calls.run`. Its result may be any value, and may itself report a failure. */
  | { readonly kind: 'returned' }
  /**
   * The tool has not run in its agent's step. `step`: it runs as a separate step, which has the outcome. `limit`: its
   * step would exceed a limit of the task. `approval`: it waits for a person. `neverBegun`: its attempt ended first.
   */
  | { readonly kind: 'notRun'; readonly reason: 'step' | 'limit' | 'approval' | 'neverBegun' }
  /** The tool has begun, and has no result. `isAsking`: it has stopped at a question, and starts again after the answer. */
  | { readonly kind: 'interrupted'; readonly isAsking: boolean };

type RefusalOutcome = Extract<CallOutcome, { kind: 'denied' | 'expired' | 'refused' }>;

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
): RecordedOutcome {
  if (record === undefined) return classifyStop(stop);
  const { result } = record;
  if (!isRecord(result)) return { kind: 'returned' };
  const { output, error, refusal, limit, reused, note, step, isUnanswered, hasUsedOnce } = result;
  if (typeof limit === 'string') return { kind: 'notRun', reason: 'limit' };
  // Only a repeat has a note, which tells the model that the call did not run again.
  if (reused === true) return { kind: 'reused', from: note === undefined ? 'replacedAgent' : 'equalCall' };
  // A refusal without a decision came with imported messages.
  if (typeof refusal === 'string') return findRefusal(result, refusal) ?? { kind: 'refused', effect: 'none' };
  if (error !== undefined) {
    // A person's refusal of a write after another agent's untrusted text is recorded as an error.
    const refused = findRefusal(result, typeof error === 'string' ? error : JSON.stringify(error));
    if (refused !== undefined) return refused;
    if (isUnanswered === true) return { kind: 'unanswered', ...readContextUse(result) };
    return { kind: 'failed', effect: 'possible', ...(hasUsedOnce === true && { hasUsedOnce }) };
  }
  if (output !== undefined) return classifyOutput(result);
  return step === true ? { kind: 'notRun', reason: 'step' } : { kind: 'returned' };
}

/** Only the marks of the record count, so a result that an earlier release has recorded stays completed. */
function classifyOutput(record: Readonly<Record<string, unknown>>): RecordedOutcome {
  const { isReported, hasErrorOutput } = record;
  if (isReported !== true && hasErrorOutput !== true) return { kind: 'completed' };
  return {
    kind: 'failed',
    effect: 'possible',
    ...(isReported === true && { isReported }),
    ...readContextUse(record),
  };
}

function readContextUse({ hasReadKey, hasUsedOnce }: Readonly<Record<string, unknown>>): {
  readonly hasReadKey?: true;
  readonly hasUsedOnce?: true;
} {
  return { ...(hasReadKey === true && { hasReadKey }), ...(hasUsedOnce === true && { hasUsedOnce }) };
}

/** Returns true unless the outcome rules out that the tool has changed something. */
export function mayHaveEffect(outcome: RecordedOutcome): boolean {
  return findEffectOutcome(outcome) !== undefined;
}

/** Returns undefined if the call is not among the effects of its task. */
export function findEffectOutcome(outcome: RecordedOutcome): EffectOutcome | undefined {
  switch (outcome.kind) {
    case 'notRun':
    case 'reused':
    case 'denied':
    case 'expired':
    case 'refused':
      return undefined;
    case 'completed':
    case 'returned':
      return 'completed';
    case 'failed':
    case 'unanswered':
      return 'threw';
    case 'interrupted':
      // A tool starts again after its question, so it must write after the question or through `once`.
      return outcome.isAsking ? undefined : 'interrupted';
    default:
      return assertNever(outcome);
  }
}

/** Returns the word with which a list of calls marks this one. Undefined if it needs no mark. */
export function labelOutcome(outcome: RecordedOutcome): 'refused' | 'failed' | 'reused' | undefined {
  switch (outcome.kind) {
    case 'denied':
    case 'expired':
    case 'refused':
      return 'refused';
    case 'failed':
    case 'unanswered':
      return 'failed';
    case 'reused':
      return 'reused';
    case 'notRun':
      return outcome.reason === 'limit' ? 'refused' : undefined;
    case 'completed':
    case 'returned':
    case 'interrupted':
      return undefined;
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

function classifyStop(stop: CallStop | undefined): RecordedOutcome {
  if (stop === 'neverBegun' || stop === 'approval') return { kind: 'notRun', reason: stop };
  if (stop === 'error') return { kind: 'failed', effect: 'possible' };
  return { kind: 'interrupted', isAsking: stop === 'question' };
}

/** Returns undefined unless the record has a decision that refuses the call with `message`. */
function findRefusal(
  { decisions }: Readonly<Record<string, unknown>>,
  message: string,
): RefusalOutcome | undefined {
  const isRefusal = (decision: unknown): boolean =>
    valueAt(decision, ['type']) === 'toolRefused' && valueAt(decision, ['rationale']) === message;
  return Array.isArray(decisions) && decisions.some(isRefusal) ? classifyRefusal(message) : undefined;
}

/** Classifies the message with which a person, the page of a chat, a time limit or `toolApproval` has refused a call. */
export function classifyRefusal(message: string): RefusalOutcome {
  if (message.startsWith(RULE_REFUSAL)) return { kind: 'refused', effect: 'none' };
  return EXPIRED_APPROVAL.test(message) ? { kind: 'expired' } : { kind: 'denied', effect: 'none' };
}
