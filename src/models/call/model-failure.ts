/**
 * Converts errors of model calls to Cadre failures. The cause keeps only the status, codes and Retry-After
 * headers of the provider's response, since requests, other headers and bodies may contain secrets.
 */
import { TemporalFailure } from '@temporalio/common';
import { CadreError, isCadreError } from '../../core/errors/failures';
import { isRecord, parseJson, valueAt } from '../../core/values/json';
import { oneLine } from '../../core/text/one-line';
import { NOT_SENT, codesOf, isOutOfCredit, isUnpaid, outcomeOf } from '../../core/errors/outcome';
import { SECRET_NAME, Secrets } from '../../core/text/secrets';
import { findSoleError, readStatus } from '../providers/error-body';
import { retryHeader } from '../providers/retry-after';
import { omitUndefined } from '../../core/values/omit-undefined';

/** The error that a provider returned, or the reason why there was no response. */
class ProviderError extends Error {
  override readonly name = 'ProviderError';

  constructor(
    message: string,
    /** HTTP status. Undefined if there was no response. */
    readonly status: number | undefined,
    /** Error code of the provider or of the connection. */
    readonly code: string | undefined,
    /** All codes and types in the provider's response. */
    readonly codes: readonly string[],
    /** The headers `retry-after` and `retry-after-ms`, if present. */
    readonly headers: Readonly<Record<string, string>>,
  ) {
    super(message);
  }
}

const MESSAGE_MAXIMUM_LENGTH = 500;
const RETRY_HEADERS: readonly string[] = ['retry-after', 'retry-after-ms'];
const UNPARSED = 'wrote output that its server could not parse';
/** Errors for a model's malformed output, from llama.cpp, Ollama, Groq and Gemini. */
const UNPARSABLE =
  /^Failed to parse input|model produced output that does not match|^error parsing tool call|\b(?:tool_use|output_parse|json_validate)_failed\b|MALFORMED_FUNCTION_CALL/i;

/** Returns true if a healthy server could not parse the model's output. */
export function isUnparsable(error: unknown): error is CadreError {
  return (
    isCadreError(error) &&
    error.type === 'ModelOutputInvalid' &&
    error.message.split(': ')[0]?.endsWith(UNPARSED) === true
  );
}

/**
 * Converts the error of a call to `model` (`provider/model`): to ModelOutputInvalid if the model caused it, to
 * ModelRefused if a retry cannot help, otherwise to ModelUnavailable. Returns failures of Cadre and Temporal unchanged.
 */
export function modelFailure(error: unknown, model: string): unknown {
  if (isCadreError(error) || error instanceof TemporalFailure) return error;
  const cause = providerError(error);
  const said = cause.message === '' ? '' : `: ${cause.message}`;
  // It has no cause, because that status would count for the breaker, and would make the call look free.
  if ([cause.message, ...cause.codes].some((text) => UNPARSABLE.test(text)))
    return new CadreError('ModelOutputInvalid', `${model} ${UNPARSED}${said}`, { details: { model } });
  const unanswered = isUnpaid(cause) ? 'was not asked' : 'gave no answer';
  const answered = cause.status === undefined ? unanswered : `answered ${cause.status}`;
  // The type marks the error as that of a model call, for which a 409 is not final.
  const outcome = outcomeOf({ type: 'ModelUnavailable', cause }, Date.now());
  const final = isMisuse(error) || outcome === 'final';
  const why =
    final && isOutOfCredit(cause) ? ' (the account is out of credit, or at its spending limit)' : '';
  return new CadreError(final ? 'ModelRefused' : 'ModelUnavailable', `${model} ${answered}${said}${why}`, {
    details: { model, ...omitUndefined({ status: cause.status }) },
    cause,
  });
}

function providerError(error: unknown): ProviderError {
  const { message, statusCode, responseHeaders, responseBody, data }: Record<string, unknown> = isRecord(
    error,
  )
    ? error
    : { message: String(error) };
  const headers = isRecord(responseHeaders) ? Object.entries(responseHeaders) : [];
  const asked = headers.some(([name]) => RETRY_HEADERS.includes(name.toLowerCase()));
  const isAnswered = typeof statusCode === 'number' && statusCode >= 100;
  const status = isAnswered ? readStatus(parseJson(String(responseBody)), statusCode) : undefined;
  const reason = reasonIn(error) ?? String(message);
  return new ProviderError(
    oneLine(withoutSecrets(reason), MESSAGE_MAXIMUM_LENGTH),
    status,
    codeOf(data) ?? codeOfConnection(error) ?? (status === undefined ? codeOfUnsent(error) : undefined),
    codesIn(data, responseBody),
    asked
      ? Object.fromEntries(
          headers.filter(
            (header): header is [string, string] =>
              RETRY_HEADERS.includes(header[0].toLowerCase()) && typeof header[1] === 'string',
          ),
        )
      : retryHeader(error, Date.now()),
  );
}

