import type {
  DataConverter,
  FailureConverter,
  LoadedDataConverter,
  PayloadConverter,
  ProtoFailure,
  SerializationContext,
} from '@temporalio/common';
import { CadreError } from '../../core/errors/failures';
import { truncate } from '../../core/text/one-line';
import { isRecord } from '../../core/values/json';
import { omitUndefined } from '../../core/values/omit-undefined';
import type { Keyring } from '../../storage/encryption/keyring';
import { CadreCodec } from './payload-codec';
import { isLoadedDataConverter, loadDataConverter } from '../../util/sdk-internals/sdk-client';

/** Exports of the converter modules that a configuration has loaded, by path. They can be TypeScript. */
export const CONVERTER_MODULES = new Map<string, unknown>();

/** Key in `globalThis` under which a built function keeps its converters, because it has no such files. */
export const BUILT_CONVERTERS = 'cadre.converters';

/**
 * Loads the converters of `given`, and adds encryption after its codecs. `clearWorkflow`: see
 * {@link CadreCodec}. Throws ConfigInvalid.
 */
export function loadConverter(
  given: DataConverter = {},
  keyring?: Keyring,
  clearWorkflow?: string,
): LoadedDataConverter {
  const base = isLoadedDataConverter(given) ? given : loadDataConverter();
  const { payloadConverterPath, failureConverterPath, payloadCodecs = [], externalStorage } = given;
  const failureConverter = converterIn('failureConverter', failureConverterPath) ?? base.failureConverter;
  return {
    payloadConverter: converterIn('payloadConverter', payloadConverterPath) ?? base.payloadConverter,
    failureConverter: keyring === undefined ? failureConverter : hidingMessages(failureConverter),
    payloadCodecs: [new CadreCodec(payloadCodecs, keyring, clearWorkflow)],
    ...omitUndefined({ externalStorage }),
  };
}

function converterIn<Name extends 'payloadConverter' | 'failureConverter'>(
  name: Name,
  path: string | undefined,
): LoadedDataConverter[Name] | undefined {
  if (path === undefined) return undefined;
  const built = (globalThis as Record<symbol, unknown>)[Symbol.for(BUILT_CONVERTERS)];
  const module = built ?? CONVERTER_MODULES.get(path);
  try {
    if (module === undefined) return loadDataConverter({ [`${name}Path`]: path })[name];
    if (isRecord(module) && isRecord(module[name]))
      return module[name] as unknown as LoadedDataConverter[Name];
    throw new Error(`${path} does not export \`${name}\``);
  } catch (cause) {
    const message = `Cannot load \`dataConverter.${name}Path\`: ${(cause as Error).message}`;
    throw new CadreError('ConfigInvalid', message, { cause });
  }
}

/** The message of a failure whose own message is in a payload. */
export const ENCODED_MESSAGE = 'Encoded failure';
/** Maximum length of the message at the start of an activity's encrypted stack trace. */
const STACK_MESSAGE_LENGTH = 200;

function hidingMessages(converter: FailureConverter): FailureConverter {
  return {
    errorToFailure: (error, payloads, context) =>
      hideMessages(converter.errorToFailure(error, payloads, context), payloads, context),
    failureToError: (failure, payloads, context) => converter.failureToError(failure, payloads, context),
  };
}

/**
 * Moves the messages and stack traces of a failure and its causes into payloads, which codecs encrypt. The
 * format is that of Temporal's `encodeCommonAttributes`.
 */
export function hideMessages(
  failure: ProtoFailure,
  converter: PayloadConverter,
  context: SerializationContext | undefined,
): ProtoFailure {
  const { message, stackTrace, encodedAttributes, cause } = failure;
  // Temporal drops the encrypted text of a retried failure above 4 KiB, so the stack does not repeat a long message.
  const isShortened = context?.type === 'activity' && message;
  const stack = isShortened
    ? stackTrace?.replaceAll(message, () => truncate(message, STACK_MESSAGE_LENGTH))
    : stackTrace;
  return {
    ...failure,
    message: ENCODED_MESSAGE,
    stackTrace: '',
    encodedAttributes: encodedAttributes ?? converter.toPayload({ message, stack_trace: stack }, context),
    ...(cause ? { cause: hideMessages(cause, converter, context) } : {}),
  };
}
