import { ApplicationFailure } from '@temporalio/common';
import { isCadreError, isFailureType } from '../../core/errors/failures';
import { errorChain } from '../../core/errors/key-failure';
import { oneLine } from '../../core/text/one-line';

const CAUSE_MAXIMUM_LENGTH = 300;
const CODE = /^\w{1,64}$/;
const URL_LOGIN = /(?<=\/\/)[^\s/?#]*(?=@)/g;
const URL_QUERY = /(:\/\/[^\s?#]{1,2000}\?)[^\s"']+/g;

/** Returns an error with its causes, as in `TypeError: fetch failed; caused by: other side closed (UND_ERR_SOCKET)`. */
export function formatError(error: Error): string {
  let text = `${error.name}: ${error.message}`;
  let isInCadreFailure = isCadreFailure(error);
  for (const cause of errorChain(error.cause)) {
    // Cadre's failures have chosen their message. Those of their causes may quote a prompt or an answer.
    const message = isInCadreFailure ? '' : readMessage(cause);
    const [first, code] = [message, readCode(cause, message)].filter((part) => !text.includes(part));
    if (first !== undefined) text += `; caused by: ${first}`;
    if (code !== undefined) text += ` (${code})`;
    isInCadreFailure ||= isCadreFailure(cause);
  }
  if (typeof error.cause !== 'string' || isInCadreFailure) return text;
  return `${text}; caused by: ${readMessage({ message: error.cause })}`;
}

function isCadreFailure(error: unknown): boolean {
  return isCadreError(error) || (error instanceof ApplicationFailure && isFailureType(error.type));
}

/** Returns the message without the login and the query of its URLs, which may hold keys. */
function readMessage({ message }: Record<string, unknown>): string {
  if (typeof message !== 'string') return '';
  const safe = message.replaceAll(URL_LOGIN, '[removed]').replaceAll(URL_QUERY, '$1[removed]');
  return oneLine(safe, CAUSE_MAXIMUM_LENGTH);
}

function readCode({ code }: Record<string, unknown>, message: string): string {
  return typeof code === 'string' && CODE.test(code) && !message.includes(code) ? code : '';
}
