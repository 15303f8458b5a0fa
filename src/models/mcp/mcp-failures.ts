/** Classifies the errors of the MCP client, and converts them to errors without secrets. */
import { failureInfo } from '../../core/errors/failure-info';
import { CadreError, isCadreError } from '../../core/errors/failures';
import { oneLine } from '../../core/text/one-line';
import type { Secrets } from '../../core/text/secrets';
import { valueAt } from '../../core/values/json';
import type { OAuthWatch } from './mcp-oauth';
import { findSystemCode } from './mcp-outages';

const MESSAGE_MAXIMUM_LENGTH = 500;
/** Codes of the system for a request that has never left this machine. */
const UNSENT: readonly unknown[] = ['ECONNREFUSED', 'ENOTFOUND', 'EAI_AGAIN', 'UND_ERR_CONNECT_TIMEOUT'];

/** The JSON-RPC error that the transport reports in place of a response that can no longer arrive. */
export const STREAM_ENDED = { code: -1, message: 'The connection ended before the response' } as const;

/** The server has refused a request without running it, because it no longer knows the session. */
export class SessionEnded extends Error {}

/** A request was sent and got no answer, so it may have had an effect. */
export class Unanswered extends Error {}

/**
 * Returns true for an error that the server sent by JSON-RPC, which means that the connection works. Such
 * errors have a number as their code. Errors of the MCP client have a string.
 */
export function isAnswer(error: unknown): boolean {
  if (!(error instanceof Error) || error.name === 'AbortError') return false;
  if (error.message.endsWith(STREAM_ENDED.message)) return false;
  return typeof (error as { code?: unknown }).code === 'number';
}

/** Returns the HTTP status with which the server has refused a request. */
function refusingStatus(error: unknown): number | undefined {
  const status = valueAt(error, ['data', 'status']);
  // A gateway may report a timeout (408) or a closed connection (499) after the call has started.
  const isRefusing = typeof status === 'number' && status >= 400 && status < 499 && status !== 408;
  return isRefusing && !isAnswer(error) ? status : undefined;
}

/** Returns the failure of the step if the server refuses the credentials. */
export function loginFailure(
  error: unknown,
  name: string,
  oauth: OAuthWatch | undefined,
): CadreError | undefined {
  if (oauth !== undefined) return oauth.failure(error, name);
  if (refusingStatus(error) !== 401) return undefined;
  return new CadreError(
    'ConfigInvalid',
    `The MCP server "${name}" refused the login (401). Give \`mcp.${name}\` valid credentials in \`headers\` or \`authProvider\`, and resume the task`,
  );
}

/** Returns the error that the model gets. */
export function callFailure(error: unknown, name: string, hasSessionId: boolean, secrets: Secrets): Error {
  const said = oneLine(secrets.hide(failureInfo(error).message), MESSAGE_MAXIMUM_LENGTH);
  if (isAnswer(error)) return new Error(said);
  if (UNSENT.includes(findSystemCode(error)))
    return new Error(`The MCP server "${name}" cannot be reached, so the call did not run: ${said}`);
  const status = refusingStatus(error);
  if (status === undefined) {
    return new Unanswered(
      `The MCP server "${name}" did not answer: ${said}. It is not known whether the call had an effect.`,
    );
  }
  const refused = `The MCP server "${name}" refused the request with status ${status}: ${said}`;
  // The specification requires 404 for an unknown session, but many servers send 400.
  const isUnknown = status === 404 || (status === 400 && /session/i.test(said));
  return isUnknown && hasSessionId ? new SessionEnded(refused) : new Error(refused);
}

/** Creates the ToolsUnavailable error. Omits `cause`, which may contain the request with its secrets. */
export function openingFailure(error: unknown, name: string, secrets: Secrets, said: string): CadreError {
  // The MCP client wraps errors that `fetch` throws during the handshake.
  const own = [error, valueAt(error, ['cause']), valueAt(error, ['data', 'cause'])].find(isCadreError);
  if (own !== undefined) return own;
  const { message } = failureInfo(error);
  const code = findSystemCode(error) ?? '';
  const problem = message.includes(code) ? message : `${message} (${code})`;
  const all = secrets.hide(said === '' ? problem : `${problem}; its output: ${said}`);
  const words = oneLine(all, MESSAGE_MAXIMUM_LENGTH);
  return new CadreError('ToolsUnavailable', `The MCP server "${name}" cannot be reached: ${words}`);
}
