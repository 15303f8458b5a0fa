/**
 * Classifies the failures of agents by what they mean for the provider. Breakers use the result to count
 * failures, and activities to avoid useless retries. Pure. It reads the fields that common clients set:
 * `status` or `statusCode`, `code`, `headers`.
 */
import { isRecord, valueAt } from '../values/json';

/**
 * The meaning of a failure.
 *
 * - `failure`: counts against the agent.
 * - `final`: does not count. A retry would not help.
 * - `ignored`: does not count.
 * - `paced`: does not count. The provider asked for a pause of this many ms.
 */
export type Outcome = 'failure' | 'final' | 'ignored' | { readonly paced: number };

/** Also `limited`: the provider rejected the call without a time to wait. It does not count. */
export type KnownOutcome = Outcome | 'limited';

/** A rule: the outcome of errors for which `matches` returns true. */
interface Row {
  readonly what: string;
  readonly matches: (signs: ErrorSigns) => boolean;
  readonly outcome: KnownOutcome | ((signs: ErrorSigns) => KnownOutcome);
}

/** The relevant data of an error and its causes. */
interface ErrorSigns {
  readonly status: number | undefined;
  /** Codes, types and names, in lower case. */
  readonly codes: readonly string[];
  /** In ms. */
  readonly retryAfter: number | undefined;
  readonly messages: readonly string[];
  readonly nonRetryable: boolean;
}

/** The rules, in order. The first match applies. */
const TABLE: readonly Row[] = [
  {
    what: 'an agent or worker that says so itself, before or beside its provider',
    matches: ({ codes }) => codes.some((code) => OWN.includes(code)),
    outcome: 'ignored',
  },
  {
    what: 'bad output',
    matches: ({ codes }) => codes.includes('agentoutputinvalid'),
    outcome: 'failure',
  },
  {
    what: "OpenRouter's 402 for too many open requests",
    matches: ({ codes }) => codes.includes('openrouter_in_flight_budget'),
    outcome: ({ retryAfter }) => (retryAfter === undefined ? 'limited' : { paced: retryAfter }),
  },
  { what: 'out of credit', matches: lacksCredit, outcome: 'final' },
  {
    what: 'a rate limit that no wait lifts',
    matches: ({ messages }) => messages.some((one) => NO_QUOTA.test(one) || exceedsRateLimit(one)),
    outcome: 'final',
  },
  {
    what: 'content refused',
    matches: ({ codes }) => codes.some((code) => REFUSED.includes(code)),
    outcome: 'final',
  },
  {
    what: '429 or 503 with Retry-After',
    matches: ({ status, retryAfter }) => (status === 429 || status === 503) && retryAfter !== undefined,
    outcome: ({ retryAfter = 0 }) => ({ paced: retryAfter }),
  },
  { what: '429 without Retry-After', matches: ({ status }) => status === 429, outcome: 'limited' },
  { what: '408', matches: ({ status }) => status === 408, outcome: 'failure' },
  {
    what: '409 of a model call, which is a conflict inside the provider',
    matches: ({ status, codes }) => status === 409 && codes.includes('modelunavailable'),
    outcome: 'ignored',
  },
  { what: 'any other 4xx', matches: ({ status = 0 }) => status >= 400 && status < 500, outcome: 'final' },
  { what: '5xx', matches: ({ status = 0 }) => status >= 500 && status < 600, outcome: 'failure' },
  {
    what: 'thrown as non-retryable by the agent',
    matches: ({ nonRetryable }) => nonRetryable,
    outcome: 'final',
  },
];

/** Failures from Cadre itself. They contain no information about a provider. */
const OWN: readonly string[] = [
  'AgentInputInvalid',
  'AgentUnknown',
  'ArtifactMissing',
  'ArtifactsUnavailable',
  'CheckpointTooLarge',
  'EncryptionKeyMissing',
  'KeyServiceUnavailable',
  'DecryptionFailed',
  'EffectInvalid',
  'OutcomeUnknown',
  'RecordsMissing',
  'ActionUndone',
  'LedgerUnavailable',
  'BudgetReached',
  'PriceUnknown',
  'NoWorker',
  'ModelUnknown',
  'ModelKeyMissing',
  'ToolsUnavailable',
  'ToolsChanged',
  'HandedBack',
  'QuestionAsked',
  'QuestionInvalid',
  'QuestionExpired',
  'StepFailed',
  'CallInvalid',
  'CodeChanged',
  'TaskFull',
  'Cancelled',
  'CancelledFailure',
].map((type) => type.toLowerCase());