/**
 * Returns the message in the body of an error response. Supports `{error: {message}}`, a list of these,
 * `{error: "text"}`, `{detail}`, `{message}` and plain text. The AI SDK reads only the first format and otherwise
 * returns the name of the HTTP status.
 */
function reasonIn(error: unknown): string | undefined {
  if (!isRecord(error) || typeof error['responseBody'] !== 'string') return undefined;
  const { statusCode, responseBody } = error;
  const body = parseJson(responseBody);
  const isRefused = typeof statusCode === 'number' && statusCode >= 400;
  // Any other body with status 200 may contain the model's answer.
  if (!isRefused && findSoleError(body) === undefined) return undefined;
  if (body !== undefined) return wordsOf(body);
  const isPlainText = !/^\s*[<{[]/.test(responseBody);
  return isPlainText
    ? wordsOf(responseBody.slice(0, PLAIN_TEXT_MAXIMUM).replaceAll(LONG_TOKEN, '[removed]'))
    : undefined;
}

const PLAIN_TEXT_MAXIMUM = 2000;
/** A proxy may repeat a key without naming it. */
const LONG_TOKEN = /\b(?=[\w-]*\d)[\w-]{24,}/g;

/** Collects the messages in an error body. FastAPI uses `msg` for the problem with a field. */
function wordsOf(body: unknown): string | undefined {
  if (typeof body === 'string') return body.trim() === '' ? undefined : body;
  if (Array.isArray(body)) {
    const all = body.map(wordsOf).filter((words) => words !== undefined);
    return all.length === 0 ? undefined : all.join('; ');
  }
  if (!isRecord(body)) return undefined;
  const words = [body['error'], body['message'], body['detail'], body['msg']].map(wordsOf).find(Boolean);
  // OpenRouter passes on the response of the model's provider.
  const raw = valueAt(body, ['metadata', 'raw']);
  return typeof raw === 'string' ? [words, wordsOf(parseJson(raw)) ?? raw].filter(Boolean).join(': ') : words;
}

/** Returns all codes and types in a response, or in an error event of a stream, whose HTTP status says nothing. */
function codesIn(data: unknown, responseBody: unknown): string[] {
  // OpenAI's event `response.failed` has the error in `response`.
  const error = valueAt(data, ['response', 'error']) ?? parseJson(String(responseBody));
  // OpenRouter gives the status as the code.
  const statuses = [data, error].map((body) => valueAt(body, ['error', 'code']) ?? valueAt(body, ['code']));
  const codes = codesOf({ data, responseBody, error }).filter((code) => /^\w{1,64}$/.test(code));
  return statuses.includes(402) ? [...codes, 'payment_required'] : codes;
}

/** Returns the provider's error code, or its error type if there is no code. */
function codeOf(data: unknown): string | undefined {
  const error = isRecord(data) && isRecord(data['error']) ? data['error'] : {};
  return [error['code'], error['type']].find((value): value is string => typeof value === 'string');
}

function codeOfConnection(error: unknown): string | undefined {
  let one = error;
  for (let depth = 0; isRecord(one) && depth < 4; depth += 1) {
    if (typeof one['code'] === 'string') return one['code'];
    one = one['cause'];
  }
  return undefined;
}

function codeOfUnsent(error: unknown): string | undefined {
  return isMisuse(error) || isUnpaid(error) ? NOT_SENT : undefined;
}

/** Returns true if the AI SDK refused to send the request. */
function isMisuse(error: unknown): boolean {
  return error instanceof Error && MISUSE.includes(error.name);
}

const MISUSE: readonly string[] = [
  'AI_InvalidArgumentError',
  'AI_InvalidPromptError',
  'AI_LoadAPIKeyError',
  'AI_LoadSettingError',
  'AI_NoSuchModelError',
  'AI_UnsupportedFunctionalityError',
];

// The key of a model object, such as a customer's, is not in the environment. So keys are also found by their form.
const KNOWN_KEY = /\b(?:sk-|gsk_|xai-|vck_|pplx-|AIza)[\w*-]{8,}/g;
const NAMED_KEY =
  /((?:key|token|bearer|credentials?)(?: provided| is)?[\s:="'`]+)(?=[\w.+=-]*\d)[\w.+=-]{16,}/gi;

/**
 * Removes secrets from an error message. Some providers repeat an invalid key, and URLs may contain a
 * password.
 */
export function withoutSecrets(text: string): string {
  const secrets = new Secrets();
  for (const [name, value = ''] of Object.entries(process.env)) {
    if (SECRET_NAME.test(name)) secrets.add(value, '[removed]');
  }
  return secrets
    .hide(text)
    .replaceAll(/\/\/[^\s/?#]*@/g, '//[removed]@')
    .replaceAll(KNOWN_KEY, '[removed]')
    .replaceAll(NAMED_KEY, '$1[removed]');
}
