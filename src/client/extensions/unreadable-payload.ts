/** Typed errors for payloads that cannot be decoded. */
import { CadreError, type FailureType, isCadreError } from '../../core/failures';

/** Encoding in the metadata of an encrypted payload. */
export const ENCRYPTED = 'binary/cadre-encrypted';

const TYPES: readonly FailureType[] = [
  'EncryptionKeyMissing',
  'KeyServiceUnavailable',
  'DecryptionFailed',
  'PayloadUnreadable',
];
const CAUSES_MAXIMUM = 4;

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
  let error = thrown as Partial<Error> | undefined;
  for (let depth = 0; depth < CAUSES_MAXIMUM && error; depth += 1) {
    if (isCadreError(error) && TYPES.includes(error.type)) return error;
    // A client without codecs gets this error from the SDK's converter.
    if (error.name === 'ValueError' && error.message?.startsWith('Unknown encoding')) {
      return error.message.endsWith(ENCRYPTED)
        ? new CadreError('EncryptionKeyMissing', 'The data is encrypted, but this process has no keys')
        : new CadreError('PayloadUnreadable', `Cannot decode a payload: ${error.message}`, { cause: error });
    }
    error = error.cause as Partial<Error> | undefined;
  }
  return undefined;
}