const CREDIT: readonly string[] = [
  'insufficient_quota',
  'billing_hard_limit_reached',
  'billing_not_active',
  'credit_balance_too_low',
  'payment_required',
  'billing_error',
  'credit_balance_exhausted',
  'organization_spend_limit_exceeded',
  'project_spend_limit_exceeded',
  'organization_usage_limit_exceeded',
  'api_key_spend_limit_exceeded',
  'enforced_spend_limit_reached',
  'exceeded_current_quota_error',
  'budget_exceeded',
  'blocked_api_access',
  'arrearage',
];

/** Words for a lack of credit that are certain even with the status of a rate limit. */
const CREDIT_MESSAGE =
  /spend(ing)? (cap|limit)|credits are depleted|credit balance is too low|insufficient (balance|credits?|funds)|out of credit/i;
/** Further words for it. A rate limit uses them too, so they count only with the status of an invalid request. */
const LIMIT_MESSAGE =
  /usage limits?|(quota|budget) (has been |was )?(exceeded|exhausted)|exceeded (your |the )?(current )?(quota|budget)|billing (account|details|is)|enable billing|arrearage|account .{0,20}overdue/i;
/** Gemini's and OpenAI's words for a rate limit of 0: the account's plan lacks the model. */
const NO_QUOTA = /quota exceeded for metric: \S+ limit: 0\b|\bLimit 0, Requested \d/i;
/** OpenAI's and Groq's words for one request that is larger than the limit per minute. */
const ABOVE_RATE_LIMIT = /request too large for .{1,200} per (min|day)/i;
/** Words for a key or an account that a provider does not accept. Some send them with the status 400. */
const ACCESS_MESSAGE =
  /\bapi.?key\b|(account|organi[sz]ation|project|workspace) .{0,20}(disabled|deactivated|suspended|archived)/i;
/** The start of a message from `modelFailure`, also for a summary. Other refusals quote a model, so their words prove nothing. */
const PROVIDER_MESSAGE = /^(?:The summary [^:]+: )?\S+ (?:answered (\d+)|gave no answer|was not asked)\b/;
/** A refused key, missing credit, no access, an unknown model, and a rate limit that no wait lifts. */
const ACCOUNT_STATUSES: readonly number[] = [401, 402, 403, 404, 429];

const REFUSED: readonly string[] = [
  'content_filter',
  'content_policy_violation',
  'responsibleaipolicyviolation',
];

/** Minimum and maximum pause that a provider can request, in ms. */
const PACE_MINIMUM = 1000;
const PACE_MAXIMUM = 24 * 60 * 60 * 1000;
/** Maximum number of errors in a chain of causes. */
const CAUSES_MAXIMUM = 4;

/**
 * Returns the outcome of `error`. `now` (ms since 1970) is needed if Retry-After is a date. Timeouts,
 * connection errors, invalid output and unknown errors are failures.
 */
export function outcomeOf(error: unknown, now: number): KnownOutcome {
  const signs = signsOf(error, now);
  const row = TABLE.find(({ matches }) => matches(signs));
  if (row === undefined) return 'failure';
  return typeof row.outcome === 'function' ? row.outcome(signs) : row.outcome;
}

/** Returns true if the provider's account has no credit, or has reached its spending limit. */
export function isOutOfCredit(error: unknown): boolean {
  return lacksCredit(signsOf(error, 0));
}

/** Returns true if a provider's message says that this request alone exceeds a rate limit. A smaller one may pass. */
export function exceedsRateLimit(message: string): boolean {
  return ABOVE_RATE_LIMIT.test(message) && !NO_QUOTA.test(message);
}

