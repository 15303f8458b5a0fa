/**
 * Gives a model agent three more attempts if its model or its MCP server is unavailable. One task cannot open a
 * breaker, so a short outage would otherwise fail it.
 *
 * 1. The last attempt ends as a refusal, so the task waits as for a breaker: with a timer, and cancellably.
 * 2. Unlike other refusals, this one counts its attempt. A step that has used all attempts still gets one after a wait.
 * 3. The policy stays the same, so other failures end the step as before.
 */
import type { Envelope } from '../../core/attempt/envelope';
import type { HandedBack } from '../../core/attempt/handed-back';
import { type Refusal, outageRefusal } from '../../core/breaker/refusal';
import { CadreError, isCadreError } from '../../core/errors/failures';
import { outcomeOf } from '../../core/errors/outcome';
import type { FailureHandling } from '../../core/task/activity-payloads';
import { oneLine } from '../../core/text/one-line';
import { isTurn } from '../../core/thread/turn-of-task';
import { valueAt } from '../../core/values/json';
import type { AnyAgent } from '../define-agent';
import { hasCandidate } from '../election/candidates';
import { isModelAgent } from '../definition/model-agent-mark';

/** The pause in ms after each attempt, by its number. A model agent has five attempts by default. */
const PAUSES: Readonly<Record<number, number>> = { 5: 30_000, 6: 60_000, 7: 120_000 };
const ERROR_MAXIMUM_LENGTH = 300;

export interface AttemptedStep {
  readonly agent: AnyAgent;
  /** Id of the task or the row. */
  readonly task: string;
  readonly envelope: Pick<Envelope, 'budget'>;
  readonly handling: FailureHandling | undefined;
}

export interface ExtraAttemptDependencies {
  /** The team, by name. */
  readonly agents?: ReadonlyMap<string, AnyAgent>;
  /** True if model agents can get extra attempts in an outage. Absent in test helpers. */
  readonly grantsExtraAttempts?: boolean | undefined;
}

/** Returns true if the step gets the extra attempts. It gets none if anyone would act on its failure sooner. */
export function getsExtraAttempts(
  { agent, task, envelope, handling }: AttemptedStep,
  { agents = new Map(), grantsExtraAttempts }: ExtraAttemptDependencies,
): boolean {
  if (!grantsExtraAttempts) return false;
  if (!isModelAgent(agent)) return false;
  // The request is a ballot or an undo, its agent sets `maximumAttempts`, or an earlier release has sent it.
  if (handling === undefined) return false;
  if (handling.setsRetry || setsRetryIntervals(agent)) return false;
  if (agent.resolvedPolicy.breaker?.onOpen !== 'wait') return false;
  if (handling.returnsFailure) return false;
  if (isTurn(handling.mappedBy ?? task)) return false;
  if (handling.hasTimeLimit || envelope.budget?.until !== undefined) return false;
  if (handling.reassignment === undefined) return true;
  return !agents.has('assigner') && !hasCandidate(handling.reassignment, { agents });
}

/** `modelAgent` always fills in `maximumAttempts`. */
function setsRetryIntervals({ policy }: AnyAgent): boolean {
  return Object.keys(policy?.retry ?? {}).some((field) => field !== 'maximumAttempts');
}

/** Returns the failure with which a step pauses after the attempt `number`. Undefined if no extra attempt follows. */
export function deferForOutage(error: unknown, number: number, kept: HandedBack): CadreError | undefined {
  const retryAfter = PAUSES[number];
  if (retryAfter === undefined || !isCadreError(error)) return undefined;
  const service = findUnavailableService(error);
  if (service === undefined) return undefined;
  const details: Refusal = {
    ...outageRefusal(service),
    retryAfter,
    ...kept,
    attemptsUsed: number,
    began: true,
    lastError: oneLine(error.message, ERROR_MAXIMUM_LENGTH),
  };
  const message = `${error.message}; next try in ${retryAfter / 1000} s`;
  return new CadreError('Paced', message, { details, cause: error });
}

function findUnavailableService(error: CadreError): string | undefined {
  const model = valueAt(error.details, ['model']);
  // Only the failure of a server's list of tools has this field.
  const server = valueAt(error.details, ['server']);
  if (error.type === 'ToolsUnavailable' && typeof server === 'string') return `MCP server ${server}`;
  if (error.type !== 'ModelUnavailable') return undefined;
  // A rate limit has had its own wait, and a conflict is no outage.
  if (outcomeOf(error, Date.now()) !== 'failure') return undefined;
  return typeof model === 'string' ? `model ${model}` : 'model';
}
