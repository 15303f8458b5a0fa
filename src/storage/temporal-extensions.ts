/** Temporal's extension points. The configuration, workers and clients accept the same options. */
import type { ClientPlugin, ConnectionPlugin } from '@temporalio/client';
import type { DataConverter } from '@temporalio/common';
import type {
  BundlerPlugin,
  NativeConnectionPlugin,
  WorkerInterceptors,
  WorkerPlugin,
} from '@temporalio/worker';
import { CadreError } from '../core/errors/failures';
import { isRecord } from '../core/values/json';
import { omitUndefined } from '../core/values/omit-undefined';
import type { EncryptionKeys } from './encryption/keyring';

/** A plugin of Temporal's SDK. Cadre calls each hook that it has. */
export type TemporalPlugin = ClientPlugin &
  ConnectionPlugin &
  NativeConnectionPlugin &
  WorkerPlugin &
  BundlerPlugin;

export interface TemporalExtensions {
  /** Temporal's converters and codecs. All workers and clients need the same ones. Default: JSON. */
  dataConverter?: DataConverter;
  /** Temporal's interceptors, in the format of its worker. Clients use the field `client`. Default: none. */
  interceptors?: WorkerInterceptors;
  /** Temporal's plugins. Default: none. */
  plugins?: readonly TemporalPlugin[];
  /**
   * Keys that encrypt histories and stores, as `ID:BASE64[,ID:BASE64]`, or a function that returns this text.
   * The first key encrypts, and all keys decrypt. Default: `CADRE_ENCRYPTION_KEYS`, or no encryption.
   */
  encryptionKeys?: EncryptionKeys;
}

/** Field names for `refuseUnknownOptions`. */
export const EXTENSION_FIELDS = {
  dataConverter: true,
  interceptors: true,
  plugins: true,
  encryptionKeys: true,
} as const;

/** Returns the extensions among `options`. Throws ConfigInvalid. */
export function extensionsIn(options: TemporalExtensions): TemporalExtensions {
  const { dataConverter, interceptors, plugins, encryptionKeys } = options;
  checkFields('dataConverter', dataConverter, {
    payloadConverterPath: PATH,
    failureConverterPath: PATH,
    payloadCodecs: listOf('objects with `encode` and `decode`', isCodec),
    externalStorage: OBJECT,
  });
  checkFields('interceptors', interceptors, {
    client: OBJECT,
    activity: FUNCTIONS,
    activityInbound: FUNCTIONS,
    nexus: FUNCTIONS,
    workflowModules: listOf('paths', PATH.accepts),
  });
  check('plugins', plugins, PLUGINS);
  check('encryptionKeys', encryptionKeys, KEYS);
  return omitUndefined({ dataConverter, interceptors, plugins, encryptionKeys });
}

interface Rule {
  readonly expected: string;
  readonly accepts: (value: unknown) => boolean;
}

const PATH: Rule = { expected: 'the path of a module', accepts: (value) => typeof value === 'string' };
const OBJECT: Rule = { expected: 'an object', accepts: isRecord };
const FUNCTIONS = listOf('functions', (value) => typeof value === 'function');
const PLUGINS = listOf('objects with a `name`', (one) => isRecord(one) && typeof one['name'] === 'string');
const KEYS: Rule = {
  expected: 'a text or a function',
  accepts: (value) => typeof value === 'string' || typeof value === 'function',
};

function listOf(items: string, accepts: Rule['accepts']): Rule {
  return { expected: `a list of ${items}`, accepts: (value) => Array.isArray(value) && value.every(accepts) };
}

function isCodec(value: unknown): boolean {
  return isRecord(value) && typeof value['encode'] === 'function' && typeof value['decode'] === 'function';
}

function checkFields(name: string, value: unknown, rules: Readonly<Record<string, Rule>>): void {
  check(name, value, OBJECT);
  for (const [field, given] of Object.entries(value ?? {})) {
    const rule = Object.hasOwn(rules, field) ? rules[field] : undefined;
    if (rule === undefined) {
      const known = Object.keys(rules).join(', ');
      throw new CadreError('ConfigInvalid', `Expected \`${name}\` to have only ${known}, got ${field}`);
    }
    check(`${name}.${field}`, given, rule);
  }
}

/** The message has only the type of the value, because the value can be a key. */
function check(name: string, value: unknown, { expected, accepts }: Rule): void {
  if (value === undefined || accepts(value)) return;
  const got = Array.isArray(value) ? 'another list' : `a value of type ${typeof value}`;
  throw new CadreError('ConfigInvalid', `Expected \`${name}\` to be ${expected}, got ${got}`);
}