function lacksCredit({ status, codes, messages }: ErrorSigns): boolean {
  if (status === 402 || codes.some((code) => CREDIT.includes(code))) return true;
  const has = (words: RegExp): boolean => messages.some((message) => words.test(message));
  if (status === 400 || status === 403) return has(CREDIT_MESSAGE) || has(LIMIT_MESSAGE);
  return status === 429 && has(CREDIT_MESSAGE);
}

/**
 * Returns true if a provider has refused a call because of the account, its key or the model's name, so that it would
 * refuse any other request too. It reads only the message, because a batch has nothing else of a row's failure.
 */
export function isAccountTrouble({
  type,
  message,
}: {
  readonly type: string;
  readonly message: string;
}): boolean {
  const [start, status] = PROVIDER_MESSAGE.exec(message) ?? [];
  if (type !== 'ModelRefused' || start === undefined) return false;
  if (exceedsRateLimit(message)) return false;
  // OpenRouter refuses flagged content with the status 403.
  if (/\b(moderation|flagged)\b/i.test(message)) return false;
  return (
    ACCOUNT_STATUSES.includes(Number(status)) ||
    [CREDIT_MESSAGE, LIMIT_MESSAGE, NO_QUOTA, ACCESS_MESSAGE].some((words) => words.test(message))
  );
}

/** Code for errors that occur before a request is sent and have no other code. */
export const NOT_SENT = 'NOT_SENT';

/**
 * Returns true if the provider certainly did no work for the call: it refused the call or could not be
 * reached. Returns false if a gateway answered (408, 499, 502, 504, 520 and similar), because the provider
 * may have continued. If the client retried, every try must meet this condition.
 */
export function isUnpaid(error: unknown): boolean {
  return isUnpaidWithin(error, CAUSES_MAXIMUM);
}

function isUnpaidWithin(error: unknown, levels: number): boolean {
  const chain = causesOf(error);
  const telling = chain.find((one) => statusOf(one) !== undefined || errorsOfTries(one).length > 0);
  if (telling === undefined) return chain.some(wasNotSent);
  const status = statusOf(telling);
  if (status !== undefined) return isRefusal(status);
  return levels > 0 && errorsOfTries(telling).every((one) => isUnpaidWithin(one, levels - 1));
}

/** Returns true if the status means that the provider does no work for the request. */
function isRefusal(status: number): boolean {
  if (status >= 500) return REFUSING_5XX.includes(status);
  return status >= 400 && status !== 408 && status !== 499;
}

const REFUSING_5XX: readonly number[] = [500, 501, 503, 529];

/** Returns the errors of all tries. Clients that retry store them as `errors`. */
function errorsOfTries({ errors }: Record<string, unknown>): readonly unknown[] {
  return Array.isArray(errors) ? errors : [];
}

/**
 * Codes of errors before a request is sent. Codes of connections that may also break later are not included.
 */
const UNSENT: readonly string[] = [
  // The address does not exist or does not respond.
  'econnrefused',
  'enotfound',
  'eai_again',
  'ehostunreach',
  'enetunreach',
  'und_err_connect_timeout',
  'err_invalid_url',
  // The TLS certificate does not match.
  'cert_has_expired',
  'cert_not_yet_valid',
  'depth_zero_self_signed_cert',
  'self_signed_cert_in_chain',
  'unable_to_get_issuer_cert_locally',
  'unable_to_verify_leaf_signature',
  'err_tls_cert_altname_invalid',
  NOT_SENT.toLowerCase(),
];

/** Messages of fetch errors that have no code. They occur before anything is sent. */
const UNSENT_MESSAGES: readonly string[] = ['bad port', 'unknown scheme'];

function wasNotSent(one: Record<string, unknown>): boolean {
  const { message, code } = one;
  if (code === undefined && UNSENT_MESSAGES.some((text) => text === message)) return true;
  return codesOf(one).some((of) => UNSENT.includes(of));
}

