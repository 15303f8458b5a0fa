/** Errors in the formats of the providers that share OpenAI's Chat Completions API. */
import { BadRequest } from '../request';

export function openaiRefusal(
  message: string,
  param: string | null,
  code: string | null,
  status = 400,
): BadRequest {
  const body = { error: { message, type: 'invalid_request_error', param, code } };
  return new BadRequest(message, { status, body });
}

/** Google sends its error in a list. */
export function googleRefusal(message: string, code: 400 | 404 = 400): BadRequest {
  const body = [{ error: { code, message, status: code === 404 ? 'NOT_FOUND' : 'INVALID_ARGUMENT' } }];
  return new BadRequest(message, { status: code, body });
}

export function openrouterRefusal(message: string, code = 400, metadata?: object): BadRequest {
  return new BadRequest(message, { status: code, body: { error: { message, code, metadata } } });
}
