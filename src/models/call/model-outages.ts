/** Reports the outages of models and their keys. It leaves out a provider's message, which may quote the prompt. */
import { failureInfo } from '../../core/errors/failure-info';
import { type CadreError, isCadreError } from '../../core/errors/failures';
import { isAccountTrouble, isOutOfCredit } from '../../core/errors/outcome';
import { valueAt } from '../../core/values/json';
import type { AgentLog } from '../../activities/agent-log';
import { OUTAGES } from '../../util/outage-log';

const CODE = /^\w{1,64}$/;
const NOT_FOUND = 404;
const RATE_LIMITED = 429;

/** Returns the result of `call`, a request to `model`. A failure after `signal` has aborted is not the model's. */
export async function watchModel<Result>(
  model: string,
  signal: AbortSignal | undefined,
  call: Promise<Result>,
): Promise<Result> {
  try {
    const result = await call;
    OUTAGES.noteSuccess(nameModel(model));
    OUTAGES.noteSuccess(nameKey(model));
    return result;
  } catch (error) {
    if (signal?.aborted !== true && isCadreError(error)) reportFailure(model, error);
    throw error;
  }
}

/** Reports that `model` has lost a call to the next model, because it made no progress. */
export function reportHang(model: string, reason: Error): void {
  OUTAGES.noteFailure(nameModel(model), reason.message);
}

/** Reports a fallback that lacks its key or its price, or has refused the request. */
export function reportUnusable(model: string, error: unknown, log: AgentLog): void {
  const failure = failureInfo(error);
  const { type } = failure;
  if (type === 'ModelKeyMissing') return OUTAGES.noteFailure(nameKey(model), type, { error });
  if (type !== 'ModelRefused') return OUTAGES.noteFailure(nameModel(model), type, { error });
  // The refusal of one request is no outage, and `watchModel` has reported all others.
  if (!isAccountTrouble(failure)) log.warn('A model of the list cannot be used', { error });
}

function reportFailure(model: string, error: CadreError): void {
  const status = valueAt(error.details, ['status']);
  const isDown = error.type === 'ModelUnavailable' && status !== RATE_LIMITED;
  if (!isDown && !isAccountTrouble(error)) return;
  const subject = isDown || status === NOT_FOUND ? nameModel(model) : nameKey(model);
  const answer = typeof status === 'number' ? `status ${status}` : 'no answer';
  const code = isOutOfCredit(error) ? 'out of credit' : readCode(error);
  OUTAGES.noteFailure(subject, code === undefined ? answer : `${answer} (${code})`);
}

function readCode({ cause }: CadreError): string | undefined {
  const code = valueAt(cause, ['code']);
  return typeof code === 'string' && CODE.test(code) ? code : undefined;
}

function nameModel(model: string): string {
  return `The model ${model}`;
}

function nameKey(model: string): string {
  return `The key for the model ${model}`;
}