function signsOf(error: unknown, now: number): ErrorSigns {
  const chain = causesOf(error);
  const first = <Value>(read: (one: Record<string, unknown>) => Value | undefined): Value | undefined =>
    chain.map(read).find((value) => value !== undefined);
  return {
    status: first(statusOf),
    codes: chain.flatMap(codesOf),
    retryAfter: first((one) => retryAfterOf(one, now)),
    messages: chain.flatMap(({ message }) => (typeof message === 'string' ? [message] : [])),
    nonRetryable: isNonRetryable(chain[0] ?? {}),
  };
}

/** Returns an error and its causes. Clients that retry store the last error as `lastError`. */
function causesOf(error: unknown): Record<string, unknown>[] {
  const chain: Record<string, unknown>[] = [];
  let one = error;
  while (isRecord(one) && chain.length < CAUSES_MAXIMUM) {
    chain.push(one);
    one = one['cause'] ?? one['lastError'];
  }
  return chain;
}

/** Returns true if a failure of Temporal or Cadre is marked as non-retryable. */
function isNonRetryable({ name, nonRetryable, retryable }: Record<string, unknown>): boolean {
  return nonRetryable === true || (name === 'CadreError' && retryable === false);
}

function statusOf(one: Record<string, unknown>): number | undefined {
  const response = isRecord(one['response']) ? one['response'] : {};
  const known = [one['status'], one['statusCode'], response['status'], response['statusCode']];
  return known.find((value): value is number => typeof value === 'number' && value >= 100 && value < 600);
}

const DETAILED_CODE = /"(?:error_code|limit_source)"\s*:\s*"(\w+)"/g;

/**
 * Returns the provider's error codes. Clients store them as `code` or `type`, or in the response body, which
 * they keep as `error` or `data`. The AI SDK drops unknown fields from `data`, so the body's text is read too.
 */
export function codesOf(one: Record<string, unknown>): string[] {
  const { name, codes, responseBody } = one;
  const inText = typeof responseBody === 'string' ? [...responseBody.matchAll(DETAILED_CODE)] : [];
  const paths = [['error'], ['error', 'error'], ['data'], ['data', 'error'], ['response', 'data', 'error']];
  const bodies = paths.map((path) => valueAt(one, path)).filter(isRecord);
  return [one, ...bodies]
    .flatMap((of) => [
      of['code'],
      of['type'],
      valueAt(of, ['details', 'error_code']),
      valueAt(of, ['metadata', 'limit_source']),
    ])
    .concat(
      name,
      codes,
      inText.map(([, code]) => code),
    )
    .filter((value): value is string => typeof value === 'string')
    .map((value) => value.toLowerCase());
}

/** Returns the requested pause. See RFC 9110, 10.2.3. Some providers also send `retry-after-ms`. */
function retryAfterOf(one: Record<string, unknown>, now: number): number | undefined {
  const response = isRecord(one['response']) ? one['response'] : {};
  for (const headers of [one['headers'], one['responseHeaders'], response['headers']]) {
    const milliseconds = Number.parseFloat(headerOf(headers, 'retry-after-ms') ?? '');
    const given = Number.isFinite(milliseconds)
      ? milliseconds
      : parseRetryAfter(headerOf(headers, 'retry-after'), now);
    if (given !== undefined) return Math.min(PACE_MAXIMUM, Math.max(PACE_MINIMUM, given));
  }
  return undefined;
}

function parseRetryAfter(value: string | undefined, now: number): number | undefined {
  if (value === undefined) return undefined;
  if (/^\s*\d+(\.\d+)?\s*$/.test(value)) return Number(value) * 1000;
  // Require a time of day, because Date.parse reads the 5 in "in 5" as a month.
  const date = /\d:\d\d:\d\d/.test(value) ? Date.parse(value) : Number.NaN;
  return Number.isNaN(date) ? undefined : date - now;
}

function headerOf(headers: unknown, name: string): string | undefined {
  if (!isRecord(headers)) return undefined;
  const { get } = headers;
  if (typeof get === 'function') {
    const value: unknown = get.call(headers, name);
    return typeof value === 'string' ? value : undefined;
  }
  const found = Object.entries(headers).find(([key]) => key.toLowerCase() === name)?.[1];
  const value: unknown = Array.isArray(found) ? found[0] : found;
  return typeof value === 'string' || typeof value === 'number' ? String(value) : undefined;
}
