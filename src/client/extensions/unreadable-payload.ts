/** Typed errors for payloads that cannot be decoded. */
import { CadreError, type FailureType, isCadreError } from '../../core/errors/failures';
import { errorChain, isKeyError } from '../../core/errors/key-failure';

/** Encoding in the metadata of an encrypted payload. */
export const ENCRYPTED = 'binary/cadre-encrypted';

const DECODING_FAILURES: readonly FailureType[] = ['DecryptionFailed', 'PayloadUnreadable'];

/** Returns the typed error for an error of a codec or a converter. `place` names the payload. */
export function unreadablePayload(error: unknown, place = 'a payload'): CadreError {
  const known = decodingError(error);
  if (known !== undefined && known.type !== 'PayloadUnreadable') return known;
  const cause = known?.cause ?? error;
  const reason = (cause as Partial<Error> | undefined)?.message ?? String(cause);
  return new CadreError('PayloadUnreadable', `Cannot decode ${place}: ${reason}`, { cause });
}

/** Returns the typed error if `thrown` or one of its causes reports a payload that cannot be decoded. */
export function decodingError(thrown: unknown): CadreError | undefined {
  for (const error of errorChain(thrown) as Partial<Error>[]) {
    if (isKeyError(error)) return error;
    if (isCadreError(error) && DECODING_FAILURES.includes(error.type)) return error;
    // A client without codecs gets this error from the SDK's converter.
    if (error.name === 'ValueError' && error.message?.startsWith('Unknown encoding')) {
      return error.message.endsWith(ENCRYPTED)
        ? new CadreError('EncryptionKeyMissing', 'The data is encrypted, but this process has no keys')
        : new CadreError('PayloadUnreadable', `Cannot decode a payload: ${error.message}`, { cause: error });
    }
  }
  return undefined;
}
